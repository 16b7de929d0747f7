// Package cutover implements the operations with which an operator moves clients between a source and
// its mirror: Verify, Promote, Failover, Reverse and Resume.
//
// The operations need no running mirror, and act with the caller's permissions. They keep their progress
// in the topics' properties, so an interrupted operation is completed by running it again.
package cutover

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/client/mirroring"
	"github.com/moldau/moldau/internal/java/regex"
	"github.com/moldau/moldau/internal/protocol/mirrorapi"
)

// Operator performs the operations. Failover does not use Source.
type Operator struct {
	mirroring.Link
	Entropy clock.Entropy
	// Topics and Groups select the topics to act on and the groups that Promote and Reverse carry over.
	Topics, Groups regex.Matcher
	// ACLs makes Promote and Reverse carry over the ACLs.
	ACLs bool
	// DryRun makes an operation return its result without changing anything.
	DryRun bool
}

// ErrNoTopics reports that no topic is in a state to which an operation applies.
var ErrNoTopics = errors.New("no mirror topic matches")

// describe returns the selected topics of the target, and their namesakes in the source.
func (o *Operator) describe(ctx context.Context) (source, target *mirroring.Catalog, err error) {
	return o.describeBoth(ctx, nil)
}

// describeBoth is like describe, but returns the source's topics that match, unless match is nil.
func (o *Operator) describeBoth(ctx context.Context, match regex.Matcher) (source, target *mirroring.Catalog, err error) {
	if target, err = o.describeTarget(ctx); err != nil {
		return nil, nil, err
	}
	if match == nil {
		match = func(name string) (bool, error) { return target.Topic(name) != nil, nil }
	}
	if source, err = o.Source.Describe(ctx, match, mirroring.Configs()...); err != nil {
		return nil, nil, fmt.Errorf("describe the source: %w", err)
	}
	if source.ClusterID == target.ClusterID {
		return nil, nil, errors.New("the source and the target are the same cluster")
	}
	return source, target, nil
}

func (o *Operator) describeTarget(ctx context.Context) (*mirroring.Catalog, error) {
	target, err := o.Target.Describe(ctx, o.Topics, mirroring.Configs()...)
	if err != nil {
		return nil, fmt.Errorf("describe the target: %w", err)
	}
	for _, t := range target.Topics {
		if t.Err != nil { // it may be a mirror topic
			return nil, fmt.Errorf("describe topic %s in the target: %w", t.Name, t.Err)
		}
	}
	// A promotion would make an unfinished restore look complete.
	target.Topics = slices.DeleteFunc(target.Topics, func(t *mirroring.Topic) bool { return t.Source().ClusterID == mirrorapi.BackupSource })
	return target, nil
}

// following returns the target's topics that belong to the source and are in one of the states.
func following(source, target *mirroring.Catalog, states ...mirrorapi.State) (topics []*mirroring.Topic, err error) {
	for _, t := range target.Topics {
		if t.Source().ClusterID != source.ClusterID || !slices.Contains(states, t.State()) {
			continue
		}
		if from := source.Topic(t.Name); from != nil && from.Err != nil {
			return nil, fmt.Errorf("describe topic %s in the source: %w", t.Name, from.Err)
		}
		topics = append(topics, t)
	}
	if len(topics) == 0 {
		return nil, fmt.Errorf("%w the source cluster %s", ErrNoTopics, source.ClusterID)
	}
	return topics, nil
}

// namesakes returns the topics of a catalog that have the names of the given topics.
func namesakes(in *mirroring.Catalog, topics []*mirroring.Topic) (found []*mirroring.Topic) {
	for _, t := range topics {
		if other := in.Topic(t.Name); other != nil {
			found = append(found, other)
		}
	}
	return found
}

// snapshot holds the offsets of one cluster's partitions.
type snapshot struct{ start, stable, end mirroring.Offsets }

func snapshotOf(ctx context.Context, c *mirroring.Cluster, topics []*mirroring.Topic) (s snapshot, err error) {
	if s.start, err = c.Offsets(ctx, topics, mirroring.LogStart()); err != nil {
		return s, err
	}
	if s.stable, err = c.Offsets(ctx, topics, mirroring.LastStable()); err != nil {
		return s, err
	}
	s.end, err = c.Offsets(ctx, topics, mirroring.HighWatermark())
	return s, err
}

// snapshots reads the target before the source, so that an intact target is never ahead.
func (o *Operator) snapshots(ctx context.Context, source *mirroring.Catalog, topics []*mirroring.Topic) (from, to snapshot, err error) {
	if to, err = snapshotOf(ctx, o.Target, topics); err != nil {
		return from, to, fmt.Errorf("list the target's offsets: %w", err)
	}
	if from, err = snapshotOf(ctx, o.Source, namesakes(source, topics)); err != nil {
		return from, to, fmt.Errorf("list the source's offsets: %w", err)
	}
	return from, to, nil
}

// Resume makes the partitions that retention has overtaken continue at the start of their sources. It
// returns the offsets that are lost.
func (o *Operator) Resume(ctx context.Context) ([]mirroring.Gap, error) {
	source, target, err := o.describe(ctx)
	if err != nil {
		return nil, err
	}
	topics, err := following(source, target, mirrorapi.Following)
	if err != nil {
		return nil, err
	}
	gaps, err := o.Gaps(ctx, source, slices.DeleteFunc(topics, func(t *mirroring.Topic) bool { return t.Mismatch(source) != "" }))
	if err == nil && !o.DryRun {
		err = o.Skip(ctx, gaps)
	}
	return gaps, err
}
