package declare

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/client/admin/hazard"
	"github.com/moldau/moldau/internal/client/admin/topicadmin"
	"github.com/moldau/moldau/internal/client/declare/resource"
)

// configs is the observed configuration of a topic, or of the object of a KafkaConfig.
type configs struct {
	own map[string]setting // the values that are set for this object
	// inherited holds, for each hazard, the value that applies if the object has none of its own.
	inherited   map[string]string
	unsupported error // the reason why the target cannot have this object
}

// configKind connects a type of KafkaConfig with the protocol.
type configKind struct {
	resource kmsg.ConfigResourceType
	source   kmsg.ConfigSource // of the object's own values
}

func configKindOf(configType string) configKind {
	switch configType {
	case resource.ConfigCluster:
		return configKind{kmsg.ConfigResourceTypeBroker, kmsg.ConfigSourceDynamicDefaultBrokerConfig}
	case resource.ConfigBroker:
		return configKind{kmsg.ConfigResourceTypeBroker, kmsg.ConfigSourceDynamicBrokerConfig}
	case resource.ConfigGroup:
		return configKind{kmsg.ConfigResourceTypeGroupConfig, kmsg.ConfigSourceGroupConfig}
	case resource.ConfigClientMetrics:
		return configKind{kmsg.ConfigResourceTypeClientMetrics, kmsg.ConfigSourceClientMetricsConfig}
	}
	return configKind{kmsg.ConfigResourceTypeTopic, kmsg.ConfigSourceDynamicTopicConfig}
}

// describeBatch is the number of resources in one DescribeConfigs request.
const describeBatch = 500

// describe calls f with the configs of each resource. It requests only the named configs, with their
// synonyms, if there are names. It skips topics that no longer exist.
func (o *observer) describe(ctx context.Context, kind kmsg.ConfigResourceType, resources, names []string, f func(string, []kmsg.DescribeConfigsResponseResourceConfig)) error {
	for batch := range slices.Chunk(resources, describeBatch) {
		req := kmsg.NewPtrDescribeConfigsRequest()
		req.IncludeSynonyms = names != nil
		for _, name := range batch {
			req.Resources = append(req.Resources, kmsg.DescribeConfigsRequestResource{ResourceType: kind, ResourceName: name, ConfigNames: names})
		}
		resp, err := req.RequestWith(ctx, o.Admin)
		if err != nil {
			return err
		}
		for _, r := range resp.Resources {
			if err := topicadmin.CodeError(r.ErrorCode, r.ErrorMessage); err == nil {
				f(r.ResourceName, r.Configs)
			} else if !errors.Is(err, kerr.UnknownTopicOrPartition) {
				return fmt.Errorf("describe %s: %w", admin.ConfigResource{Type: kind, Name: r.ResourceName}, err)
			}
		}
	}
	return nil
}

// store records the values that come from source as the object's own, and the others as inherited.
func (c *configs) store(entries []kmsg.DescribeConfigsResponseResourceConfig, source kmsg.ConfigSource, hazards []string) {
	c.own, c.inherited = map[string]setting{}, map[string]string{}
	for _, e := range entries {
		switch {
		case e.Source == source && e.Value == nil:
			c.own[e.Name] = setting{secret: true, unknown: true}
		case e.Source == source:
			c.own[e.Name] = setting{value: *e.Value}
		case e.Value != nil && slices.Contains(hazards, e.Name):
			c.inherited[e.Name] = *e.Value
		}
	}
}

// inherit records the first synonym of each config that has none of the overriding sources.
func (c *configs) inherit(entries []kmsg.DescribeConfigsResponseResourceConfig, overriding ...kmsg.ConfigSource) {
	for _, e := range entries {
		for _, s := range e.ConfigSynonyms {
			if s.Value != nil && !slices.Contains(overriding, s.Source) {
				c.inherited[e.Name] = hazard.InMilliseconds(s.Name, *s.Value)
				break
			}
		}
	}
}

// readBrokers reads the brokers in service, and the settings that protect objects from pruning.
func (o *observer) readBrokers(ctx context.Context) error {
	req := kmsg.NewPtrMetadataRequest()
	req.Topics = []kmsg.MetadataRequestTopic{}
	resp, err := req.RequestWith(ctx, o.Admin)
	if err != nil {
		return err
	}
	for _, b := range resp.Brokers {
		o.brokers = append(o.brokers, b.NodeID)
	}
	if slices.Sort(o.brokers); len(o.brokers) == 0 {
		return errors.New("no broker is in service")
	}
	if len(o.scope.Kinds) == 0 {
		return nil
	}
	err = o.describe(ctx, kmsg.ConfigResourceTypeBroker, []string{*number(o.brokers[0])}, nil, func(_ string, entries []kmsg.DescribeConfigsResponseResourceConfig) {
		for _, e := range entries {
			switch {
			case e.Value == nil: // Apache Kafka treats super.users as sensitive
				o.superUsersHidden = o.superUsersHidden || e.Name == "super.users" && e.IsSensitive
			case e.Name == "moldau.audit.topic":
				o.auditTopic = *e.Value
			case e.Name == "super.users":
				for principal := range strings.SplitSeq(*e.Value, ";") {
					o.superUsers = append(o.superUsers, strings.TrimSpace(principal))
				}
			}
		}
	})
	if errors.Is(err, kerr.ClusterAuthorizationFailed) {
		o.superUsersHidden = true
		return nil // a caller that may manage only its own topics can still prune them
	}
	return err
}

func (o *observer) readConfigs(ctx context.Context) error {
	names := sortedKeys(o.want.objects[Config])
	if o.scope.has(Config) {
		existing, err := o.listConfigs(ctx)
		if err != nil {
			return err
		}
		names = append(names, slices.DeleteFunc(existing, func(name string) bool {
			return o.want.objects[Config][name] != nil || !o.scope.Contains(ID{Config, name})
		})...)
	}
	states := make([]configs, len(names))
	o.configs = map[string]*configs{}
	for i, name := range names {
		o.configs[name] = &states[i]
	}
	return each(len(names), func(i int) error { return o.readConfig(ctx, names[i], &states[i]) })
}

// listConfigs returns the names of the objects that may have configs.
func (o *observer) listConfigs(ctx context.Context) ([]string, error) {
	names := []string{resource.ConfigCluster, resource.ConfigTopicPolicy, resource.ConfigRegistry}
	for _, id := range o.brokers {
		names = append(names, resource.ConfigBroker+" "+*number(id))
	}
	req := kmsg.NewPtrListConfigResourcesRequest()
	req.ResourceTypes = []int8{int8(kmsg.ConfigResourceTypeGroupConfig), int8(kmsg.ConfigResourceTypeClientMetrics)}
	resp, err := req.RequestWith(ctx, o.Admin)
	if admin.IsUnsupported(err) {
		return names, nil // the cluster is older than both types
	} else if err != nil {
		return nil, err
	}
	for _, r := range resp.ConfigResources {
		if kmsg.ConfigResourceType(r.Type) == kmsg.ConfigResourceTypeGroupConfig {
			names = append(names, resource.ConfigGroup+" "+r.Name)
		} else {
			names = append(names, resource.ConfigClientMetrics+" "+r.Name)
		}
	}
	return names, topicadmin.CodeError(resp.ErrorCode, nil)
}

func (o *observer) readConfig(ctx context.Context, id string, c *configs) (err error) {
	configType, name := splitConfigName(id)
	switch configType {
	case resource.ConfigRegistry:
		if o.Registry == nil {
			c.unsupported = errNoRegistry
		} else {
			c.own, err = readSettings(ctx, o.Registry, "")
		}
		return err
	case resource.ConfigTopicPolicy:
		return o.readTopicPolicy(ctx, c)
	case resource.ConfigBroker:
		if !slices.ContainsFunc(o.brokers, func(id int32) bool { return *number(id) == name }) {
			c.unsupported = fmt.Errorf("broker %s is not in service (in service: %s)", name, admin.JoinIDs(o.brokers))
			return nil
		}
	}
	kind := configKindOf(configType)
	err = o.describe(ctx, kind.resource, []string{name}, nil, func(_ string, entries []kmsg.DescribeConfigsResponseResourceConfig) {
		c.store(entries, kind.source, nil)
	})
	if err != nil || kind.resource != kmsg.ConfigResourceTypeBroker {
		return err
	}
	return o.readInherited(ctx, cmp.Or(name, *number(o.brokers[0])), c, kmsg.ConfigSourceDynamicBrokerConfig, kind.source)
}

// readInherited reads the values that the hazards of a broker have without the overriding sources.
func (o *observer) readInherited(ctx context.Context, broker string, c *configs, overriding ...kmsg.ConfigSource) error {
	// Brokers do not always list these configs among the synonyms of log.retention.ms.
	coarser := []string{"log.retention.minutes", "log.retention.hours"}
	return o.describe(ctx, kmsg.ConfigResourceTypeBroker, []string{broker}, append(hazard.Names(false), coarser...), func(_ string, entries []kmsg.DescribeConfigsResponseResourceConfig) {
		c.inherit(entries, overriding...)
		if ms := cmp.Or(c.inherited[hazard.BrokerRetention], c.inherited[coarser[0]], c.inherited[coarser[1]]); ms != "" {
			c.inherited[hazard.BrokerRetention] = ms
		}
	})
}

func (o *observer) readTopicPolicy(ctx context.Context, c *configs) error {
	ctx, cancel := o.Admin.Bound(ctx)
	defer cancel()
	// Listing comes first, because Apache Kafka closes the connection if a request describes an unknown type.
	_, err := o.Admin.ListTenants(ctx)
	if errors.Is(err, admin.ErrTenantsUnsupported) || admin.IsUnsupported(err) {
		c.unsupported = errors.New("the cluster does not support a topic policy: it needs a current version of Moldau on every node")
		return nil
	}
	policies, err := o.Admin.DescribeTenants(ctx, "")
	for _, policy := range policies {
		c.own = plainSettings(policy.Properties)
	}
	return err
}
