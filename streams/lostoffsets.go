package streams

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/base/sleep"
	"github.com/moldau/moldau/streams/internal/engine"
)

// ErrNoOffsets matches the error of App.Run if the application has state, but its group has no offsets. It would add
// its input to that state again.
var ErrNoOffsets = errors.New("the application has state, but its consumer group has no offsets")

// offsetsCheckAge is how long a passed check applies to further tasks. Offsets expire after a minute at the earliest.
const offsetsCheckAge = 30 * time.Second

// offsetsCheck remembers the last check that has passed.
type offsetsCheck struct {
	turn   chan struct{} // holds a value while a task checks
	passed time.Time
}

// checkOffsets is called before a task without offsets runs. It examines the whole application, because a task without
// state would otherwise repeat its output to the tasks with state.
func (s *session) checkOffsets(ctx context.Context) error {
	c := &s.offsetsCheck
	select {
	case c.turn <- struct{}{}:
	case <-ctx.Done():
		return ctx.Err()
	}
	defer func() { <-c.turn }()
	if time.Since(c.passed) < offsetsCheckAge {
		return nil
	}
	// Another instance may be committing for the first time, so the offsets are fetched after the state.
	changelog, err := s.a.changelogWithState(ctx, s.cl)
	if err != nil {
		return fmt.Errorf("cannot check whether the application has state: %w", err)
	}
	if changelog != "" {
		var inputs []engine.Offset
		for _, name := range s.a.taskNames(false) {
			inputs = append(inputs, s.a.inputsOf(name)...)
		}
		committed, unstable, err := s.a.groupOffsets(ctx, s.cl, inputs, true)
		if err != nil {
			return err
		}
		if !unstable && !anyCommitted(committed) {
			return permanent{fmt.Errorf("%w: they have expired or were deleted, so %s would count its input twice. "+
				"Rebuild the state with kafka-streams-application-reset, or keep it and choose where to continue "+
				"with `moldau group reset %s`", ErrNoOffsets, changelog, s.a.built.App)}
		}
	}
	c.passed = time.Now()
	return nil
}

func anyCommitted(offsets []engine.Offset) bool {
	return slices.ContainsFunc(offsets, func(o engine.Offset) bool { return o.Next >= 0 })
}

// changelogWithState returns a changelog that has a committed record, or "".
func (a *App) changelogWithState(ctx context.Context, cl *kgo.Client) (string, error) {
	topics := a.changelogTopics()
	if len(topics) == 0 {
		return "", nil
	}
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	starts, ends, err := offsetRanges(ctx, kadm.NewClient(cl), topics)
	if err != nil {
		return "", err
	}
	for _, topic := range topics {
		for p := range sortedKeys(ends[topic]) {
			found, err := a.hasRecord(ctx, topic, p, starts[topic][p].Offset, ends[topic][p].Offset)
			if found || err != nil {
				return topic, err
			}
		}
	}
	return "", nil
}

// offsetRanges returns the start offsets and the last stable offsets of topics. It waits for the leaders of new topics.
func offsetRanges(ctx context.Context, adm *kadm.Client, topics []string) (starts, ends kadm.ListedOffsets, err error) {
	for {
		var endsErr error
		starts, err = adm.ListStartOffsets(ctx, topics...)
		ends, endsErr = adm.ListCommittedOffsets(ctx, topics...)
		err = cmp.Or(err, endsErr, starts.Error(), ends.Error())
		if !kerr.IsRetriable(err) || sleep.For(ctx, leaderPause) != nil {
			return starts, ends, err
		}
	}
}
