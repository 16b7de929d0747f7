package follow

import (
	"context"
	"fmt"
	"slices"

	"github.com/moldau/moldau/internal/client/mirroring"
)

// copyGroupConfigs copies the changed properties of the groups that have offsets in the topics.
func (f *Follower) copyGroupConfigs(ctx context.Context, groups []mirroring.Group, topics []*mirroring.Topic) (problems []error) {
	configured, err := f.Source.ConfiguredGroups(ctx, f.Settings.Groups)
	if err != nil {
		return []error{fmt.Errorf("cannot read the source's group configurations: %w", err)}
	}
	slices.Sort(configured)
	names := mirroring.GroupNames(groups, func(g mirroring.Group) bool {
		_, found := slices.BinarySearch(configured, g.Name)
		return (found || len(f.seen.GroupConfigs[g.Name]) > 0) &&
			slices.ContainsFunc(topics, func(t *mirroring.Topic) bool { return len(g.Offsets[t.Name]) > 0 && !t.Recovering() })
	})
	plans, err := f.PlanGroupConfigs(ctx, names, f.seen.GroupConfigs)
	if err != nil {
		return []error{err}
	}
	for _, p := range plans {
		if err := f.Target.ApplyGroupConfig(ctx, f.seen, p); err != nil {
			problems = append(problems, fmt.Errorf("cannot change the configuration of group %s: %w", p.Group, err))
		}
	}
	return problems
}
