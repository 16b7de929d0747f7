package cutover

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/moldau/moldau/internal/client/mirroring"
)

// groupPlan lists the changes of one group in the target.
type groupPlan struct {
	commit  []kadm.Offset
	rewound bool // an offset moves back
	// kept means that an offset stays, because a consumer has committed it in the target.
	kept bool
	// remove holds the offsets that the source has deleted. With deleteGroup, no others remain.
	remove      kadm.TopicsSet
	deleteGroup bool
}

// planGroup compares a group in both clusters. Its name is empty in a cluster that does not have it.
func (c *carrier) planGroup(from, to mirroring.Group) (p groupPlan) {
	// Copied offsets have no leader epoch.
	consumed := func(o kadm.Offset) bool { return o.LeaderEpoch >= 0 && !c.reversing }
	retyped := from.Name != "" && to.Name != "" && from.Share != to.Share
	for _, want := range from.Offsets.Sorted() {
		end, moves := c.ends.At(want.Topic, want.Partition)
		have, exists := to.Offsets.Lookup(want.Topic, want.Partition)
		behind := exists && !retyped && want.At < have.At
		want.At = min(want.At, end)
		switch {
		case !moves:
		case behind && consumed(have):
			p.kept = true
		default:
			p.commit, p.rewound = append(p.commit, want), p.rewound || behind
		}
	}
	if !c.seen.Groups[to.Name] {
		return p
	}
	remaining := 0
	for _, have := range to.Offsets.Sorted() {
		_, moves := c.ends.At(have.Topic, have.Partition)
		_, exists := from.Offsets.Lookup(have.Topic, have.Partition)
		switch {
		case !moves || exists && !retyped:
			remaining++
		case consumed(have):
			remaining, p.kept = remaining+1, true
		default:
			p.remove.Add(have.Topic, have.Partition)
		}
	}
	if to.Share && !retyped { // it can lose only the offsets of whole topics
		maps.DeleteFunc(p.remove, func(topic string, _ map[int32]struct{}) bool { return len(from.Offsets[topic]) > 0 })
	}
	p.deleteGroup = len(p.remove) > 0 && remaining == 0 && (from.Name == "" || retyped)
	return p
}

// moves reports whether a group has an offset in a partition that moves.
func (c *carrier) moves(g mirroring.Group) bool {
	return slices.ContainsFunc(slices.Sorted(maps.Keys(g.Offsets)), func(topic string) bool { return c.ends[topic] != nil })
}

func (c *carrier) carryGroups(ctx context.Context) error {
	source, err := c.Source.Groups(kadm.RequireStable(ctx), c.Groups)
	if err != nil {
		return fmt.Errorf("read the source's group offsets: %w", err)
	}
	target, err := c.Target.Groups(ctx, c.Groups)
	if err != nil {
		return fmt.Errorf("read the target's group offsets: %w", err)
	}
	names := mirroring.GroupNames(slices.Concat(source, target), c.moves)
	if !c.DryRun {
		if err := c.tolerate(c.Target.RememberGroups(ctx, c.seen, mirroring.GroupNames(source, c.moves), nil)); err != nil {
			return err
		}
	}
	for _, name := range names {
		if err := c.carryGroup(ctx, mirroring.FindGroup(source, name), mirroring.FindGroup(target, name)); err != nil {
			return err
		}
	}
	if c.recovers() {
		return nil
	}
	return c.tolerate(c.carryGroupConfigs(ctx, source, target))
}

func (c *carrier) carryGroup(ctx context.Context, from, to mirroring.Group) (err error) {
	name, p := cmp.Or(from.Name, to.Name), c.planGroup(from, to)
	if from.Active && !c.reversing {
		c.warnf("group %s still has members in the source, and its later commits are not copied", name)
	}
	if to.Active { // clamp warns of it
		return nil
	}
	if p.kept {
		c.warnf("group %s has consumed in the target, so it keeps the offsets that it committed there; "+
			"to consume those records again, use 'moldau group reset' after the promotion", name)
	}
	switch {
	case p.deleteGroup:
		err = c.change("delete group "+name, func() error { return c.Target.DeleteGroup(ctx, name) })
	case from.Name != "" && to.Name != "" && from.Share != to.Share:
		c.warnf("the offsets of group %s are not copied, because the target has a group of another type with that name", name)
		return nil
	case len(p.remove) > 0:
		description := fmt.Sprintf("delete the offsets of group %s in %s", name, strings.Join(slices.Sorted(maps.Keys(p.remove)), ", "))
		err = c.change(description, func() error { return c.Target.DeleteOffsets(ctx, to, p.remove) })
	}
	if err == nil && !c.DryRun {
		err = c.Target.Commit(ctx, from, p.commit)
	}
	if err == nil && p.rewound {
		c.changes = append(c.changes, fmt.Sprintf("move group %s back to its offsets in the source", name))
	}
	return err
}

// carryGroupConfigs copies the properties of the groups that move, and of the groups without offsets.
func (c *carrier) carryGroupConfigs(ctx context.Context, source, target []mirroring.Group) error {
	names := mirroring.GroupNames(source, c.moves)
	names = append(names, mirroring.GroupNames(target, func(g mirroring.Group) bool { return c.seen.Groups[g.Name] && c.moves(g) })...)
	for _, cluster := range []*mirroring.Cluster{c.Source, c.Target} {
		configured, err := cluster.ConfiguredGroups(ctx, c.Groups)
		if err != nil {
			return err
		}
		for _, name := range configured {
			idle := len(mirroring.FindGroup(source, name).Offsets)+len(mirroring.FindGroup(target, name).Offsets) == 0
			if idle && (cluster == c.Source || len(c.ancestor.GroupConfigs[name]) > 0) {
				names = append(names, name)
			}
		}
	}
	names = slices.Compact(slices.Sorted(slices.Values(names)))
	plans, err := c.PlanGroupConfigs(ctx, names, c.ancestor.GroupConfigs)
	if err != nil {
		return err
	}
	for _, p := range plans {
		if !maps.Equal(p.Want, p.Source) {
			c.warnf("the configuration of group %s differs from the source's, because it keeps what was changed only in the target", p.Group)
		}
		apply := func() error { return c.Target.ApplyGroupConfig(ctx, c.seen, p) }
		var err error
		if !maps.Equal(p.Want, p.Have) {
			err = c.change("change the configuration of group "+p.Group, apply)
		} else if !c.DryRun {
			err = apply()
		}
		if err != nil { // the target's limits may exclude a value
			c.warnf("%v", err)
		}
	}
	return nil
}
