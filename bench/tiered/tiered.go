// Package tiered measures tiered storage with a slow object store: cold reads, and the time until a
// new replica is in sync. All topics start on node 1, so they share one cache.
package tiered

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/testkit/wait"
)

const (
	recordBytes = 16 << 10
	// timeout limits each wait.
	timeout = 20 * time.Minute
	// earliestLocal is the timestamp for which ListOffsets returns the first offset on disk.
	earliestLocal = -4
)

// Topic is a tiered topic that has been filled.
type Topic struct {
	client     *kgo.Client
	addrs      []string
	name       string
	partitions int32
	records    int64 // per partition
}

// Fill creates a topic of about the given size, and waits until all its records are only in the
// store. The caller must call Delete if the error is nil.
func Fill(ctx context.Context, addrs []string, name string, partitions int32, bytes int64) (*Topic, error) {
	client, err := kgo.NewClient(kgo.SeedBrokers(addrs...), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.MaxBufferedBytes(64<<20), kgo.MetadataMinAge(10*time.Millisecond))
	if err != nil {
		return nil, err
	}
	t := &Topic{client: client, addrs: addrs, name: name, partitions: partitions, records: max(bytes/recordBytes/int64(partitions), 2)}
	if err = t.create(ctx); err == nil {
		err = t.produce(ctx)
	}
	if err == nil {
		err = t.offload(ctx)
	}
	if err != nil {
		client.Close()
		return nil, fmt.Errorf("fill %s: %w", name, err)
	}
	return t, nil
}

func (t *Topic) create(ctx context.Context) error {
	topic := kmsg.CreateTopicsRequestTopic{Topic: t.name, NumPartitions: -1, ReplicationFactor: -1, Configs: []kmsg.CreateTopicsRequestTopicConfig{
		{Name: "remote.storage.enable", Value: new("true")}, {Name: "local.retention.bytes", Value: new("1")},
	}}
	for p := range t.partitions {
		topic.ReplicaAssignment = append(topic.ReplicaAssignment, kmsg.CreateTopicsRequestTopicReplicaAssignment{Partition: p, Replicas: []int32{1}})
	}
	req := kmsg.NewPtrCreateTopicsRequest()
	req.Topics = append(req.Topics, topic)
	resp, err := req.RequestWith(ctx, t.client)
	if err != nil {
		return err
	}
	return kerr.ErrorForCode(resp.Topics[0].ErrorCode)
}

func (t *Topic) produce(ctx context.Context) error {
	value := make([]byte, recordBytes)
	_, _ = rand.Read(value) // never fails
	first := kgo.AbortingFirstErrPromise(t.client)
	for p := range t.partitions {
		for range t.records {
			t.client.Produce(ctx, &kgo.Record{Topic: t.name, Partition: p, Value: value}, first.Promise())
		}
	}
	return first.Err()
}

// offload makes the active segments expire, and waits until the disk has no records.
func (t *Topic) offload(ctx context.Context) error {
	admin := kadm.NewClient(t.client)
	if _, err := admin.AlterTopicConfigs(ctx, []kadm.AlterConfig{{Name: "local.retention.ms", Value: new("1")}}, t.name); err != nil {
		return err
	}
	return wait.Every(timeout, 200*time.Millisecond, func() error {
		starts, err := admin.ListOffsetsAfterMilli(ctx, earliestLocal, t.name)
		for p := range t.partitions {
			if start, _ := starts.Lookup(t.name, p); start.Offset < t.records {
				return cmp.Or(err, fmt.Errorf("partition %d has the offsets from %d on its disk", p, start.Offset))
			}
		}
		return nil
	})
}

// Delete deletes the topic.
func (t *Topic) Delete(ctx context.Context) error {
	defer t.client.Close()
	_, err := kadm.NewClient(t.client).DeleteTopic(ctx, t.name)
	return err
}

// Read is the result of reading a whole topic.
type Read struct {
	// First is the time from the creation of the consumer until every partition has delivered a record.
	First time.Duration
	// MBPerSecond covers the whole read.
	MBPerSecond float64
}

// Read reads all records with one consumer that has the Java client's fetch sizes.
func (t *Topic) Read(ctx context.Context) (r Read, err error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	began := time.Now()
	c, err := kgo.NewClient(kgo.SeedBrokers(t.addrs...), kgo.ConsumeTopics(t.name), kgo.FetchMaxWait(500*time.Millisecond),
		kgo.FetchMaxPartitionBytes(1<<20), kgo.FetchMaxBytes(50<<20))
	if err != nil {
		return r, err
	}
	defer c.Close()
	total, next, waiting := t.records*int64(t.partitions), make([]int64, t.partitions), t.partitions
	for left := total; left > 0; {
		fetches := c.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			return r, err
		}
		for record := range fetches.RecordsAll() {
			if record.Offset != next[record.Partition] {
				return r, fmt.Errorf("partition %d: got offset %d, want %d", record.Partition, record.Offset, next[record.Partition])
			}
			if record.Offset == 0 {
				if waiting--; waiting == 0 {
					r.First = time.Since(began)
				}
			}
			next[record.Partition]++
			left--
		}
	}
	r.MBPerSecond = float64(total*recordBytes) / 1e6 / time.Since(began).Seconds()
	return r, nil
}

// AddReplica adds node 2 to partition 0, and returns the time until it is in sync.
func (t *Topic) AddReplica(ctx context.Context) (time.Duration, error) {
	began := time.Now()
	resp, err := kadm.NewClient(t.client).AlterPartitionAssignments(ctx, kadm.AlterPartitionAssignmentsReq{t.name: {0: {1, 2}}})
	if err = cmp.Or(err, resp.Error()); err != nil {
		return 0, err
	}
	req := kmsg.NewPtrMetadataRequest()
	req.Topics = []kmsg.MetadataRequestTopic{{Topic: &t.name}}
	err = wait.Every(timeout, 10*time.Millisecond, func() error {
		resp, err := req.RequestWith(ctx, t.client)
		if err == nil && (len(resp.Topics[0].Partitions) == 0 || len(resp.Topics[0].Partitions[0].ISR) < 2) {
			err = errors.New("the new replica is not in sync")
		}
		return err
	})
	return time.Since(began), err
}
