package adminclient

import (
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// ConfigEntry is a property of a resource.
type ConfigEntry = kmsg.DescribeConfigsResponseResourceConfig

// ConfigChange sets or deletes a property.
type ConfigChange = kmsg.IncrementalAlterConfigsRequestResourceConfig

// SetConfig returns a change that sets a property.
func SetConfig(name, value string) ConfigChange {
	return ConfigChange{Name: name, Op: kmsg.IncrementalAlterConfigOpSet, Value: &value}
}

// DeleteConfig returns a change that restores the default of a property.
func DeleteConfig(name string) ConfigChange {
	return ConfigChange{Name: name, Op: kmsg.IncrementalAlterConfigOpDelete}
}

// owner returns the node that a resource describes, if there is one.
func owner(kind kmsg.ConfigResourceType, name string) (Target, bool) {
	id, err := strconv.ParseInt(name, 10, 32)
	return To(int32(id)), err == nil && (kind == kmsg.ConfigResourceTypeBroker || kind == kmsg.ConfigResourceTypeBrokerLogger)
}

// Configs returns the properties of resources, with their synonyms, by resource name. Only one name
// may be given for a broker or its loggers.
func (c *Client) Configs(kind kmsg.ConfigResourceType, names ...string) (map[string][]ConfigEntry, error) {
	if len(names) == 0 {
		return nil, nil
	}
	req := &kmsg.DescribeConfigsRequest{IncludeSynonyms: true}
	for _, name := range names {
		req.Resources = append(req.Resources, kmsg.DescribeConfigsRequestResource{ResourceType: kind, ResourceName: name})
	}
	to, owned := owner(kind, names[0])
	if !owned {
		to = Any()
	}
	resp, err := Do[*kmsg.DescribeConfigsResponse](c, to, req)
	if err != nil {
		return nil, err
	}
	configs := map[string][]ConfigEntry{}
	for _, r := range resp.Resources {
		configs[r.ResourceName] = r.Configs
	}
	return configs, nil
}

// AlterConfigs changes properties of a resource.
func (c *Client) AlterConfigs(kind kmsg.ConfigResourceType, name string, changes ...ConfigChange) error {
	to, owned := owner(kind, name)
	if !owned || c.cfg.Controllers && kind == kmsg.ConfigResourceTypeBroker {
		to = Controller()
	}
	return c.Change(to, &kmsg.IncrementalAlterConfigsRequest{
		Resources: []kmsg.IncrementalAlterConfigsRequestResource{{ResourceType: kind, ResourceName: name, Configs: changes}},
	})
}

// ConfigResources returns the names of the resources of one type that have properties.
func (c *Client) ConfigResources(kind kmsg.ConfigResourceType) (names []string, err error) {
	req := &kmsg.ListConfigResourcesRequest{ResourceTypes: []int8{int8(kind)}}
	// Version 0 lists only client metrics subscriptions.
	resp, err := Do[*kmsg.ListConfigResourcesResponse](c, Any(), AtLeastIf(kind != kmsg.ConfigResourceTypeClientMetrics, 1, req))
	if err != nil {
		return nil, err
	}
	for _, r := range resp.ConfigResources {
		names = append(names, r.Name)
	}
	return slices.Compact(names), nil
}
