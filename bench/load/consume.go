package load

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// fetchWait is how long the server may delay a fetch that has no data.
const fetchWait = 500 * time.Millisecond

// consumer returns a client that reads partitions 0 to n-1 from the beginning, with franz-go's
// default fetch sizes.
func consumer(t Target, topic string, n int) (*kgo.Client, error) {
	offsets := map[int32]kgo.Offset{}
	for i := range n {
		offsets[int32(i)] = kgo.NewOffset().At(0)
	}
	return t.client(
		kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{topic: offsets}),
		kgo.FetchMaxWait(fetchWait),
	)
}

// filledTopic returns the name of the topic that all runs of a scenario read.
func filledTopic(t Target, s Scenario) string { return t.Prefix + s.Name }

// consumeFilled reads the whole topic, which the first call fills.
func consumeFilled(ctx context.Context, t Target, s Scenario, measure Measure) (Result, error) {
	topic := filledTopic(t, s)
	if err := fill(ctx, t, s, topic); err != nil {
		return Result{}, err
	}
	cl, err := consumer(t, topic, s.Partitions)
	if err != nil {
		return Result{}, err
	}
	defer cl.Close()
	r := Result{Records: s.Records}
	err = measure(func() error {
		began := time.Now()
		defer func() { r.Wall = time.Since(began) }()
		return readAll(ctx, cl, s)
	})
	return r, err
}

// fill creates and fills the topic unless it exists.
func fill(ctx context.Context, t Target, s Scenario, topic string) error {
	admin, err := newAdmin(t)
	if err != nil {
		return err
	}
	defer admin.Close()
	there, err := admin.ListTopics(ctx, topic)
	if err != nil {
		return err
	}
	if there.Has(topic) && there[topic].Err == nil {
		return nil
	}
	if err := create(ctx, admin, t, topic, s.Partitions); err != nil {
		return err
	}
	cl, err := producer(t, s, lingerBulk)
	if err != nil {
		return err
	}
	defer cl.Close()
	if err := sendAll(ctx, cl, s, topic, s.payload()); err != nil {
		return err
	}
	_, err = verify(ctx, t, s, topic)
	return err
}

// Forget deletes the topic that Consume reads.
func Forget(ctx context.Context, t Target, s Scenario) error {
	admin, err := newAdmin(t)
	if err != nil {
		return err
	}
	defer admin.Close()
	return remove(ctx, admin, t, filledTopic(t, s))
}

// readAll reads s.Records records and checks that each partition is in order and has no gaps. If
// the scenario has a rate, it does not read faster.
func readAll(ctx context.Context, cl *kgo.Client, s Scenario) error {
	next := make([]int64, s.Partitions)
	plan := schedule{time.Now(), int64(s.PerSecond)}
	for seen := int64(0); seen < s.Records; {
		plan.await(seen)
		poll, cancel := context.WithTimeout(ctx, stallTimeout)
		fetched := cl.PollFetches(poll)
		cancel()
		if err := fetched.Err(); err != nil {
			return fmt.Errorf("consume after %d of %d records: %w", seen, s.Records, err)
		}
		var wrong error
		fetched.EachRecord(func(r *kgo.Record) {
			if r.Offset != next[r.Partition] || len(r.Value) != s.RecordBytes {
				wrong = errors.Join(wrong, fmt.Errorf("partition %d: got offset %d with %d bytes, want offset %d", r.Partition, r.Offset, len(r.Value), next[r.Partition]))
			}
			next[r.Partition] = r.Offset + 1
			seen++
		})
		if wrong != nil {
			return wrong
		}
	}
	return nil
}
