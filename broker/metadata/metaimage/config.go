package metaimage

import (
	"cmp"
	"iter"
	"strings"
)

// ResourceType is the type of a config resource, numbered as in Kafka.
type ResourceType int8

// The types of resources that have configs.
const (
	ResourceTopic         ResourceType = 2
	ResourceBroker        ResourceType = 4
	ResourceClientMetrics ResourceType = 16
	ResourceGroup         ResourceType = 32
)

// Resource identifies the owner of a set of configs. The broker resource with an empty name holds
// the cluster-wide broker defaults.
type Resource struct {
	Type ResourceType
	Name string
}

// ConfigKey names one config of one resource.
type ConfigKey struct {
	Resource
	Key string
}

// ConfigValue is the value of a dynamic config. Derived is set if the controller computes and
// maintains the value, as opposed to a value that a user set.
type ConfigValue struct {
	Value   string
	Derived bool
}

func compareConfigKey(a, b ConfigKey) int {
	return cmp.Or(cmp.Compare(a.Type, b.Type), strings.Compare(a.Name, b.Name), strings.Compare(a.Key, b.Key))
}

// Config returns the dynamic value of one config. ok is false if it is not set.
func (m *Image) Config(r Resource, key string) (v ConfigValue, ok bool) {
	return m.configs.Get(ConfigKey{r, key})
}

// ConfigsOf yields the dynamic configs of one resource, sorted by name.
func (m *Image) ConfigsOf(r Resource) iter.Seq2[string, ConfigValue] {
	return func(yield func(string, ConfigValue) bool) {
		for k, v := range m.configs.From(ConfigKey{Resource: r}) {
			if k.Resource != r || !yield(k.Key, v) {
				return
			}
		}
	}
}

// ConfigsOfType yields the configs of all resources of a type, sorted by resource and name.
func (m *Image) ConfigsOfType(t ResourceType) iter.Seq2[ConfigKey, ConfigValue] {
	return func(yield func(ConfigKey, ConfigValue) bool) {
		for k, v := range m.configs.From(ConfigKey{Resource: Resource{Type: t}}) {
			if k.Type != t || !yield(k, v) {
				return
			}
		}
	}
}

// ConfigLayer holds one resource's explicit or derived configs in an image. It is a copy, because
// resolving a topic looks up more than a hundred names, and the image has the configs of all topics.
type ConfigLayer struct{ first *layerConfig }

// layerConfig is an element of a list that is sorted by name.
type layerConfig struct {
	name, value string
	next        *layerConfig
}

// ExplicitConfigs returns the configs of a resource that were set explicitly.
func (m *Image) ExplicitConfigs(r Resource) ConfigLayer { return m.layer(r, false) }

// DerivedConfigs returns the configs of a resource that the controller derived.
func (m *Image) DerivedConfigs(r Resource) ConfigLayer { return m.layer(r, true) }

func (m *Image) layer(r Resource, derived bool) ConfigLayer {
	var l ConfigLayer
	end := &l.first
	for name, v := range m.ConfigsOf(r) {
		if v.Derived == derived {
			*end = &layerConfig{name: name, value: v.Value}
			end = &(*end).next
		}
	}
	return l
}

// Get returns the value of a config, if the layer has it.
func (l ConfigLayer) Get(name string) (text string, ok bool) {
	for c := l.first; c != nil; c = c.next {
		if c.name == name {
			return c.value, true
		}
	}
	return "", false
}

// Names yields the names of the layer's configs in order.
func (l ConfigLayer) Names() iter.Seq[string] {
	return func(yield func(string) bool) {
		for c := l.first; c != nil; c = c.next {
			if !yield(c.name) {
				return
			}
		}
	}
}

// SameConfigs reports in constant time whether no config was written between two images. One image
// must be derived from the other.
func (m *Image) SameConfigs(o *Image) bool { return m.configs.Same(o.configs) }

// Configs yields all dynamic configs, sorted by resource and name.
func (m *Image) Configs() iter.Seq2[ConfigKey, ConfigValue] { return m.configs.All() }
