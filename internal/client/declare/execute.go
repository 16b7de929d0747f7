package declare

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/moldau/moldau/internal/client/admin"
)

// Execute runs the changes of a plan and sets the Error of those that fail. It continues after a failure,
// but then deletes nothing, because a pruned object may be the predecessor of one that was not created.
// After a timeout it attempts no further changes. Running a new plan resumes the work.
func Execute(ctx context.Context, t *Target, plan *Plan) error {
	ctx, abort := context.WithCancel(ctx)
	defer abort()
	e := execution{t: t, want: plan.want, abort: abort}
	incomplete := false
	for rest := plan.Changes; len(rest) > 0; {
		n := slices.IndexFunc(rest, func(c *Change) bool { return c.stage != rest[0].stage })
		if n < 0 {
			n = len(rest)
		}
		if changes := rest[:n]; changes[0].Action == Delete && incomplete {
			for _, c := range changes {
				c.Error = "not attempted, because another change failed"
			}
		} else {
			e.runStage(ctx, changes)
			incomplete = incomplete || changes[0].Action != Delete && len(failures(changes)) > 0
		}
		rest = rest[n:]
	}
	if failed := failures(plan.Changes); len(failed) > 0 {
		return fmt.Errorf("%d of %d changes failed; the first is %s: %s", len(failed), len(plan.Changes), failed[0], failed[0].Error)
	}
	return nil
}

func failures(changes []*Change) []*Change {
	return slices.DeleteFunc(slices.Clone(changes), func(c *Change) bool { return c.Error == "" })
}

// execution is one run of a plan.
type execution struct {
	t     *Target
	want  *desired
	abort context.CancelFunc
}

func (e execution) runStage(ctx context.Context, changes []*Change) {
	switch changes[0].stage {
	case stageTopicCreate:
		for i, err := range createTopics(ctx, e.t, topicCreations(changes), false) {
			e.record(changes[i], err)
		}
	case stageSchema, stageDeleteSchema:
		// References order the versions of different subjects, even in cycles among the subjects. Each
		// round registers the versions whose references exist, or deletes the subjects without referrers.
		for before := -1; len(changes) > 0 && remainingWork(changes) != before; changes = failures(changes) {
			before = remainingWork(changes)
			e.runEach(ctx, changes)
		}
	case stageTopicUpdate:
		// Concurrent moves would disturb each other's throttles and placement.
		resizes := func(c *Change) bool { return c.op.(updateTopic).replicas > 0 }
		e.runConcurrently(ctx, slices.DeleteFunc(slices.Clone(changes), resizes))
		e.runEach(ctx, slices.DeleteFunc(slices.Clone(changes), func(c *Change) bool { return !resizes(c) }))
	case stageACL, stageDelete:
		e.runEach(ctx, e.restrictFirst(ctx, changes))
	case stageDeleteTopic, stageQuota, stageUser:
		e.runConcurrently(ctx, changes)
	default:
		e.runEach(ctx, changes)
	}
}

func topicCreations(changes []*Change) (ops []createTopic) {
	for _, c := range changes {
		ops = append(ops, c.op.(createTopic))
	}
	return ops
}

func remainingWork(changes []*Change) int {
	n := len(changes)
	for _, c := range changes {
		if op, ok := c.op.(*updateSubject); ok {
			n += len(op.versions)
		}
	}
	return n
}

func (e execution) runEach(ctx context.Context, changes []*Change) {
	for _, c := range changes {
		e.run(ctx, c)
	}
}

func (e execution) runConcurrently(ctx context.Context, changes []*Change) {
	_ = each(len(changes), func(i int) error {
		e.run(ctx, changes[i])
		return nil
	})
}

func (e execution) run(ctx context.Context, c *Change) {
	switch {
	case ctx.Err() == nil:
		e.record(c, c.op.run(ctx, e.t))
	case c.Error == "":
		c.Error = "not attempted, because of an interrupt or a timeout"
	}
}

func (e execution) record(c *Change, err error) {
	if c.Error = ""; err != nil {
		c.Error = e.want.scrub(err.Error())
	}
	if errors.Is(err, admin.ErrTimeout) {
		c.Error += "; the change may still take effect"
		e.abort()
	}
}
