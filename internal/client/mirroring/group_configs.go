package mirroring

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/client/mirroring/mirrorinfo"
	"github.com/moldau/moldau/internal/java/regex"
)

// ConfiguredGroups returns the matching groups that have properties, whether they exist or not. It returns
// none if the cluster cannot list them, or if the caller lacks DescribeConfigs on the cluster.
func (c *Cluster) ConfiguredGroups(ctx context.Context, match regex.Matcher) (names []string, err error) {
	req := kmsg.NewPtrListConfigResourcesRequest()
	req.ResourceTypes = []int8{int8(kmsg.ConfigResourceTypeGroupConfig)}
	resp, err := req.RequestWith(ctx, c.Client)
	if err == nil {
		err = Error(resp.ErrorCode, nil)
	}
	if admin.IsUnsupported(err) || errors.Is(err, kerr.ClusterAuthorizationFailed) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("list the group configurations: %w", err)
	}
	for _, r := range resp.ConfigResources {
		if kmsg.ConfigResourceType(r.Type) == kmsg.ConfigResourceTypeGroupConfig {
			names = append(names, r.Name)
		}
	}
	return regex.Select(names, match, func(name string) string { return name })
}

// groupConfigs returns the properties that are set for groups. It returns no entries for a cluster that has
// no group configurations, such as Kafka before 4.0.
func (c *Cluster) groupConfigs(ctx context.Context, groups []string) (map[string]map[string]string, error) {
	all := map[string]map[string]string{}
	for chunk := range slices.Chunk(groups, resourcesMax) {
		req := kmsg.NewPtrDescribeConfigsRequest()
		for _, name := range chunk {
			req.Resources = append(req.Resources, kmsg.DescribeConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: name})
		}
		resp, err := req.RequestWith(ctx, c.Client)
		if err != nil {
			return nil, err
		}
		for _, r := range resp.Resources {
			err := Error(r.ErrorCode, r.ErrorMessage)
			if errors.Is(err, kerr.InvalidRequest) || admin.IsUnsupported(err) {
				continue
			}
			if err != nil {
				return nil, fmt.Errorf("group %s: %w", r.ResourceName, err)
			}
			all[r.ResourceName] = map[string]string{}
			for _, entry := range r.Configs {
				if entry.Source == kmsg.ConfigSourceGroupConfig && entry.Value != nil {
					all[r.ResourceName][entry.Name] = *entry.Value
				}
			}
		}
	}
	return all, nil
}

// GroupConfigPlan has the properties of a group in the source, and in the target before and after a copy.
type GroupConfigPlan struct {
	Group              string
	Source, Have, Want map[string]string
}

// PlanGroupConfigs plans to copy what the source has changed since the groups had the properties in ancestor.
func (l Link) PlanGroupConfigs(ctx context.Context, groups []string, ancestor map[string]map[string]string) (plans []GroupConfigPlan, err error) {
	source, err := l.Source.groupConfigs(ctx, groups)
	if err != nil {
		return nil, fmt.Errorf("cannot read the source's group configurations: %w", err)
	}
	groups = slices.Sorted(maps.Keys(source))
	target, err := l.Target.groupConfigs(ctx, groups)
	if err != nil {
		return nil, fmt.Errorf("cannot read the target's group configurations: %w", err)
	}
	for _, name := range groups {
		plans = append(plans, GroupConfigPlan{Group: name, Source: source[name], Have: target[name], Want: mergeProperties(ancestor[name], source[name], target[name])})
	}
	return plans, nil
}

// mergeProperties applies the source's changes to the target. It removes only a value that the source has had.
func mergeProperties(ancestor, source, target map[string]string) map[string]string {
	merged := map[string]string{}
	for name, value := range target { //det:ok builds a map
		old, shared := ancestor[name]
		if _, stays := source[name]; stays || !shared || old != value {
			merged[name] = value
		}
	}
	for name, value := range source { //det:ok builds a map
		if old, shared := ancestor[name]; !shared || old != value {
			merged[name] = value
		}
	}
	return merged
}

// ApplyGroupConfig changes a group's properties before it remembers the source's, so that a property
// which never arrived does not look like one that the target has removed.
func (c *Cluster) ApplyGroupConfig(ctx context.Context, seen *mirrorinfo.Seen, p GroupConfigPlan) error {
	if !maps.Equal(p.Have, p.Want) {
		if err := c.setGroupConfig(ctx, p.Group, p.Have, p.Want); err != nil {
			return err
		}
	}
	if maps.Equal(seen.GroupConfigs[p.Group], p.Source) {
		return nil
	}
	var value []byte
	if len(p.Source) > 0 {
		value, _ = json.Marshal(p.Source) // plain strings
	}
	if err := c.put(ctx, map[string][]byte{seen.GroupConfigKey(p.Group): value}); err != nil {
		return err
	}
	seen.GroupConfigs[p.Group] = p.Source
	return nil
}

// setGroupConfig replaces the properties have of a group with want.
func (c *Cluster) setGroupConfig(ctx context.Context, group string, have, want map[string]string) error {
	var changes []kadm.AlterConfig
	for _, name := range slices.Sorted(maps.Keys(want)) {
		changes = append(changes, kadm.AlterConfig{Op: kadm.SetConfig, Name: name, Value: new(want[name])})
	}
	for _, name := range slices.Sorted(maps.Keys(have)) {
		if _, stays := want[name]; !stays {
			changes = append(changes, kadm.AlterConfig{Op: kadm.DeleteConfig, Name: name})
		}
	}
	return c.administrator().EditConfigs(ctx, admin.ConfigResource{Type: kmsg.ConfigResourceTypeGroupConfig, Name: group}, changes, false)
}
