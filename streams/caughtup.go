package streams

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/moldau/moldau/internal/base/sleep"
	"github.com/moldau/moldau/internal/client/kafkaclient/gap"
	"github.com/moldau/moldau/streams/internal/engine"
)

// A task that receives no records does not know whether its input is idle. Its broker may be
// unreachable, or an upstream task may be restoring state or processing a backlog. For CloseWhenIdle,
// the instance therefore confirms with the cluster that the application has processed its input.

// The pause between two requests of that confirmation is a quarter of the idle period, clamped to
// these limits.
const caughtUpPauseMin, caughtUpPauseMax = 20 * time.Millisecond, 5 * time.Second

// caughtUp returns a wall-clock time such that the application has processed all records that were
// in the inputs of a task's sub-topology, or upstream of it, at that time. It returns 0 until such a
// time is known. The first call for a sub-topology starts the goroutine that advances the time.
func (s *session) caughtUp(ctx context.Context, t *engine.Task) int64 {
	plan := s.a.plan()
	sub := plan.Subs[t.Sub.ID] // the task may belong to a copy of the topology
	if at := s.caughtUpAt[sub]; at != nil {
		return at.Load()
	}
	at := new(atomic.Int64)
	s.caughtUpAt[sub] = at
	subs := plan.Upstream(sub)
	every := min(max(time.Duration(t.IdleMs())*time.Millisecond/4, caughtUpPauseMin), caughtUpPauseMax)
	s.wg.Go(func() {
		for warned := (time.Time{}); ctx.Err() == nil; _ = sleep.For(ctx, every) { // the condition checks ctx
			began := time.Now()
			var err error
			for i := 0; i < len(subs) && err == nil; i++ { // the results of one sub-topology are the input of a later one
				err = s.awaitProcessed(ctx, subs[i], every)
			}
			if err == nil {
				at.Store(began.UnixMilli())
			} else if ctx.Err() == nil && time.Since(warned) >= lateWarningEvery {
				warned = time.Now()
				s.a.cfg.Logger.Warn("cannot confirm that the input is idle: its windows stay open", "cause", err)
			}
		}
	})
	return 0
}

// awaitProcessed waits until the group has committed the current end offsets of all inputs of a
// sub-topology. It includes the records of open transactions.
func (s *session) awaitProcessed(ctx context.Context, sub *engine.Sub, every time.Duration) error {
	var topics []string
	for _, source := range sub.Sources {
		topics = append(topics, source.Topic)
	}
	if len(topics) == 0 { // no topic matches the pattern, and an empty request would list all topics
		return nil
	}
	admin := kadm.NewClient(s.cl)
	starts, err := admin.ListStartOffsets(ctx, topics...)
	if err = errors.Join(err, starts.Error()); err != nil {
		return err
	}
	ends, err := admin.ListEndOffsets(ctx, topics...)
	if err = errors.Join(err, ends.Error()); err != nil {
		return err
	}
	var pending []engine.Offset // Next is the offset up to which the partition is known to be processed
	ends.Each(func(end kadm.ListedOffset) {
		if start, _ := starts.Lookup(end.Topic, end.Partition); start.Offset < end.Offset {
			pending = append(pending, engine.Offset{Topic: end.Topic, Partition: end.Partition, Next: start.Offset})
		}
	})
	for probed := time.Now(); len(pending) > 0; {
		committed, _, err := s.a.committed(ctx, s.cl, pending) // an unstable offset is reported as -1
		if err != nil {
			return err
		}
		committed = slices.DeleteFunc(committed, engine.Offset.Pending)
		probe := time.Since(probed) >= gapTimeout
		if probe {
			probed = time.Now()
		}
		for i := range pending {
			p := &pending[i]
			from := p.Next
			if j := slices.IndexFunc(committed, func(o engine.Offset) bool { return o.Topic == p.Topic && o.Partition == p.Partition }); j >= 0 {
				p.Next = max(from, committed[j].Next)
			}
			if end := ends[p.Topic][p.Partition].Offset; probe && p.Next == from && from < end { // compaction may have removed the last records
				if p.Next, err = gap.Past(ctx, s.cl, p.Topic, p.Partition, from, end); err != nil {
					return err
				}
			}
		}
		pending = slices.DeleteFunc(pending, func(p engine.Offset) bool { return p.Next >= ends[p.Topic][p.Partition].Offset })
		if len(pending) > 0 {
			if err := sleep.For(ctx, every); err != nil {
				return err
			}
		}
	}
	return nil
}
