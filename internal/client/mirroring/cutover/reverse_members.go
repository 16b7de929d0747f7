package cutover

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/moldau/moldau/internal/client/mirroring"
	"github.com/moldau/moldau/internal/java/regex"
	"github.com/moldau/moldau/internal/protocol/mirrorapi"
)

// awaitGroups waits until the target's groups have no members, because only then can their offsets change.
// A cluster that returns keeps the former members until their sessions expire.
func (o *Operator) awaitGroups(ctx context.Context, plans []*plan, wait time.Duration, progress func(string)) error {
	for deadline := o.Target.Clock.Mono().Add(wait); ; {
		active, ahead, err := o.activeGroups(ctx, plans)
		if err != nil || len(active) == 0 {
			return err
		}
		if o.Target.Clock.Mono() >= deadline {
			return aheadError(ahead)
		}
		progress("these groups have members in the target: " + strings.Join(active, ", "))
		if !o.Target.Clock.Sleep(time.Second, ctx.Done()) {
			return ctx.Err()
		}
	}
}

// checkGroups returns an error if a group with members would skip records after the reversal.
func (o *Operator) checkGroups(ctx context.Context, plans []*plan, result *Reversal) error {
	_, ahead, err := o.activeGroups(ctx, plans)
	if err != nil {
		return err
	}
	if !o.DryRun {
		return aheadError(ahead)
	}
	for _, name := range ahead {
		result.Warnings = append(result.Warnings, fmt.Sprintf("the reversal would wait, because group %s has members and may have consumed records that are truncated", name))
	}
	return nil
}

func aheadError(groups []string) error {
	if len(groups) == 0 {
		return nil
	}
	return fmt.Errorf("these groups have members in the target, and would skip the records that replace the truncated ones: %s; "+
		"stop their consumers and run the command again", strings.Join(groups, ", "))
}

func (o *Operator) activeGroups(ctx context.Context, plans []*plan) (active, ahead []string, err error) {
	if len(plans) == 0 {
		return nil, nil, nil
	}
	groups, err := o.Target.Groups(ctx, regex.All)
	if err != nil {
		return nil, nil, fmt.Errorf("read the target's group offsets: %w", err)
	}
	active, ahead = groupsWithMembers(groups, plans)
	return active, ahead, nil
}

// groupsWithMembers returns the groups that have members and offsets in the reversed topics, and those of
// them that may have consumed beyond a cut. A recreated topic loses its offsets anyway.
func groupsWithMembers(groups []mirroring.Group, plans []*plan) (active, ahead []string) {
	kept := map[string]*plan{}
	for _, p := range plans {
		if p.Recreated == "" {
			kept[p.Topic] = p
		}
	}
	active = mirroring.GroupNames(groups, func(g mirroring.Group) bool {
		return g.Active && slices.ContainsFunc(g.Offsets.Sorted(), func(o kadm.Offset) bool { return kept[o.Topic] != nil })
	})
	ahead = mirroring.GroupNames(groups, func(g mirroring.Group) bool {
		return g.Active && slices.ContainsFunc(g.Offsets.Sorted(), func(o kadm.Offset) bool {
			p := kept[o.Topic]
			if p == nil || int(o.Partition) >= len(p.cuts) {
				return false
			}
			// A share group also has acknowledgements beyond its offset.
			truncated := func(w mirrorapi.Rewind) bool { return w.Partition == o.Partition }
			return o.At > p.cuts[o.Partition] || g.Share && slices.ContainsFunc(p.rewinds, truncated)
		})
	})
	return active, ahead
}
