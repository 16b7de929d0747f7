package streams

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/streams/internal/engine"
)

// A task processes its input topics in timestamp order, but it waits only for the records that it knows
// to exist. One side of a stream-table join could thus overtake the other, if that comes from a slower
// broker. With watermarks, the instance therefore asks for the end offsets of the other side before it
// processes fetched records. Unlike the buffer in joinordered.go, that needs no store and no commit.

// siblingEnds returns the last stable offsets of the partitions whose records may precede the fetched
// records in a join.
func siblingEnds(ctx context.Context, cl *kgo.Client, plan *engine.Plan, fetches kgo.Fetches) (ends []engine.Offset, err error) {
	partitions := map[string][]int32{}
	fetches.EachPartition(func(f kgo.FetchTopicPartition) {
		if len(f.Records) == 0 {
			return
		}
		for _, topic := range plan.Siblings(f.Topic) {
			if f.Partition < plan.Counts[topic] && !slices.Contains(partitions[topic], f.Partition) {
				partitions[topic] = append(partitions[topic], f.Partition)
			}
		}
	})
	if len(partitions) == 0 {
		return nil, nil
	}
	ends, err = listStable(ctx, cl, partitions)
	if err != nil {
		return nil, fmt.Errorf("cannot list the end offsets of a join's inputs: %w", err)
	}
	return ends, nil
}

// listStable returns the last stable offsets of some partitions. It does not depend on the leaders of
// the other partitions.
func listStable(ctx context.Context, cl *kgo.Client, partitions map[string][]int32) (ends []engine.Offset, err error) {
	const readCommitted, latestOffset = 1, -1
	req := kmsg.NewPtrListOffsetsRequest()
	req.IsolationLevel = readCommitted
	for topic := range sortedKeys(partitions) {
		t := kmsg.NewListOffsetsRequestTopic()
		t.Topic = topic
		for _, partition := range partitions[topic] {
			p := kmsg.NewListOffsetsRequestTopicPartition()
			p.Partition, p.Timestamp = partition, latestOffset
			t.Partitions = append(t.Partitions, p)
		}
		req.Topics = append(req.Topics, t)
	}
	resp, err := req.RequestWith(ctx, cl)
	if err != nil {
		return nil, err
	}
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			err = errors.Join(err, kerr.ErrorForCode(p.ErrorCode))
			ends = append(ends, engine.Offset{Topic: t.Topic, Partition: p.Partition, Next: p.Offset})
		}
	}
	return ends, err
}

// expectSiblings makes the tasks wait for the records that siblingEnds finds.
func (s *session) expectSiblings(ctx context.Context, tasks map[string]*engine.Task, fetches kgo.Fetches) error {
	// An instance that is stopping still commits the work of earlier polls.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), gapTimeout)
	defer cancel()
	ends, err := siblingEnds(ctx, s.cl, s.a.plan(), fetches)
	for _, end := range ends {
		tasks[s.a.taskOf(end.Topic, end.Partition)].Expect(end.Topic, end.Next)
	}
	return Temporary(err)
}

// expectSiblings is like the method of session.
func (x *transient) expectSiblings(ctx context.Context, fetches kgo.Fetches) error {
	if x.cfg.ToEnd { // the tasks know their ends
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	ends, err := siblingEnds(ctx, x.cl, x.plan, fetches)
	for _, end := range ends {
		f := x.feeds[end.Topic][end.Partition]
		f.end = max(f.end, end.Next)
		f.task.Expect(f.topic, f.end)
	}
	return err
}
