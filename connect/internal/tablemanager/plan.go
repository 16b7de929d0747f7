package tablemanager

import (
	"encoding/base64"
	"maps"
	"slices"
	"strings"

	"github.com/moldau/moldau/connect/internal/tabletask"
	"github.com/moldau/moldau/internal/protocol/schemaapi"
	"github.com/moldau/moldau/internal/protocol/topictable"
)

// topic is what the manager knows about a topic.
type topic struct {
	id [16]byte
	// properties is nil if the manager may not read them.
	properties map[string]string
}

func (t topic) isEnabled() bool { return topictable.IsTrue(t.properties[topictable.EnableProperty]) }

// cluster is the input of a decision.
type cluster struct {
	group  string
	topics map[string]topic
	// plaintextBan is the reason why a table needs topictable.PlaintextProperty, or empty.
	plaintextBan string
	// stateTopics cannot be tables. One has the connectors' secrets, and each commit would add a record to the other.
	stateTopics []string
}

// changes returns the new configuration of each connector that must change. It is nil for a connector to delete.
// existing holds the configurations of the managed connectors.
func (c cluster) changes(existing map[string]map[string]string) map[string]map[string]string {
	changes := map[string]map[string]string{}
	for connector, config := range existing { //det:ok builds a map
		t, exists := c.topics[config["topics"]]
		isUnknown := exists && t.properties == nil
		if !isUnknown {
			changes[connector] = nil
		}
	}
	for name, t := range c.topics { //det:ok builds a map
		if !t.isEnabled() {
			continue
		}
		config := c.connectorConfig(name, t)
		if connector := config["name"]; maps.Equal(config, existing[connector]) {
			delete(changes, connector)
		} else {
			changes[connector] = config
		}
	}
	return changes
}

func (c cluster) connectorConfig(name string, t topic) map[string]string {
	config := map[string]string{
		"name": topictable.Connector(name, c.group), "connector.class": topictable.Class, "topics": name,
		"key.converter": "bytes", "value.converter": "bytes", "header.converter": "bytes", // the sink decodes
		"restart.delay.max.ms": "10000", "errors.retry.delay.max.ms": "2000",
		tabletask.TopicIDKey: base64.RawURLEncoding.EncodeToString(t.id[:]),
	}
	for _, property := range []string{topictable.ModeProperty, topictable.CommitProperty, topictable.PartitionProperty} {
		switch value := strings.TrimSpace(t.properties[property]); {
		case strings.Contains(value, "${"): // the worker would replace it with a secret
			config[tabletask.StopKey] = property + " must not contain a reference"
		case value != "":
			config[property] = value
		}
	}
	for _, property := range []string{schemaapi.KeyStrategyProperty, schemaapi.ValueStrategyProperty} {
		if t.properties[property] == schemaapi.RecordName {
			config[property] = schemaapi.RecordName
		}
	}
	if c.plaintextBan != "" && !topictable.IsTrue(t.properties[topictable.PlaintextProperty]) {
		config[tabletask.StopKey] = c.plaintextBan + ". Tables are neither encrypted nor shredded: to accept that, " +
			"set " + topictable.PlaintextProperty + "=true on the topic"
	}
	if slices.Contains(c.stateTopics, name) {
		config[tabletask.StopKey] = "the topic holds the state of Connect: remove its " + topictable.EnableProperty
	}
	return config
}
