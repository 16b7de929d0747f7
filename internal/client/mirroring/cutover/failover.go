package cutover

import (
	"context"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/moldau/moldau/internal/client/mirroring"
	"github.com/moldau/moldau/internal/java/regex"
	"github.com/moldau/moldau/internal/protocol/mirrorapi"
)

// Promotion is the result of Promote or Failover.
type Promotion struct {
	Topics []PromotedTopic `json:"topics"`
	// Aborted lists the transactions of which only a part had arrived.
	Aborted []Transaction `json:"abortedTransactions"`
	Clamped []Clamp       `json:"clampedOffsets"`
	// Changes describes what was done to groups and ACLs, other than advancing offsets.
	Changes  []string `json:"changes"`
	Warnings []string `json:"warnings"`
}

// PromotedTopic is a topic that has become writable.
type PromotedTopic struct {
	Topic string `json:"topic"`
	// Ends holds the offset after the last copied record of each partition.
	Ends []int64 `json:"ends"`
	// Lag is the number of offsets that a dry run of Promote would wait for.
	Lag int64 `json:"lagRecords"`
}

// Clamp is a group's offset that was outside the log.
type Clamp struct {
	Group     string `json:"group"`
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	From      int64  `json:"from"`
	To        int64  `json:"to"`
}

func newPromotion() Promotion {
	return Promotion{Topics: []PromotedTopic{}, Aborted: []Transaction{}, Clamped: []Clamp{}, Changes: []string{}, Warnings: []string{}}
}

// Failover makes mirror topics writable without contacting their source.
func (o *Operator) Failover(ctx context.Context) (Promotion, error) {
	target, err := o.describeTarget(ctx)
	if err != nil {
		return Promotion{}, err
	}
	topics := slices.DeleteFunc(target.Topics, func(t *mirroring.Topic) bool { return !t.State().ReadOnly() })
	if len(topics) == 0 {
		return Promotion{}, ErrNoTopics
	}
	for _, t := range topics {
		if a, b := topics[0], t; a.Source().ClusterID != b.Source().ClusterID {
			return Promotion{}, fmt.Errorf("the topics %s and %s follow different clusters: select the topics of one source", a.Name, b.Name)
		}
	}
	result := newPromotion()
	ends, err := o.stop(ctx, topics)
	if err == nil {
		err = o.open(ctx, topics, ends, &result)
	}
	return result, err
}

// stop fences the mirrors, and records and returns the offsets at which the topics stopped following.
// It returns the recorded offsets if an earlier attempt may have appended markers.
func (o *Operator) stop(ctx context.Context, topics []*mirroring.Topic) (mirroring.Offsets, error) {
	if o.DryRun {
		return o.Target.Offsets(ctx, topics, mirroring.HighWatermark())
	}
	if err := o.Target.SetState(ctx, topics, mirrorapi.Stopping); err != nil {
		return nil, err
	}
	ends, err := o.Target.ApplyAll(ctx, topics, mirrorapi.OpEnd)
	if err != nil {
		return nil, fmt.Errorf("stop the mirror: %w", err)
	}
	var changes []*mirroring.Change
	for _, t := range topics {
		if recorded := mirrorapi.ParseEnds(t.Configs[mirrorapi.EndsConfig].Value); recorded != nil {
			copy(ends[t.Name], recorded)
		} else if text := mirrorapi.FormatEnds(ends[t.Name]); len(text) <= mirrorapi.ValueBytesMax { // without it, Reverse copies the topic again
			changes = append(changes, &mirroring.Change{Topic: t, Set: map[string]string{mirrorapi.EndsConfig: text}})
		}
	}
	return ends, o.Target.Alter(ctx, changes)
}

// open makes stopped topics writable. That is its last step, so a repeated attempt omits no other step.
func (o *Operator) open(ctx context.Context, topics []*mirroring.Topic, ends mirroring.Offsets, result *Promotion) (err error) {
	if result.Aborted, err = o.openTransactions(ctx, topics, ends); err != nil {
		return fmt.Errorf("list the open transactions: %w", err)
	}
	if !o.DryRun {
		if _, err := o.Target.ApplyAll(ctx, topics, mirrorapi.OpAbort); err != nil {
			return fmt.Errorf("abort the open transactions: %w", err)
		}
		if _, err := o.Target.ApplyAll(ctx, topics, mirrorapi.OpReset); err != nil {
			return fmt.Errorf("reset the producer state: %w", err)
		}
	}
	starts, err := o.Target.Offsets(ctx, topics, mirroring.LogStart())
	if err != nil {
		return err
	}
	clamped, warnings, err := o.clamp(ctx, starts, ends)
	if result.Clamped, result.Warnings = clamped, append(result.Warnings, warnings...); err != nil {
		return err
	}
	if !o.DryRun {
		if err := o.Target.SetState(ctx, topics, mirrorapi.Promoted); err != nil {
			return err
		}
	}
	for _, t := range topics {
		result.Topics = append(result.Topics, PromotedTopic{Topic: t.Name, Ends: ends[t.Name]})
	}
	return nil
}

// clamp moves the target's group offsets into the given ranges. It commits the other offsets of those
// partitions again, which restarts their retention.
func (o *Operator) clamp(ctx context.Context, starts, ends mirroring.Offsets) (clamped []Clamp, warnings []string, err error) {
	groups, err := o.Target.Groups(ctx, regex.All)
	if err != nil {
		return nil, nil, fmt.Errorf("read the group offsets: %w", err)
	}
	clamped = []Clamp{}
	for _, g := range groups {
		var offsets []kadm.Offset
		var moved []Clamp
		for _, offset := range g.Offsets.Sorted() {
			end, ok := ends.At(offset.Topic, offset.Partition)
			if !ok {
				continue
			}
			start, _ := starts.At(offset.Topic, offset.Partition)
			if to := min(max(offset.At, start), end); to != offset.At {
				moved, offset.At = append(moved, Clamp{g.Name, offset.Topic, offset.Partition, offset.At, to}), to
			}
			offsets = append(offsets, offset)
		}
		if g.Active {
			if len(offsets) > 0 {
				warnings = append(warnings, fmt.Sprintf("group %s has members in the target, so its offsets there are unchanged", g.Name))
			}
			continue
		}
		if !o.DryRun {
			if err := o.Target.Commit(ctx, g, offsets); err != nil {
				return clamped, warnings, err
			}
		}
		clamped = append(clamped, moved...)
	}
	return clamped, warnings, nil
}
