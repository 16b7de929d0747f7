package resource

import (
	"cmp"
	"maps"
	"math"
	"strconv"
	"strings"
)

// The states of a connector.
const (
	Running = "running"
	Paused  = "paused"
	Stopped = "stopped"
)

// ConnectorSpec is the spec of a KafkaConnector.
type ConnectorSpec struct {
	// ConnectorName is the name of the connector. The default is the name of the resource.
	ConnectorName string `json:"connectorName,omitempty"`
	Class         string `json:"class,omitempty"`
	TasksMax      *int32 `json:"tasksMax,omitempty"`
	Version       string `json:"version,omitempty"` // of the plugin
	State         string `json:"state,omitempty"`   // the default is Running
	Pause         *bool  `json:"pause,omitempty"`   // Strimzi's older form of State
	Config        Config `json:"config,omitempty"`

	// The remaining fields are only for an operator.
	AutoRestart  *AutoRestart  `json:"autoRestart,omitempty"`
	ListOffsets  *ListOffsets  `json:"listOffsets,omitempty"`
	AlterOffsets *AlterOffsets `json:"alterOffsets,omitempty"`
}

// AutoRestart configures the restarts of failed connectors and tasks.
type AutoRestart struct {
	Enabled     *bool  `json:"enabled,omitempty"`
	MaxRestarts *int32 `json:"maxRestarts,omitempty"`
}

// ListOffsets names the ConfigMap that receives the offsets of a connector.
type ListOffsets struct {
	ToConfigMap ObjectName `json:"toConfigMap"`
}

// AlterOffsets names the ConfigMap that holds new offsets for a connector.
type AlterOffsets struct {
	FromConfigMap ObjectName `json:"fromConfigMap"`
}

// ObjectName refers to a Kubernetes object in the same namespace.
type ObjectName struct {
	Name string `json:"name"`
}

// TargetState returns Running, Paused or Stopped.
func (s *ConnectorSpec) TargetState() string {
	if s.State == "" && s.Pause != nil && *s.Pause {
		return Paused
	}
	return cmp.Or(s.State, Running)
}

// Properties returns the complete configuration for a resource with the given name.
func (s *ConnectorSpec) Properties(name string) Config {
	all := Config{}
	maps.Copy(all, s.Config)
	maps.Copy(all, s.fromFields(name))
	return all
}

// fromFields returns the properties that have fields of their own.
func (s *ConnectorSpec) fromFields(name string) Config {
	config := Config{"name": {Text: s.target(name)}}
	if s.Class != "" {
		config["connector.class"] = Value{Text: s.Class}
	}
	if s.TasksMax != nil {
		config["tasks.max"] = Value{Text: strconv.Itoa(int(*s.TasksMax))}
	}
	if s.Version != "" {
		config["connector.plugin.version"] = Value{Text: s.Version}
	}
	return config
}

// Kind implements Spec.
func (*ConnectorSpec) Kind() string { return KindConnector }

func (s *ConnectorSpec) target(name string) string { return cmp.Or(s.ConnectorName, name) }

func (s *ConnectorSpec) check(c *checker) {
	name := c.r.Target()
	c.claim("connector " + name)
	if name != strings.TrimSpace(name) || name == "." || name == ".." {
		c.failf("metadata.name", "invalid connector name %q", name)
	}
	if s.Properties(name)["connector.class"].Text == "" {
		c.failf("spec.class", "spec.class is required")
	}
	c.within("spec.tasksMax", s.TasksMax, 1, math.MaxInt32)
	c.oneOf("spec.state", s.State, "", Running, Paused, Stopped)
	s.Config.check(c, "spec.config", true)
	fields := s.fromFields(name)
	for _, property := range fields.Names() {
		if value, ok := s.Config[property]; ok && value != fields[property] {
			c.failf("spec.config."+property, "%s contradicts the value %q that the resource sets outside spec.config", property, fields[property].Text)
		}
	}
}
