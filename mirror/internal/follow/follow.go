// Package follow copies everything except records from a source to a target: topics, partitions,
// configurations, group offsets and ACLs. Only the leader of a mirror's instances runs it. Every step
// compares both clusters and is safe to repeat.
package follow

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/client/admin/topicadmin"
	"github.com/moldau/moldau/internal/client/mirroring"
	"github.com/moldau/moldau/internal/client/mirroring/mirrorinfo"
	"github.com/moldau/moldau/internal/java/regex"
	"github.com/moldau/moldau/internal/protocol/mirrorapi"
	"github.com/moldau/moldau/mirror/internal/setting"
)

// Follower copies metadata. Its methods must not be called concurrently.
type Follower struct {
	mirroring.Link
	Settings setting.Values
	Entropy  clock.Entropy
	Logger   *slog.Logger
	// Changed reports that the mirror has further partitions to copy. It must not block.
	Changed func()

	// Uncopied describes the selected topics that had no mirror topic when Step last reached both clusters.
	// Step replaces the slice and never changes it afterwards.
	Uncopied []mirrorinfo.TopicReport

	// Reverts holds the changes of other tools that Step has undone.
	Reverts mirrorinfo.Reverts[mirroring.Config]

	offsets mirroring.OffsetCopier
	seen    *mirrorinfo.Seen // nil before it was read
	acls    mirroring.ACLCopier
}

// Owns reports whether a topic of the target belongs to the mirror with a name and a source. source may
// be nil. The name identifies the mirror's topics even if the source is unreachable or was replaced.
func Owns(name string, source *mirroring.Catalog, t *mirroring.Topic) bool {
	return t.State() != mirrorapi.None && (t.Generation().Mirror == name || source != nil && t.Source().ClusterID == source.ClusterID)
}

// Step copies once, and returns the problems that remain.
func (f *Follower) Step(ctx context.Context) (problems []error) {
	source, err := f.Source.Describe(ctx, f.Settings.Topics, mirroring.Configs()...)
	if err != nil {
		return []error{fmt.Errorf("cannot describe the source: %w", err)}
	}
	target, err := f.describeTarget(ctx)
	if err != nil {
		return []error{err}
	}
	if source.ClusterID == target.ClusterID {
		return []error{errors.New("the source and the target are the same cluster")}
	}
	changed, problems := f.create(ctx, source, target)
	if changed {
		if target, err = f.describeTarget(ctx); err != nil {
			return append(problems, err)
		}
		f.Changed()
	}
	problems = append(problems, f.findUncopied(ctx, source, target)...)
	topics := f.intact(source, target)
	problems = append(problems, f.copyConfigs(ctx, source, topics)...)
	if len(topics) == 0 {
		f.seen = nil // a reversal adds to it
		return problems
	}
	if err := f.loadSeen(ctx, source); err != nil {
		return append(problems, err)
	}
	if f.Settings.ACLs { // before the first records, which an ACL may protect
		problems = append(problems, f.copyACLs(ctx, source, target)...)
	}
	problems = append(problems, f.start(ctx, source, topics))
	problems = append(problems, f.copyOffsets(ctx, topics)...)
	return slices.DeleteFunc(problems, func(err error) bool { return err == nil })
}

// copyConfigs copies the topics' properties, and notes the changes that this undoes.
func (f *Follower) copyConfigs(ctx context.Context, source *mirroring.Catalog, topics []*mirroring.Topic) []error {
	differed := make([][]string, len(topics))
	for i, t := range topics {
		differed[i] = mirroring.DifferingConfigs(source.Topic(t.Name), t)
	}
	problems := f.Target.CopyConfigs(ctx, source, topics)
	f.Reverts.StartRound()
	for i, t := range topics {
		if t.State() == mirrorapi.Starting { // it may have replaced a topic that had the properties
			continue
		}
		from, copied := source.Topic(t.Name), differed[i]
		if len(copied) > 0 {
			remaining := mirroring.DifferingConfigs(from, t)
			copied = slices.DeleteFunc(slices.Clone(copied), func(name string) bool { return slices.Contains(remaining, name) })
		}
		if len(copied) > 0 {
			f.Logger.Info("copied properties from the source", "topic", t.Name, "properties", copied)
		}
		f.Reverts.Note(f.Target.Clock.Mono(), t.Name, from.Configs, differed[i], copied)
	}
	return problems
}

// loadSeen reads what the target remembers of the source, unless it is known.
func (f *Follower) loadSeen(ctx context.Context, source *mirroring.Catalog) error {
	if f.seen != nil && f.seen.Source == source.ClusterID {
		return nil
	}
	values, err := mirrorinfo.Values(ctx, f.Target.Client)
	if err != nil {
		return err
	}
	f.seen = mirrorinfo.SeenIn(values, source.ClusterID)
	f.acls = mirroring.ACLCopier{Link: f.Link, Mirror: f.Settings.Name, Seen: f.seen}
	return nil
}

func (f *Follower) describeTarget(ctx context.Context) (*mirroring.Catalog, error) {
	target, err := f.Target.Describe(ctx, regex.All, mirroring.Configs()...)
	if err != nil {
		return nil, fmt.Errorf("cannot describe the target: %w", err)
	}
	return target, nil
}

// intact returns the mirror topics that follow an existing source topic.
func (f *Follower) intact(source, target *mirroring.Catalog) (topics []*mirroring.Topic) {
	for _, t := range target.Topics {
		if (t.State() == mirrorapi.Starting || t.State() == mirrorapi.Following) && t.Mismatch(source) == "" && source.Topic(t.Name).Err == nil {
			topics = append(topics, t)
		}
	}
	return topics
}

// create creates the missing topics and partitions, and reports whether it has tried to.
func (f *Follower) create(ctx context.Context, source, target *mirroring.Catalog) (changed bool, problems []error) {
	var topics []topicadmin.Spec
	for _, from := range source.Topics {
		switch t := target.Topic(from.Name); {
		case from.Err != nil:
			problems = append(problems, fmt.Errorf("cannot describe topic %s in the source: %w", from.Name, from.Err))
		case fromTarget(from, t, target):
		case t == nil:
			topics = append(topics, mirroring.Creation(from, mirroring.Generation{Mirror: f.Settings.Name}.SourceOf(source.ClusterID, from, f.Entropy), f.replicas(from, target)))
			f.Logger.Info("creating a mirror topic", "topic", from.Name, "partitions", len(from.Partitions))
		case t.Err != nil:
			problems = append(problems, fmt.Errorf("cannot describe topic %s in the target: %w", t.Name, t.Err))
		case t.State() == mirrorapi.Following && t.Mismatch(source) == "" && len(from.Partitions) > len(t.Partitions):
			changed = true
			if err := topicadmin.Grow(ctx, f.Target.Client, topicadmin.Options{}, t.Name, len(from.Partitions)); err != nil {
				problems = append(problems, fmt.Errorf("cannot add partitions to topic %s: %w", t.Name, err))
			}
		}
	}
	for _, err := range f.Target.Create(ctx, topics) {
		if errors.Is(err, kerr.TopicAlreadyExists) {
			err = fmt.Errorf("the mirror may be missing the Describe permission in the target: %w", err)
		}
		problems = append(problems, err)
	}
	return changed || len(topics) > 0, problems
}

func (f *Follower) replicas(from *mirroring.Topic, target *mirroring.Catalog) int {
	if f.Settings.ReplicationFactor > 0 {
		return f.Settings.ReplicationFactor
	}
	return target.ReplicasFor(from)
}

// start moves new mirror topics to the log start offsets of their sources, and lets them follow. A topic
// with an offline partition does not delay the others.
func (f *Follower) start(ctx context.Context, source *mirroring.Catalog, topics []*mirroring.Topic) error {
	offline := func(ref mirroring.Ref) bool { return ref.Leader < 0 }
	topics = slices.DeleteFunc(slices.Clone(topics), func(t *mirroring.Topic) bool {
		return t.State() != mirrorapi.Starting || slices.ContainsFunc(source.Topic(t.Name).Partitions, offline)
	})
	if len(topics) == 0 {
		return nil
	}
	gaps, err := f.Gaps(ctx, source, topics)
	if err == nil {
		err = f.Skip(ctx, gaps)
	}
	if err == nil {
		err = f.Target.SetState(ctx, topics, mirrorapi.Following)
	}
	if f.Changed(); err != nil {
		return fmt.Errorf("cannot start new mirror topics: %w", err)
	}
	return nil
}

// copyOffsets copies the group offsets, a few groups at a time.
func (f *Follower) copyOffsets(ctx context.Context, topics []*mirroring.Topic) (problems []error) {
	if len(topics) == 0 {
		return nil
	}
	names := map[string]bool{}
	following := false
	err := f.Source.GroupPieces(ctx, f.Settings.Groups, func(groups []mirroring.Group) {
		for _, g := range groups {
			names[g.Name] = true
		}
		ends := f.targetEnds(ctx, groups, topics)
		if len(ends) > 0 {
			following = true
			problems = append(problems, f.copyGroups(ctx, groups, topics, ends)...)
		}
	})
	if err != nil {
		problems = append(problems, fmt.Errorf("cannot read the source's group offsets: %w", err))
	}
	if !following {
		return problems
	}
	f.offsets.Retain(names)
	expired, err := f.expiredGroups(ctx, names)
	return append(problems, err, f.Target.RememberGroups(ctx, f.seen, nil, expired))
}

// targetEnds returns the ends of the topics that the groups consume. The leaders return their ends only while the
// topics follow, so an offset never points into records that were written after a promotion.
func (f *Follower) targetEnds(
	ctx context.Context, groups []mirroring.Group, topics []*mirroring.Topic,
) mirroring.Offsets {
	var calls []*mirroring.Call
	for _, t := range topics {
		if t.State() == mirrorapi.Following && slices.ContainsFunc(groups, func(g mirroring.Group) bool { return len(g.Offsets[t.Name]) > 0 }) {
			calls = append(calls, t.Calls(mirrorapi.OpEnd)...)
		}
	}
	if len(calls) == 0 {
		return nil
	}
	f.Target.Apply(ctx, calls)
	ends := mirroring.Offsets{}
	for _, call := range calls {
		if call.Err != nil { // the partition's status shows the error
			call.End = -1
		}
		ends[call.Topic] = append(ends[call.Topic], call.End)
	}
	return ends
}

func (f *Follower) copyGroups(
	ctx context.Context, groups []mirroring.Group, topics []*mirroring.Topic, ends mirroring.Offsets,
) (problems []error) {
	copied := mirroring.GroupNames(groups, func(g mirroring.Group) bool {
		return slices.ContainsFunc(g.Offsets.Sorted(), func(o kadm.Offset) bool { return ends[o.Topic] != nil })
	})
	problems = append(problems, f.Target.RememberGroups(ctx, f.seen, copied, nil))
	problems = append(problems, f.copyGroupConfigs(ctx, groups, topics)...)
	return append(problems, f.offsets.Copy(ctx, f.Target, groups, ends)...)
}

// expiredGroups returns the remembered groups that neither cluster has any more.
func (f *Follower) expiredGroups(ctx context.Context, source map[string]bool) ([]string, error) {
	gone := slices.DeleteFunc(slices.Sorted(maps.Keys(f.seen.Groups)), func(name string) bool { return source[name] })
	if len(gone) == 0 {
		return nil, nil
	}
	listed, err := f.Target.Admin().ListGroups(ctx)
	if err != nil {
		return nil, fmt.Errorf("cannot list the target's groups: %w", err)
	}
	return slices.DeleteFunc(gone, func(name string) bool { return listed[name].Group != "" }), nil
}
