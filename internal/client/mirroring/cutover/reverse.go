package cutover

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/client/admin/topicadmin"
	"github.com/moldau/moldau/internal/client/mirroring"
	"github.com/moldau/moldau/internal/protocol/mirrorapi"
)

// Reversal is the result of Reverse.
type Reversal struct {
	Topics  []ReversedTopic `json:"topics"`
	Clamped []Clamp         `json:"clampedOffsets"`
	// Changes describes what was done to groups and ACLs, other than advancing offsets.
	Changes  []string `json:"changes"`
	Warnings []string `json:"warnings"`
	// File is for the caller, which names the file of its Archive.
	File string `json:"file,omitempty"`
}

// ReversedTopic is a former source that has become a mirror topic.
type ReversedTopic struct {
	Topic string `json:"topic"`
	// Saved is the number of records that only the former source had.
	Saved int64 `json:"saved"`
	// Truncated is the number of offsets that were removed.
	Truncated int64 `json:"truncated"`
	// Recreated is the reason why the topic is copied again from its start, or empty.
	Recreated string `json:"recreated,omitempty"`
}

// Archive stores the records that only a former source has.
type Archive interface {
	// Add adds a record. undecided reports that its transaction, if it has one, may be open or aborted.
	Add(r *kgo.Record, undecided bool) error
	// Commit makes the added records durable.
	Commit() error
}

// Reverse makes the topics of the target, which is a former source, follow the topics that were promoted
// from them. It stores the records that only the target has in archive before it removes them, and it
// recreates the topics that the target has deleted. mirror is the name of the mirror that will copy the
// topics. While it waits for the members of groups to leave, it passes the reason to progress.
func (o *Operator) Reverse(ctx context.Context, mirror string, archive Archive, wait time.Duration, progress func(string)) (result Reversal, err error) {
	result = Reversal{Topics: []ReversedTopic{}, Clamped: []Clamp{}, Changes: []string{}, Warnings: []string{}}
	source, target, err := o.describeBoth(ctx, o.Topics)
	if err != nil {
		return result, err
	}
	topics, err := reversible(source, target)
	deleted, warnings := deletedTopics(source, target)
	if err == nil && len(topics)+len(deleted) == 0 {
		err = fmt.Errorf("%w: %s", ErrNoTopics, cmp.Or(strings.Join(warnings, "; "), "the source has no topic that was promoted from a writable topic of the target"))
	}
	if err == nil && !o.DryRun {
		err = o.freeze(ctx, topics)
	}
	if err != nil {
		return result, err
	}
	plans, err := o.planReversal(ctx, source, topics)
	if err == nil && !o.DryRun {
		err = o.awaitGroups(ctx, plans, wait, progress)
	}
	if err != nil {
		return result, err
	}
	ends := mirroring.Offsets{}
	for _, p := range plans {
		if err := o.save(ctx, p, archive); err != nil {
			return result, fmt.Errorf("save the records of topic %s: %w", p.Topic, err)
		}
		if p.Recreated == "" {
			ends[p.Topic] = p.cuts
		}
	}
	if !o.DryRun {
		if err := archive.Commit(); err != nil {
			return result, err
		}
	}
	if result.Clamped, result.Warnings, err = o.clamp(ctx, nil, ends); err != nil {
		return result, err
	}
	c := carrier{Operator: o, source: source, topics: topics, ends: ends, mirror: mirror, reversing: true}
	err = c.carry(ctx) // before the topics follow, because another attempt would skip them
	result.Changes, result.Warnings = append(result.Changes, c.changes...), append(result.Warnings, append(warnings, c.warnings...)...)
	if err == nil { // a member may have joined meanwhile
		err = o.checkGroups(ctx, plans, &result)
	}
	if err != nil {
		return result, err
	}
	for _, p := range plans {
		if !o.DryRun {
			if err := o.follow(ctx, p, o.reversedSource(mirror, source, p.from)); err != nil {
				return result, err
			}
		}
		result.Topics = append(result.Topics, p.ReversedTopic)
	}
	recovery := len(topics) == 0 && !failsBack(source, target)
	for _, from := range deleted {
		if !o.DryRun {
			if err := o.restore(ctx, mirror, source, target, from, recovery); err != nil {
				return result, err
			}
		}
		result.Topics = append(result.Topics, ReversedTopic{Topic: from.Name, Recreated: "it was deleted"})
	}
	if !o.DryRun {
		for _, err := range o.copyReversedConfigs(ctx, source, result.Topics) {
			result.Warnings = append(result.Warnings, err.Error())
		}
	}
	return result, nil
}

// copyReversedConfigs must be the last step, because the plan of another attempt depends on the old
// cleanup.policy. The mirror completes it after a failure.
func (o *Operator) copyReversedConfigs(ctx context.Context, source *mirroring.Catalog, reversed []ReversedTopic) []error {
	var topics []*mirroring.Topic
	for _, t := range reversed {
		topics = append(topics, &mirroring.Topic{Name: t.Topic, Configs: map[string]mirroring.Config{}})
	}
	if err := o.Target.DescribeConfigs(ctx, topics, mirroring.Configs()); err != nil {
		return []error{fmt.Errorf("cannot copy the topic configurations: %w", err)}
	}
	return o.Target.CopyConfigs(ctx, source, topics)
}

// reversedSource returns the value of mirrorapi.SourceConfig for a topic that follows the promoted topic from.
func (o *Operator) reversedSource(mirror string, source *mirroring.Catalog, from *mirroring.Topic) string {
	return mirroring.Generation{Mirror: mirror, Round: from.Generation().Round + 1}.SourceOf(source.ClusterID, from, o.Entropy)
}

// reversible returns the target's topics from which a topic of the source was promoted.
func reversible(source, target *mirroring.Catalog) (topics []*mirroring.Topic, err error) {
	for _, t := range target.Topics {
		from := source.Topic(t.Name)
		switch {
		case from == nil:
		case from.Err != nil:
			return nil, fmt.Errorf("describe topic %s in the source: %w", t.Name, from.Err)
		case from.State() != mirrorapi.Promoted || from.Source().ClusterID != target.ClusterID || from.Source().TopicID != t.IDText():
		case t.State().ReadOnly() && t.State() != mirrorapi.Reversing:
		case t.Supersedes(from, source):
			return nil, fmt.Errorf("topic %s was last promoted in the target, so it has the newer records: exchange the source and the target", t.Name)
		default:
			topics = append(topics, t)
		}
	}
	return topics, nil
}

// freeze makes topics read-only, and waits until their records are committed.
func (o *Operator) freeze(ctx context.Context, topics []*mirroring.Topic) error {
	var changes []*mirroring.Change
	for _, t := range topics {
		changes = append(changes, &mirroring.Change{Topic: t, Set: map[string]string{mirrorapi.StateConfig: string(mirrorapi.Reversing), mirrorapi.EndsConfig: ""}})
	}
	if err := o.Target.Alter(ctx, changes); err != nil {
		return err
	}
	_, err := o.Target.ApplyAll(ctx, topics, mirrorapi.OpEnd)
	return err
}

// follow turns a frozen topic into a mirror topic.
func (o *Operator) follow(ctx context.Context, p *plan, source string) error {
	if p.Recreated != "" {
		return o.recreate(ctx, p, source)
	}
	set := map[string]string{mirrorapi.StateConfig: string(mirrorapi.Following), mirrorapi.SourceConfig: source}
	if len(p.rewinds) > 0 {
		set[mirrorapi.RewindConfig] = mirrorapi.FormatRewinds(p.rewinds)
	}
	if err := o.Target.Alter(ctx, []*mirroring.Change{{Topic: p.to, Set: set}}); err != nil {
		return err
	}
	_, err := o.Target.ApplyAll(ctx, []*mirroring.Topic{p.to}, mirrorapi.OpEnd) // waits for the truncations
	return err
}

// recreate replaces a topic with an empty mirror topic that has the same properties.
func (o *Operator) recreate(ctx context.Context, p *plan, source string) error {
	creation := mirroring.Creation(p.from, source, p.to.Replicas)
	for _, name := range slices.Sorted(maps.Keys(p.to.Configs)) {
		if c := p.to.Configs[name]; c.Explicit && name != "cleanup.policy" && !strings.HasPrefix(name, mirrorapi.ConfigPrefix) {
			creation.Configs[name] = c.Value
		}
	}
	req := kmsg.NewPtrDeleteTopicsRequest()
	req.Topics = []kmsg.DeleteTopicsRequestTopic{{TopicID: p.to.ID}}
	resp, err := req.RequestWith(ctx, o.Target.Client)
	for i := 0; err == nil && i < len(resp.Topics); i++ {
		err = mirroring.Error(resp.Topics[i].ErrorCode, resp.Topics[i].ErrorMessage)
	}
	if err != nil {
		return fmt.Errorf("cannot delete topic %s: %w", p.Topic, err)
	}
	return errors.Join(o.Target.Create(ctx, []topicadmin.Spec{creation})...)
}
