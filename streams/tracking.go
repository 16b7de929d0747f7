package streams

import (
	"context"
	"errors"
	"reflect"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/client/kafkaclient/gap"
	"github.com/moldau/moldau/streams/internal/engine"
)

// Tasks commit their watermarks in the metadata of their offsets. Each instance reads the offsets of
// the whole group, and then the end offsets of the topics. No topic receives a record for a watermark.

const (
	// trackBusyFor is how long after a change an instance keeps reading the positions at its commit
	// interval. Watermarks cross one repartition topic with each commit.
	trackBusyFor = 2 * time.Second
	// trackPauseMin and trackPauseMax limit the pause between two readings.
	trackPauseMin, trackPauseMax = 20 * time.Millisecond, idleEveryMax
)

// attention measures time for the idleness of partitions. It omits the time in which the instance could
// not observe them, because their producers may have shared the outage.
type attention struct {
	last  time.Time
	total time.Duration
}

// now returns the time in milliseconds. The caller has just observed the partitions.
func (a *attention) now() int64 {
	if !a.last.IsZero() {
		a.total += min(time.Since(a.last), 2*trackPauseMax)
	}
	a.last = time.Now()
	return a.total.Milliseconds()
}

// track keeps the session's progress up to date.
func (s *session) track(ctx context.Context, plan *engine.Plan) {
	tracker, reader := engine.NewTracker(plan, plan.IdleMs), &positionReader{s: s, stalls: map[position]*stall{}}
	var clock attention
	var changed, warned time.Time
	for {
		positions, err := reader.read(ctx, plan)
		if err == nil {
			progress := tracker.Step(clock.now(), positions)
			if !reflect.DeepEqual(progress, s.progress.Swap(progress)) {
				changed = time.Now()
				s.pacer.interrupt()
			}
		} else if ctx.Err() == nil && time.Since(warned) >= lateWarningEvery {
			warned = time.Now()
			s.a.cfg.Logger.Warn("cannot read the progress of the other tasks: watermarks do not advance", "cause", err)
		}
		pause := s.a.cfg.CommitEvery
		if time.Since(changed) > trackBusyFor {
			pause = max(pause, s.a.cfg.IdleEvery)
		}
		select {
		case <-ctx.Done():
			return
		case <-s.didCommit:
		case <-time.After(min(max(pause, trackPauseMin), trackPauseMax)):
		}
	}
}

// positionReader reads the positions of an application from the cluster.
type positionReader struct {
	s      *session
	stalls map[position]*stall // partitions whose offsets are behind their ends
}

// stall is an offset that the application has not passed.
type stall struct {
	probeAt time.Time
	empty   int64 // the partition has no records from the offset to this one
}

func (r *positionReader) read(ctx context.Context, plan *engine.Plan) (map[string][]engine.Position, error) {
	ctx, cancel := context.WithTimeout(ctx, endTimeout)
	defer cancel()
	var topics []string
	var inputs []engine.Offset
	for _, source := range plan.Tracked() {
		topics = append(topics, source.Topic)
		for p := range plan.Counts[source.Topic] {
			inputs = append(inputs, engine.Offset{Topic: source.Topic, Partition: p})
		}
	}
	committed, _, err := r.s.a.fetchOffsets(ctx, r.s.cl, inputs, false)
	if err != nil {
		return nil, err
	}
	positions, err := listEnds(ctx, r.s.cl, topics)
	if err != nil {
		return nil, err
	}
	for _, o := range committed {
		if all := positions[o.Topic]; int(o.Partition) < len(all) {
			at := o.Position()
			all[o.Partition].Next, all[o.Partition].Watermarks = at.Next, at.Watermarks
		}
	}
	r.findGaps(ctx, positions)
	return positions, nil
}

// listEnds returns positions without progress for all partitions of the topics, including partitions
// that were just added.
func listEnds(ctx context.Context, cl *kgo.Client, topics []string) (map[string][]engine.Position, error) {
	ends, err := kadm.NewClient(cl).ListEndOffsets(ctx, topics...)
	err = errors.Join(err, ends.Error())
	if err != nil {
		return nil, err
	}
	positions := map[string][]engine.Position{}
	for _, topic := range topics {
		for p := range int32(len(ends[topic])) {
			at := engine.Offset{Next: -1}.Position()
			at.End = ends[topic][p].Offset
			positions[topic] = append(positions[topic], at)
		}
	}
	return positions, nil
}

// findGaps marks the partitions whose last records were removed by retention or compaction. The
// application never commits their end offsets.
func (r *positionReader) findGaps(ctx context.Context, positions map[string][]engine.Position) {
	stalls := map[position]*stall{}
	for topic := range sortedKeys(positions) {
		for i := range positions[topic] {
			p := &positions[topic][i]
			at := position{topic: topic, partition: int32(i), offset: max(0, p.Next)}
			if at.offset >= p.End {
				continue
			}
			x := r.stalls[at]
			if x == nil {
				x = &stall{probeAt: time.Now().Add(trackPauseMax)}
			}
			if x.empty < p.End && time.Now().After(x.probeAt) && !r.s.a.paused.Load() {
				x.probeAt = time.Now().Add(gapTimeout)
				x.empty, _ = gap.Past(ctx, r.s.cl, topic, at.partition, at.offset, p.End) // the next probe retries
			}
			stalls[at], p.Gap = x, x.empty >= p.End
		}
	}
	r.stalls = stalls
}
