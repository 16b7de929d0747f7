package streams

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/moldau/moldau/streams/internal/engine"
)

// transientListEvery is the minimum interval at which a transient run lists the end offsets.
const transientListEvery = 100 * time.Millisecond

// transientWatch is what a transient run knows about its input topics as a whole.
type transientWatch struct {
	topics   []string
	tracked  []*engine.Source
	tracker  *engine.Tracker
	clock    attention
	limitMs  int64
	received time.Time // when records last arrived
	checked  time.Time // see checkTopics
}

func newTransientWatch(plan *engine.Plan, topics []string, toEnd bool) transientWatch {
	idleMs := plan.IdleMs
	if toEnd { // no record follows the end offset
		idleMs = 0
	}
	return transientWatch{topics: topics, tracked: plan.Tracked(), tracker: engine.NewTracker(plan, idleMs), checked: time.Now()}
}

// track advances the watermarks, and runs the tasks until nothing changes.
func (x *transient) track(ctx context.Context, received bool) error {
	w := &x.watch
	if len(w.tracked) == 0 {
		return nil
	}
	if received {
		w.received = time.Now()
	}
	ends := x.ends(ctx)
	for {
		var progress *engine.Progress
		if ends == nil {
			progress = w.tracker.Forward(x.positions(nil), w.limitMs)
		} else {
			progress = w.tracker.Step(w.clock.now(), x.positions(ends))
		}
		if !x.cfg.ToEnd { // the ends must be newer than the positions
			ends = nil
		}
		risen, err := x.tasks.follow(progress)
		if err != nil || !risen && progress.LimitMs == w.limitMs {
			return err
		}
		w.limitMs = progress.LimitMs
		if err := x.tasks.work(ctx, time.Now().UnixMilli(), 0); err != nil {
			return err
		}
	}
}

// ends returns the current end offsets of the input topics, or nil if they are not due or not
// available.
func (x *transient) ends(ctx context.Context) map[string][]engine.Position {
	w, pause := &x.watch, transientListEvery
	if x.cfg.ToEnd {
		ends := map[string][]engine.Position{}
		for _, f := range x.all {
			ends[f.topic] = append(ends[f.topic], engine.Position{End: f.end})
		}
		return ends
	}
	if time.Since(w.received) > trackBusyFor {
		pause = time.Second
	}
	if time.Since(w.clock.last) < pause {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, gapTimeout)
	defer cancel()
	ends, _ := listEnds(ctx, x.cl, w.topics) // the next poll retries
	return ends
}

func (x *transient) positions(ends map[string][]engine.Position) map[string][]engine.Position {
	all := map[string][]engine.Position{}
	for _, s := range x.watch.tracked {
		for i, end := range x.tasks.ends[s.Topic] {
			p := x.tasks.readers[s.Topic][i].Position(s.Topic)
			p.End = end
			all[s.Topic] = append(all[s.Topic], p)
		}
		for i, f := range x.feeds[s.Topic] {
			p := f.task.Position(s.Topic)
			if i < len(ends[s.Topic]) {
				p.End = ends[s.Topic][i].End
				p.Gap = f.next >= p.End && f.task.QueuedBytes(s.Topic) == 0
			}
			all[s.Topic] = append(all[s.Topic], p)
		}
	}
	return all
}

// checkTopics returns an error if the run would miss records, or wait for a topic that is gone.
func (x *transient) checkTopics(ctx context.Context) error {
	if time.Since(x.watch.checked) < newTopicsEvery {
		return nil
	}
	x.watch.checked = time.Now()
	ctx, cancel := context.WithTimeout(ctx, gapTimeout)
	defer cancel()
	details, _ := kadm.NewClient(x.cl).ListTopics(ctx, x.watch.topics...) // the next check retries
	for _, d := range details.Sorted() {
		if errors.Is(d.Err, kerr.UnknownTopicOrPartition) {
			return fmt.Errorf("the topic %s was deleted: %w", d.Topic, d.Err)
		}
		if !x.cfg.ToEnd && len(d.Partitions) > len(x.feeds[d.Topic]) {
			return fmt.Errorf("the topic %s gained partitions: start again to read them", d.Topic)
		}
	}
	return nil
}
