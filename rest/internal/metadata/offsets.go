package metadata

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// The timestamps that select the ends of a partition.
const (
	End   = -1
	Start = -2
)

// Key identifies a partition.
type Key struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
}

func (k Key) String() string { return fmt.Sprintf("%s-%d", k.Topic, k.Partition) }

// Sorted returns the keys of a map by topic and partition.
func Sorted[V any](m map[Key]V) []Key {
	return slices.SortedFunc(maps.Keys(m), func(a, b Key) int {
		return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
	})
}

// Offsets returns the first offset at or after the timestamp of each partition, or -1 if there is none.
// After an error, the result has the partitions that succeeded.
func Offsets(ctx context.Context, client *kgo.Client, isolation int8, timestamps map[Key]int64) (offsets map[Key]int64, err error) {
	offsets = map[Key]int64{}
	if len(timestamps) == 0 {
		return offsets, nil
	}
	req := kmsg.NewPtrListOffsetsRequest()
	req.IsolationLevel = isolation
	for _, key := range Sorted(timestamps) {
		if n := len(req.Topics); n == 0 || req.Topics[n-1].Topic != key.Topic {
			req.Topics = append(req.Topics, kmsg.ListOffsetsRequestTopic{Topic: key.Topic})
		}
		p := kmsg.NewListOffsetsRequestTopicPartition()
		p.Partition, p.Timestamp = key.Partition, timestamps[key]
		topic := &req.Topics[len(req.Topics)-1]
		topic.Partitions = append(topic.Partitions, p)
	}
	for _, shard := range client.RequestSharded(ctx, req) {
		if shard.Err != nil {
			err = shard.Err
			continue
		}
		for _, t := range shard.Resp.(*kmsg.ListOffsetsResponse).Topics {
			for _, p := range t.Partitions {
				if key := (Key{t.Topic, p.Partition}); p.ErrorCode == 0 {
					offsets[key] = p.Offset
				} else {
					err = fmt.Errorf("list the offsets of %s: %w", key, kerr.ErrorForCode(p.ErrorCode))
				}
			}
		}
	}
	return offsets, err
}

// Range returns the log start offset and the high watermark of a partition.
func Range(ctx context.Context, client *kgo.Client, key Key) (start, end int64, err error) {
	starts, err := Offsets(ctx, client, 0, map[Key]int64{key: Start})
	if err != nil {
		return 0, 0, err
	}
	ends, err := Offsets(ctx, client, 0, map[Key]int64{key: End})
	return starts[key], ends[key], err
}
