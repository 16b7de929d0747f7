package resource

import (
	"cmp"
	"strconv"
	"strings"

	"github.com/moldau/moldau/internal/protocol/tenant"
)

// The types of a KafkaConfig.
const (
	ConfigCluster       = "cluster" // the dynamic defaults of all brokers
	ConfigBroker        = "broker"
	ConfigGroup         = "group"
	ConfigClientMetrics = "client-metrics"
	ConfigTopicPolicy   = "topic-policy" // the topic policy of a Moldau cluster
	ConfigRegistry      = "registry"     // the global settings of the Schema Registry
)

// ConfigSpec is the spec of a KafkaConfig, which holds dynamic configs.
type ConfigSpec struct {
	Type string `json:"type"`
	// Name is the broker ID, the group ID or the name of the subscription. The other types have no name.
	Name   string `json:"name,omitempty"`
	Config Config `json:"config,omitempty"`
}

// Kind implements Spec.
func (*ConfigSpec) Kind() string { return KindConfig }

func (s *ConfigSpec) target(string) string {
	if s.Name == "" {
		return s.Type
	}
	return s.Type + " " + s.Name
}

func (s *ConfigSpec) check(c *checker) {
	c.oneOf("spec.type", s.Type, ConfigCluster, ConfigBroker, ConfigGroup, ConfigClientMetrics, ConfigTopicPolicy, ConfigRegistry)
	switch s.Type {
	case ConfigBroker:
		if id, err := strconv.ParseInt(s.Name, 10, 32); err != nil || id < 0 || strconv.FormatInt(id, 10) != s.Name {
			c.failf("spec.name", "invalid value %q for spec.name: must be a broker ID", s.Name)
		}
	case ConfigGroup, ConfigClientMetrics:
		if s.Name == "" {
			c.failf("spec.name", "spec.name is required for the type %s", s.Type)
		}
	case ConfigCluster, ConfigTopicPolicy, ConfigRegistry:
		if s.Name != "" {
			c.failf("spec.name", "spec.name does not apply to the type %s", s.Type)
		}
	}
	s.Config.check(c, "spec.config", s.Type == ConfigBroker || s.Type == ConfigCluster)
	switch s.Type {
	case ConfigGroup, ConfigClientMetrics:
		s.Config.removeUnits(c)
	case ConfigTopicPolicy:
		s.Config.removeUnits(c)
		checkTenant(c, "", (&TenantSpec{Config: s.Config}).Properties())
	case ConfigRegistry:
		checkRegistrySettings(c, "spec.config", s.Config["compatibility"].Text, s.Config["mode"].Text, s.Config, true)
	}
	c.claim("the config of " + c.r.Target())
}

// TenantSpec is the spec of a KafkaTenant. Only Moldau supports tenants.
type TenantSpec struct {
	Prefix  string   `json:"prefix"`
	Members []string `json:"members,omitempty"` // principals, such as User:alice
	Config  Config   `json:"config,omitempty"`  // the limits and the topic policy
}

// Properties returns the tenant in the form that the cluster stores.
func (s *TenantSpec) Properties() map[string]string {
	properties := map[string]string{}
	for _, name := range s.Config.Names() {
		properties[name] = s.Config[name].Text
	}
	if s.Prefix != "" {
		properties[tenant.Prefix] = s.Prefix
	}
	if len(s.Members) > 0 {
		properties[tenant.Members] = strings.Join(s.Members, tenant.MemberSeparator)
	}
	return properties
}

// Kind implements Spec.
func (*TenantSpec) Kind() string { return KindTenant }

func (s *TenantSpec) target(name string) string { return name }

func (s *TenantSpec) check(c *checker) {
	c.claim("tenant " + c.r.Name)
	s.Config.check(c, "spec.config", false)
	s.Config.removeUnits(c)
	for _, name := range []string{tenant.Prefix, tenant.Members} {
		if _, ok := s.Config[name]; ok {
			c.failf("spec.config."+name, "%s belongs in spec, not in spec.config", name)
		}
	}
	checkTenant(c, c.r.Name, s.Properties())
}

func checkTenant(c *checker, name string, properties map[string]string) {
	if _, err := tenant.Parse(name, properties); err != nil {
		c.failf(cmp.Or(c.r.PathIn(err.Error(), "spec.config.", "spec."), "spec"), "%v", err)
	}
}

// PathIn returns the path of the field that an error message names, or "". It considers the fields
// below the first prefix that has a match, and prefers the longest name.
func (r *Resource) PathIn(message string, prefixes ...string) (found string) {
	for _, prefix := range prefixes {
		for path := range r.Source.Lines { //det:ok selects a maximum
			name, ok := strings.CutPrefix(path, prefix)
			if ok && strings.Contains(message, name) && cmp.Or(cmp.Compare(len(path), len(found)), cmp.Compare(path, found)) > 0 {
				found = path
			}
		}
		if found != "" {
			break
		}
	}
	return found
}
