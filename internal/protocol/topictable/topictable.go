// Package topictable names the properties that make a topic an Iceberg table, and the tables and connectors that
// result from them. Brokers only store the properties. See docs/adr/0165-topics-as-iceberg-tables.md.
package topictable

import "strings"

// The topic properties.
const (
	prefix            = "moldau.table."
	EnableProperty    = prefix + "enable"
	ModeProperty      = prefix + "mode"
	CommitProperty    = prefix + "commit.ms"
	PartitionProperty = prefix + "partition.by"
	PlaintextProperty = prefix + "plaintext"
)

// The values of ModeProperty.
const Auto, Append, Upsert = "auto", "append", "upsert"

// Unpartitioned is the value of PartitionProperty for a table without partitions.
const Unpartitioned = "none"

const (
	// Class is the connector.class of the connectors that write the tables.
	Class = "topic-table"
	// ConnectorPrefix starts the names of those connectors. Users cannot create a connector with such a name.
	ConnectorPrefix = "moldau-table-"
	// User is the name of their user, after the prefix moldau-.
	User = "tables"

	defaultGroup = "connect-cluster"
)

// IsProperty reports whether a topic property belongs to this package.
func IsProperty(name string) bool { return strings.HasPrefix(name, prefix) }

// IsTrue reports whether the value of a boolean property is true.
func IsTrue(value string) bool { return strings.EqualFold(strings.TrimSpace(value), "true") }

// Table returns the name of a topic's table. Iceberg separates namespaces with dots, so they become underscores.
// The brokers reject a topic whose name differs from another only in those two characters.
func Table(topic string) string { return "topics." + strings.ReplaceAll(topic, ".", "_") }

// ErrorTable returns the name of the table for a topic's invalid records.
func ErrorTable(topic string) string { return "errors." + strings.ReplaceAll(topic, ".", "_") }

// Owner returns the name under which the catalog knows the writer of a topic's tables.
func Owner(topic string) string { return ConnectorPrefix + topic }

// Connector returns the name of the connector for a topic, in the Connect cluster with a group ID. The name also
// determines the consumer group, which two Connect clusters must not share.
func Connector(topic, group string) string {
	if group == defaultGroup {
		return Owner(topic)
	}
	return Owner(topic) + "@" + group
}

// TopicOf returns the topic for a result of Owner or Connector.
func TopicOf(connector string) (topic string, ok bool) {
	rest, ok := strings.CutPrefix(connector, ConnectorPrefix)
	topic, _, _ = strings.Cut(rest, "@")
	return topic, ok
}

// IsManaged reports whether a connector's configuration is that of a topic's table.
func IsManaged(config map[string]string) bool { return config["connector.class"] == Class }
