package cluster

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"
	corev1 "k8s.io/api/core/v1"

	"github.com/moldau/moldau/internal/admin"
	"github.com/moldau/moldau/internal/protocol/ownership"
)

// syncDynamicConfig sets the cluster-wide dynamic properties of the spec. It resets the properties
// that have left the spec, and keeps those that an administrator has set.
func (p *pass) syncDynamicConfig(ctx context.Context) error {
	wanted := p.Dynamic()
	names := slices.Sorted(maps.Keys(wanted))
	managed := slices.Compact(slices.Sorted(slices.Values(slices.Concat(names, p.status.DynamicConfig))))
	if len(managed) == 0 {
		return nil
	}
	// The names are recorded first, so that an operator that is killed still knows what to reset.
	p.status.DynamicConfig = managed
	if err := p.save(ctx); err != nil {
		return err
	}
	ctx, cancel := p.admin.Bound(ctx)
	defer cancel()
	defaults := admin.ConfigResource{Type: kmsg.ConfigResourceTypeBroker}
	current, err := p.admin.DescribeConfigs(ctx, defaults)
	if err != nil {
		return fmt.Errorf("cannot read the dynamic configuration: %w", err)
	}
	changes, changed := configChanges(wanted, managed, current)
	changes = append(changes, markerChanges(wanted, managed, current)...)
	if len(changes) > 0 {
		if _, err := p.admin.AlterConfigs(ctx, defaults, changes); err != nil {
			return fmt.Errorf("cannot change the dynamic configuration: %w", err)
		}
	}
	if len(changed) > 0 {
		p.event(ctx, corev1.EventTypeNormal, "Reconfigured", "changed "+strings.Join(changed, ", ")+" without a restart")
	}
	p.status.DynamicConfig = names
	return nil
}

// configChanges returns the changes that give the managed properties their wanted values, and their names.
func configChanges(wanted map[string]string, managed []string, current []admin.ConfigEntry) (changes []kadm.AlterConfig, names []string) {
	for _, name := range managed {
		value, keep := wanted[name]
		i := slices.IndexFunc(current, func(e admin.ConfigEntry) bool { return e.Name == name })
		switch {
		case !keep && i >= 0:
			changes = append(changes, kadm.AlterConfig{Op: kadm.DeleteConfig, Name: name})
		case keep && (i < 0 || current[i].Value == nil || *current[i].Value != value):
			changes = append(changes, kadm.AlterConfig{Op: kadm.SetConfig, Name: name, Value: &value})
		default:
			continue
		}
		names = append(names, name)
	}
	return changes, names
}

// markerChanges returns the changes that mark the wanted properties as the operator's, so that moldau apply
// leaves them unchanged.
func markerChanges(wanted map[string]string, managed []string, current []admin.ConfigEntry) (changes []kadm.AlterConfig) {
	for _, name := range managed {
		_, keep := wanted[name]
		marker := ownership.OperatorPrefix + name
		switch marked := slices.ContainsFunc(current, func(e admin.ConfigEntry) bool { return e.Name == marker }); {
		case keep && !marked:
			changes = append(changes, kadm.AlterConfig{Op: kadm.SetConfig, Name: marker, Value: new("true")})
		case marked && !keep:
			changes = append(changes, kadm.AlterConfig{Op: kadm.DeleteConfig, Name: marker})
		}
	}
	return changes
}
