package journal

import (
	"bytes"
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/client/kafkaclient/statetopic"
)

// barrierKey is the key of the records that Barrier writes. It has the form of a source offset key,
// so that Kafka Connect workers can parse it in the offset topic. They ignore it in the other topics.
const barrierKey = `["__moldau-barrier",{"barrier":"all"}]`

func isBarrier(r *kgo.Record) bool { return bytes.Equal(r.Key, []byte(barrierKey)) }

// Barrier returns nil when Take has received every record that was committed before the call. It
// writes a record to each partition and waits for those records. Unlike CatchUp, it does not trust
// the end offset of a partition leader, which may have been deposed. It fails with
// statetopic.ErrStalled if it makes no progress for 20 seconds.
func (j *Journal) Barrier(ctx context.Context) error { return j.reader.Barrier(ctx, j.writeBarrier) }

// writeBarrier writes a barrier record to each partition.
func (j *Journal) writeBarrier(ctx context.Context) (statetopic.Offsets, error) {
	results := make(chan kgo.ProduceResult, j.Partitions)
	for partition := range j.Partitions {
		record := &kgo.Record{Topic: j.Topic, Partition: partition, Key: []byte(barrierKey), Value: []byte("{}")}
		// The record does not use ctx, because its cancellation would also fail the records behind it.
		j.client.Produce(context.WithoutCancel(ctx), record, func(r *kgo.Record, err error) { results <- kgo.ProduceResult{Record: r, Err: err} })
	}
	timer := j.Clock.NewTimer(deliveryTimeout) // the client waits indefinitely for a request that it has sent
	defer timer.Stop()
	written := statetopic.Offsets{}
	for range j.Partitions {
		select {
		case result := <-results:
			if result.Err != nil {
				return nil, fmt.Errorf("write a barrier to %s: %w", j.Topic, result.Err)
			}
			written[result.Record.Partition] = result.Record.Offset + 1
		case <-timer.C():
			return nil, fmt.Errorf("write a barrier to %s: %w", j.Topic, kgo.ErrRecordTimeout)
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
	return written, nil
}

// partitioner sends a barrier to the partition that the record names, and partitions other records
// by key.
type partitioner struct{ byKey kgo.TopicPartitioner }

func (partitioner) ForTopic(topic string) kgo.TopicPartitioner {
	return partitioner{kgo.StickyKeyPartitioner(nil).ForTopic(topic)}
}

func (partitioner) RequiresConsistency(*kgo.Record) bool { return true }

func (p partitioner) Partition(r *kgo.Record, partitions int) int {
	if isBarrier(r) {
		return int(r.Partition)
	}
	return p.byKey.Partition(r, partitions)
}
