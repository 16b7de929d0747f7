package topicrestore

import (
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/moldau/moldau/internal/client/mirroring"
	"github.com/moldau/moldau/internal/protocol/mirrorapi"
)

// lookupPause is the interval at which a restore looks for the topic that it has created.
const lookupPause = 50 * time.Millisecond

// Run performs the steps that remain. It calls progress concurrently with the size of each append.
func (r *Restore) Run(ctx context.Context, progress func(bytes int)) error {
	err := r.ensureTopic(ctx)
	if err != nil {
		return err
	}
	steps := []struct {
		in, next mirrorapi.State
		run      func(context.Context) error
	}{
		{mirrorapi.Starting, mirrorapi.Following, func(context.Context) error { return nil }},
		{mirrorapi.Following, mirrorapi.Stopping, func(ctx context.Context) error { return r.copyAll(ctx, progress) }},
		{mirrorapi.Stopping, mirrorapi.Promoted, r.finish},
	}
	topics := []*mirroring.Topic{r.target}
	for _, step := range steps {
		if r.target.State() != step.in {
			continue
		}
		err = step.run(ctx)
		if err == nil {
			err = r.cluster.SetState(ctx, topics, step.next)
		}
		if err != nil {
			return err
		}
	}
	_, err = r.cluster.Offsets(ctx, topics, mirroring.HighWatermark()) // waits until all leaders serve clients
	if err != nil {
		return err
	}
	return r.cluster.Alter(ctx, []*mirroring.Change{{Topic: r.target, Set: map[string]string{mirrorapi.StateConfig: "", mirrorapi.SourceConfig: ""}}})
}

// ensureTopic creates the topic, or applies the options to the topic of an earlier attempt.
func (r *Restore) ensureTopic(ctx context.Context) error {
	c := r.cluster
	if r.Resumed && len(r.overrides) > 0 {
		return c.Alter(ctx, []*mirroring.Change{{Topic: r.target, Set: r.overrides}})
	}
	if r.Resumed {
		return nil
	}
	err := r.create(ctx, false)
	for deadline := c.Clock.Mono().Add(c.Timeout); err == nil; {
		r.target, err = c.Lookup(ctx, r.As)
		if err == nil && r.target != nil && r.target.Configs[mirrorapi.SourceConfig].Value == r.source {
			return nil
		}
		if c.Clock.Mono() < deadline && c.Clock.Sleep(lookupPause, ctx.Done()) {
			err = nil
		} else if err == nil {
			err = fmt.Errorf("the new topic %s did not appear in time", r.As)
		}
	}
	return err
}

// finish ends the open transactions and the producers' state, and commits the groups' offsets.
func (r *Restore) finish(ctx context.Context) error {
	topics := []*mirroring.Topic{r.target}
	ends, err := r.cluster.ApplyAll(ctx, topics, mirrorapi.OpEnd)
	if err != nil {
		return err
	}
	for i, end := range ends[r.As] {
		if end < r.Partitions[i].End {
			return fmt.Errorf("partition %s-%d was stopped at offset %d of %d: delete the unfinished topic, and restore it again", r.As, i, end, r.Partitions[i].End)
		}
	}
	for _, op := range []mirrorapi.Op{mirrorapi.OpAbort, mirrorapi.OpReset} {
		_, err = r.cluster.ApplyAll(ctx, topics, op)
		if err != nil {
			return err
		}
	}
	byGroup := map[string][]kadm.Offset{}
	for _, o := range r.Offsets {
		at := min(o.Offset, r.Partitions[o.Partition].End)
		byGroup[o.Group] = append(byGroup[o.Group], kadm.Offset{Topic: r.As, Partition: o.Partition, At: at, Metadata: o.Metadata})
	}
	for _, group := range r.Groups() {
		err = r.cluster.Commit(ctx, mirroring.Group{Name: group}, byGroup[group])
		if err != nil {
			return err
		}
	}
	return nil
}
