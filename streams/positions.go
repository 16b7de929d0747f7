package streams

import (
	"cmp"
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/base/sleep"
	"github.com/moldau/moldau/streams/internal/engine"
)

// unstablePause is the backoff before the instance fetches offsets again that an open transaction
// may still change.
const unstablePause = 20 * time.Millisecond

// stableWait is how long an assignment waits for the previous owner's transaction to complete. The
// client would back off for a full second if it saw the open transaction.
const stableWait = 500 * time.Millisecond

// awaitStable waits until no transaction can change the offsets of the newly assigned partitions.
func (a *App) awaitStable(ctx context.Context, cl *kgo.Client, added map[string][]int32) {
	var inputs []engine.Offset
	for topic := range sortedKeys(added) {
		for _, p := range added[topic] {
			inputs = append(inputs, engine.Offset{Topic: topic, Partition: p})
		}
	}
	ctx, cancel := context.WithTimeout(ctx, stableWait)
	defer cancel()
	for unstable := len(inputs) > 0; unstable; {
		var err error
		if _, unstable, err = a.committed(ctx, cl, inputs); err != nil || unstable && sleep.For(ctx, unstablePause) != nil {
			return // the client fetches the offsets too, with a longer backoff
		}
	}
}

// positions returns the group's committed offsets, once they are stable, and the start and end offsets of the
// inputs.
func (s *session) positions(ctx context.Context, inputs []engine.Offset) (
	committed []engine.Offset, starts kadm.ListedOffsets, ends []engine.Offset, err error,
) {
	var topics []string
	for _, in := range inputs {
		topics = append(topics, in.Topic)
	}
	var wg sync.WaitGroup
	var listed kadm.ListedOffsets
	var failed, startsErr error
	var first kadm.ListedOffsets
	wg.Go(func() { first, startsErr = kadm.NewClient(s.cl).ListStartOffsets(ctx, topics...) })
	wg.Go(func() { listed, failed = kadm.NewClient(s.cl).ListCommittedOffsets(ctx, topics...) })
	defer wg.Wait()
	for unstable := true; unstable; {
		committed, unstable, err = s.a.groupOffsets(ctx, s.cl, inputs, true)
		if err == nil && unstable {
			err = sleep.For(ctx, unstablePause)
		}
		if err != nil {
			return nil, nil, nil, err
		}
	}
	wg.Wait()
	failed = cmp.Or(failed, startsErr)
	if failed != nil {
		return nil, nil, nil, fmt.Errorf("cannot list the offsets of the task's inputs: %w", failed)
	}
	for _, in := range inputs {
		if o, ok := listed.Lookup(in.Topic, in.Partition); ok && o.Err == nil {
			ends = append(ends, engine.Offset{Topic: in.Topic, Partition: in.Partition, Next: o.Offset})
		}
	}
	return committed, first, ends, nil
}

// anchor sets the offsets that are not committed to where the task starts. The next commit includes them, so that a
// later run notices deleted records in every partition. anchor returns an error for records that are already deleted.
func (a *App) anchor(offsets []engine.Offset, starts kadm.ListedOffsets) error {
	for i := range offsets {
		o := &offsets[i]
		if o.Next < 0 {
			o.Next = cmp.Or(a.start(o.Topic, o.Partition), o.Next)
		}
		start, listed := starts.Lookup(o.Topic, o.Partition)
		switch {
		case !listed || start.Err != nil:
		case o.Next < 0:
			o.Next = start.Offset
		case o.Next < start.Offset && a.cfg.OnDeleted == nil:
			return Deleted{o.Topic, o.Partition, o.Next, start.Offset}.stop()
		}
	}
	return nil
}

// committed fetches the group's committed offsets once, and reports whether a transaction may still
// change them.
func (a *App) committed(ctx context.Context, cl *kgo.Client, inputs []engine.Offset) (committed []engine.Offset, unstable bool, err error) {
	return a.fetchOffsets(ctx, cl, inputs, true)
}

// fetchOffsets is like committed. Unless stable is set, it ignores open transactions.
func (a *App) fetchOffsets(ctx context.Context, cl *kgo.Client, inputs []engine.Offset, stable bool) (committed []engine.Offset, unstable bool, err error) {
	committed, unstable, err = a.groupOffsets(ctx, cl, inputs, stable)
	for i, o := range committed {
		if o.Next < 0 {
			committed[i].Next = cmp.Or(a.start(o.Topic, o.Partition), o.Next)
		}
	}
	return committed, unstable, err
}

// groupOffsets is fetchOffsets without Config.Start.
func (a *App) groupOffsets(ctx context.Context, cl *kgo.Client, inputs []engine.Offset, stable bool) (
	committed []engine.Offset, unstable bool, err error,
) {
	req := kmsg.NewPtrOffsetFetchRequest()
	req.Group, req.RequireStable = a.plan().App, stable
	g := kmsg.NewOffsetFetchRequestGroup()
	g.Group = req.Group
	for _, in := range inputs {
		t := kmsg.NewOffsetFetchRequestTopic()
		t.Topic, t.Partitions = in.Topic, []int32{in.Partition}
		req.Topics = append(req.Topics, t)
		gt := kmsg.NewOffsetFetchRequestGroupTopic()
		gt.Topic, gt.Partitions = t.Topic, t.Partitions
		g.Topics = append(g.Topics, gt)
	}
	req.Groups = append(req.Groups, g)
	resp, err := req.RequestWith(ctx, cl)
	if err != nil {
		return nil, false, fmt.Errorf("cannot fetch the committed offsets of the task's inputs: %w", err)
	}
	add := func(topic string, p int32, at int64, meta *string, code int16) {
		if code == kerr.UnstableOffsetCommit.Code {
			unstable = true
		} else if code != 0 && err == nil {
			err = fmt.Errorf("cannot fetch the committed offsets of the task's inputs: %w", kerr.ErrorForCode(code))
		}
		o := engine.Offset{Topic: topic, Partition: p, Next: at}
		if meta != nil {
			o.Metadata = *meta
		}
		committed = append(committed, o)
	}
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			add(t.Topic, p.Partition, p.Offset, p.Metadata, p.ErrorCode)
		}
	}
	for _, g := range resp.Groups {
		for _, t := range g.Topics {
			for _, p := range t.Partitions {
				add(t.Topic, p.Partition, p.Offset, p.Metadata, p.ErrorCode)
			}
		}
	}
	return committed, unstable, err
}

// start returns the offset at which to read a partition without a committed offset, or 0.
func (a *App) start(topic string, partition int32) int64 {
	if a.cfg.Start == nil || a.plan().IsInternal(topic) {
		return 0
	}
	return max(0, a.cfg.Start(topic, partition))
}

// adjustStart applies Config.Start to the offsets at which the client starts to fetch.
func (a *App) adjustStart(_ context.Context, offsets map[string]map[int32]kgo.Offset) (map[string]map[int32]kgo.Offset, error) {
	for topic, partitions := range offsets { //det:ok entries are independent
		for p, o := range partitions { //det:ok entries are independent
			if o.EpochOffset().Offset >= 0 {
				continue
			}
			if start := a.start(topic, p); start > 0 {
				partitions[p] = kgo.NewOffset().At(start)
			}
		}
	}
	return offsets, nil
}
