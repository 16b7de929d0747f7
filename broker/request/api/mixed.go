package api

import (
	"errors"
	"maps"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/mixed"
	"github.com/moldau/moldau/broker/partition/shard"
	"github.com/moldau/moldau/broker/request/server"
	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/broker/storage/seglog"
)

// This file serves the requests that differ while Kafka's controllers manage the cluster.

// underKafka reports whether Kafka's controllers manage the cluster.
func (h *Handler) underKafka() bool {
	return h.cfg.Settings.Mixed && mixed.Active(true, h.cfg.Manager.Image())
}

// needsStandardSession reports whether a follower may run Apache Kafka. Its registration can arrive after its first
// request, and both products understand a standard session.
func (h *Handler) needsStandardSession(r *fetchRequest) bool {
	if !h.underKafka() {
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

// readForKafka is like fetchPartition.read for a follower that may run Apache Kafka (see mixed.OpenGaps).
func (h *Handler) readForKafka(p *fetchPartition, budget *responseBudget, follower int32) bool {
	f := mixed.Fetch{Offset: p.result.Plan.From, End: p.result.Plan.UpTo, IsLast: lastBatches(p.handle)}
	for before := *budget; p.read(budget); *budget = before {
		ext := p.extent
		if ext.Dense() {
			return true
		}
		records := make([]byte, ext.Len)
		_, err := ext.File.ReadAt(records, ext.Off)
		if err == nil && mixed.AllDense(records) {
			ext.NoteDense()
			return true
		}
		var next int64
		if err == nil {
			records, next, err = mixed.OpenGaps(records, f)
		}
		switch {
		case !ext.Valid():
			p.code = kafka.ErrNotLeaderOrFollower
		case err != nil:
			ext.Suspect()
			p.code = kafka.ErrKafkaStorageError
		case !mixed.IsKafka(h.cfg.Manager.Image().Broker(follower)): // a Moldau follower would reject the gaps
			p.code = kafka.ErrUnknownLeaderEpoch
		case len(records) > 0:
			ext.Replace(records, func([]byte) {})
			ext.Next = next
			return true
		}
		ext.Release()
		p.extent = nil
		if p.code != kafka.ErrNone {
			return false
		}
		p.result.Plan.From, p.result.Plan.Start = next, seglog.Unknown()
	}
	return false
}

// lastBatches returns mixed.Fetch.IsLast for a partition. The first call queries the replica.
func lastBatches(replica *shard.Handle) func(batch.Header) bool {
	producers := sync.OnceValue(func() map[int64]int64 {
		q := shard.Query{Handle: replica, Kind: shard.QueryProducers}
		if !q.Do() || q.Code != kafka.ErrNone {
			return nil
		}
		lastOffsets := map[int64]int64{}
		for _, e := range q.Producers.Entries() {
			lastOffsets[e.ProducerID] = e.LastOffset
		}
		return lastOffsets
	})
	return func(h batch.Header) bool {
		lastOffsets := producers()
		last, known := lastOffsets[h.ProducerID]
		return lastOffsets == nil || (known && last == h.LastOffset())
	}
}

// listsLogEnd reports whether ListOffsets comes from a Kafka follower. Such a follower needs the log end offset, even
// while the high watermark waits for that follower to join the ISR.
func (h *Handler) listsLogEnd(req *server.Request, r *kmsg.ListOffsetsRequest) bool {
	return h.underKafka() && r.ReplicaID >= 0 && req != nil && h.cfg.Settings.BetweenBrokers(req.Conn.Listener.Name)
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
