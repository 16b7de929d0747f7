package mirroring

import (
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/client/admin/topicadmin"
	"github.com/moldau/moldau/internal/client/mirroring/mirrorinfo"
)

// ErrNotMoldau reports that a target cannot have mirror topics.
var ErrNotMoldau = errors.New("the target does not support mirror topics: it must be a Moldau cluster; moldau mirror maker copies to other clusters")

// PrepareStore checks a target, and creates mirrorinfo.Topic if it does not exist. Its segments are small,
// because every status command reads the whole topic.
func (c *Cluster) PrepareStore(ctx context.Context) error {
	topics, err := c.Admin().ListTopics(ctx, mirrorinfo.Topic)
	if err != nil || topics[mirrorinfo.Topic].Err == nil {
		return err
	}
	configs := map[string]string{
		"cleanup.policy": "compact", "segment.bytes": "8388608", "max.message.bytes": "8388608",
		"segment.ms": "300000", "delete.retention.ms": "600000",
		"moldau.durability": "sync", // other brokers reject this property
	}
	spec := topicadmin.Spec{Name: mirrorinfo.Topic, Partitions: 1, Replicas: -1, Configs: configs}
	err = errors.Join(c.Create(ctx, []topicadmin.Spec{spec})...)
	if errors.Is(err, kerr.TopicAlreadyExists) {
		return nil
	}
	if errors.Is(err, kerr.InvalidConfig) {
		return fmt.Errorf("%w: %w", ErrNotMoldau, err)
	}
	return err
}

const (
	// entriesMax is the maximum number of entries in one batch.
	entriesMax = 500
	// storeBackoff is the delay before a failed write is repeated.
	storeBackoff = 100 * time.Millisecond
)

// put durably writes values to mirrorinfo.Topic. A nil value deletes its key.
func (c *Cluster) put(ctx context.Context, values map[string][]byte) error {
	for keys := range slices.Chunk(slices.Sorted(maps.Keys(values)), entriesMax) {
		batch := c.batchOf(keys, values)
		deadline := c.Clock.Mono().Add(c.Timeout)
		err := c.produce(ctx, batch)
		for err != nil && temporary(err) && c.Clock.Mono() < deadline && c.Clock.Sleep(storeBackoff, ctx.Done()) {
			err = c.produce(ctx, batch)
		}
		if err != nil {
			return fmt.Errorf("write to topic %s: %w", mirrorinfo.Topic, err)
		}
	}
	return nil
}

func (c *Cluster) batchOf(keys []string, values map[string][]byte) []byte {
	const lengthEnd, checksumEnd = 12, 21 // positions in the batch
	now := c.Clock.Wall()
	b := kmsg.RecordBatch{
		PartitionLeaderEpoch: -1, Magic: 2, LastOffsetDelta: int32(len(keys) - 1), FirstTimestamp: now, MaxTimestamp: now,
		ProducerID: -1, ProducerEpoch: -1, FirstSequence: -1, NumRecords: int32(len(keys)),
	}
	for i, key := range keys {
		r := kmsg.Record{OffsetDelta: int32(i), Key: []byte(key), Value: values[key]}
		r.Length = int32(len(r.AppendTo(nil)) - 1) // a length of zero takes one byte
		b.Records = r.AppendTo(b.Records)
	}
	raw := b.AppendTo(nil)
	b.Length, b.CRC = int32(len(raw)-lengthEnd), int32(crc32.Checksum(raw[checksumEnd:], crc32.MakeTable(crc32.Castagnoli)))
	return b.AppendTo(raw[:0])
}

// produce does not use the client's producer, which never adopts the ID of a recreated topic.
func (c *Cluster) produce(ctx context.Context, batch []byte) error {
	catalog, err := c.metadata(ctx, []string{mirrorinfo.Topic})
	if err != nil {
		return err
	}
	t := catalog.Topic(mirrorinfo.Topic)
	switch {
	case t != nil && t.Err != nil:
		return t.Err
	case t == nil || len(t.Partitions) == 0 || t.Partitions[0].Leader < 0:
		return kerr.LeaderNotAvailable
	}
	req := kmsg.NewPtrProduceRequest()
	req.Acks, req.TimeoutMillis = -1, int32(min(c.Timeout, time.Hour).Milliseconds())
	req.Topics = []kmsg.ProduceRequestTopic{{Topic: t.Name, TopicID: t.ID, Partitions: []kmsg.ProduceRequestTopicPartition{{Records: batch}}}}
	resp, err := req.RequestWith(ctx, c.Client.Broker(int(t.Partitions[0].Leader)))
	if err != nil {
		return err
	}
	if len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != 1 {
		return errNoResponse
	}
	return Error(resp.Topics[0].Partitions[0].ErrorCode, resp.Topics[0].Partitions[0].ErrorMessage)
}

// RememberGroups adds groups to seen, and removes others.
func (c *Cluster) RememberGroups(ctx context.Context, seen *mirrorinfo.Seen, add, remove []string) error {
	return remember(ctx, c, seen.Groups, seen.GroupKey, add, remove)
}

// remember changes a set of mirrorinfo.Seen, first in the cluster and then in memory.
func remember[T comparable](ctx context.Context, c *Cluster, set map[T]bool, key func(T) string, add, remove []T) error {
	values := map[string][]byte{}
	for _, entry := range add {
		if !set[entry] {
			values[key(entry)] = []byte("{}")
		}
	}
	for _, entry := range remove {
		if set[entry] {
			values[key(entry)] = nil
		}
	}
	if err := c.put(ctx, values); err != nil {
		return err
	}
	for _, entry := range add {
		set[entry] = true
	}
	for _, entry := range remove {
		delete(set, entry)
	}
	return nil
}
