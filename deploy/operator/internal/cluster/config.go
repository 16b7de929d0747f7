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
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/client/declare/resource"
	"github.com/moldau/moldau/internal/protocol/ownership"

	"github.com/moldau/moldau/deploy/operator/internal/managed"
)

// changesMax limits the changes of one request.
const changesMax = 1000

// syncDynamicConfig sets the cluster-wide dynamic properties of the spec. It resets the properties
// that have left the spec, and keeps those that an administrator has set. It also updates the markers.
func (p *pass) syncDynamicConfig(ctx context.Context) error {
	wanted := p.Dynamic()
	names := slices.Sorted(maps.Keys(wanted))
	owned := slices.Compact(slices.Sorted(slices.Values(slices.Concat(names, p.status.DynamicConfig))))
	markers, err := managed.Markers(ctx, p.cache, client.ObjectKeyFromObject(p.object))
	if err != nil {
		return err
	}
	for _, name := range names {
		markers = append(markers, ownership.OperatorPrefix+name)
	}
	for _, s := range p.Enabled() {
		markers = append(markers, ownership.OperatorObject(resource.KindUser, p.Account(s).User))
	}
	// The names are recorded first, so that an operator that is killed still knows what to reset.
	p.status.DynamicConfig = owned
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
	changes, changed := configChanges(wanted, owned, current)
	changes = append(changes, markerChanges(markers, current)...)
	if len(changes) > 0 { // the next passes send the remaining markers
		if _, err := p.admin.AlterConfigs(ctx, defaults, changes[:min(len(changes), changesMax)]); err != nil {
			return fmt.Errorf("cannot change the dynamic configuration: %w", err)
		}
	}
	if len(changed) > 0 {
		p.event(ctx, corev1.EventTypeNormal, "Reconfigured", "changed "+strings.Join(changed, ", ")+" without a restart")
	}
	p.status.DynamicConfig = names
	return nil
}

// configChanges returns the changes that give the owned properties their wanted values, and their names.
func configChanges(wanted map[string]string, owned []string, current []admin.ConfigEntry) (changes []kadm.AlterConfig, names []string) {
	for _, name := range owned {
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

// markerChanges returns the changes that leave exactly the given markers, which tell other tools what the
// operator owns.
func markerChanges(markers []string, current []admin.ConfigEntry) (changes []kadm.AlterConfig) {
	missing := map[string]bool{}
	for _, name := range markers {
		missing[name] = true
	}
	for _, e := range current {
		if strings.HasPrefix(e.Name, ownership.OperatorPrefix) && !missing[e.Name] {
			changes = append(changes, kadm.AlterConfig{Op: kadm.DeleteConfig, Name: e.Name})
		}
		delete(missing, e.Name)
	}
	for _, name := range slices.Sorted(maps.Keys(missing)) {
		changes = append(changes, kadm.AlterConfig{Op: kadm.SetConfig, Name: name, Value: new("true")})
	}
	return changes
}
