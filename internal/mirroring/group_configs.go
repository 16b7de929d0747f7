package mirroring

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/admin"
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

// GroupConfigs returns the properties that are set for groups. It returns no entries for a cluster that has
// no group configurations, such as Kafka before 4.0.
func (c *Cluster) GroupConfigs(ctx context.Context, groups []string) (map[string]map[string]string, error) {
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

// SetGroupConfig replaces the properties have of a group with want.
func (c *Cluster) SetGroupConfig(ctx context.Context, group string, have, want map[string]string) error {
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
