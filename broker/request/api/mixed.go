package api

import (
	"errors"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/mixed"
	"github.com/moldau/moldau/broker/request/server"
	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/broker/storage/seglog/logdir"
)

// This file serves the requests that differ while Kafka's controllers manage the cluster.

// needsStandardSession reports whether a follower may run Apache Kafka. Its registration can arrive after its first
// request, and both products understand a standard session.
func (h *Handler) needsStandardSession(r *fetchRequest) bool {
	if !h.cfg.Settings.Mixed {
		return false
	}
	b := h.cfg.Manager.Image().Broker(r.replica)
	return b == nil || b.BrokerEpoch != r.replicaEpoch || mixed.IsKafka(b)
}

// listAll completes the response to a full request of a standard session. The follower requests the added partitions
// again after its backoff.
func (c *followerConn) listAll() {
	listed := make(map[kafka.TopicPartition]bool, len(c.parts))
	for i := range c.parts {
		listed[kafka.TopicPartition{Topic: c.parts[i].id, Partition: c.parts[i].index}] = true
	}
	c.session.Unlisted(listed, func(id kafka.TopicPartition) {
		c.parts = append(c.parts,
			fetchPartition{id: id.Topic, index: id.Partition, code: kafka.ErrUnknownLeaderEpoch, listed: true})
	})
}

// startAtFetchOffset replaces the records for a Kafka follower if their first batch starts below the fetch offset.
func (p *fetchPartition) startAtFetchOffset() {
	if p.extent == nil || p.extent.Dense() {
		return
	}
	rest, next, err := remainder(p.extent, p.result.Plan.From)
	switch {
	case err != nil:
		p.code = kafka.ErrKafkaStorageError
	case rest != nil:
		p.extent.Replace(rest, func([]byte) {})
		p.extent.Next = next
	}
}

// remainder returns the result of mixed.Remainder for an extent's first batch, and the offset after that batch.
func remainder(ext *logdir.Extent, from int64) (rest []byte, next int64, err error) {
	whole := make([]byte, batch.HeaderSize)
	if _, err := ext.File.ReadAt(whole, ext.Off); err != nil {
		return nil, 0, err
	}
	h, err := batch.ParseHeader(whole)
	if err != nil || h.BaseOffset >= from || h.IsDense() {
		return nil, 0, err
	}
	if int64(h.Size()) > ext.Len {
		return nil, 0, errors.New("the first batch exceeds the extent")
	}
	whole = make([]byte, h.Size())
	if _, err := ext.File.ReadAt(whole, ext.Off); err != nil {
		return nil, 0, err
	}
	rest, err = mixed.Remainder(h, whole, from)
	return rest, h.NextOffset(), err
}

// listsLogEnd reports whether ListOffsets comes from a Kafka follower. Such a follower needs the log end offset, even
// while the high watermark waits for that follower to join the ISR.
func (h *Handler) listsLogEnd(req *server.Request, r *kmsg.ListOffsetsRequest) bool {
	set := h.cfg.Settings
	return set.Mixed && r.ReplicaID >= 0 && req != nil && set.BetweenBrokers(req.Conn.Listener.Name)
}

// checkForKafka validates the new values of a broker resource, which Kafka's controller does not do. applies is
// false for the resource of another broker.
func checkForKafka(change config.Change, applies bool) error {
	if !applies {
		return errors.New("send the change of a broker's configuration to that broker")
	}
	for _, name := range slices.Sorted(maps.Keys(change.Values)) {
		if value := change.Values[name]; value != nil {
			if err := mixed.CheckBrokerConfig(name, *value, change.All); err != nil {
				return err
			}
		}
	}
	return nil
}

// setKafkaDefaults applies the broker's explicit defaults to a topic that is created automatically, as Kafka's
// brokers do.
func setKafkaDefaults(t *kmsg.CreateTopicsRequestTopic, set *config.Broker) {
	if _, explicit := set.Static["num.partitions"]; explicit {
		t.NumPartitions = set.NumPartitions
	}
	if set.DefaultReplicationFactor > 0 {
		t.ReplicationFactor = int16(set.DefaultReplicationFactor)
	}
}
