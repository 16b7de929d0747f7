package debezium

import (
	"context"
	"slices"
	"strings"

	"github.com/moldau/moldau/connect/sdk"
)

// AppendRemoved appends a truncate event for each topic of the connector whose table no longer exists. A reset of the
// offsets has erased all else that the connector knew of that table. present holds the topics of the existing tables.
// truncate returns nothing for a name that is not captured, or that exists after all.
func AppendRemoved(
	ctx context.Context, t *sdk.Task, out []sdk.Record, present map[string]bool,
	truncate func(space, table string) ([]sdk.Record, error),
) (_ []sdk.Record, err error) {
	names := namingOf(t.Config)
	if t.UsedTopics == nil || names.delimiter == "" {
		return out, nil
	}
	for _, topic := range t.UsedTopics() {
		space, table, isTable := names.split(topic)
		if !isTable || present[topic] {
			continue
		}
		out, err = AppendReplacement(ctx, t, out, topic, func() ([]sdk.Record, error) {
			events, err := truncate(space, table)
			for _, event := range events {
				// Only the name shows the table. An earlier transform or prefix may have given it to other rows.
				event.Truncate.Shared = true
				if event.Truncate.Key.Value == nil { // a compacted topic needs a key, and its columns are unknown
					key := &sdk.Schema{Type: sdk.Object, Name: topic + ".Key"}
					event.Truncate.Key = sdk.Data{Schema: key, Value: &sdk.Struct{Schema: key}}
				}
			}
			return events, err
		})
		if err != nil {
			return nil, err
		}
	}
	return out, nil
}

// naming describes the topics of a connector. The delimiter is empty if their names cannot be split.
type naming struct {
	prefix, delimiter, suffix string
	others                    []string // the topics that belong to no table
}

func namingOf(c *sdk.Config) naming {
	prefix, delimiter := c.Text("topic.prefix"), c.Text("topic.delimiter")
	if delimiter != "" {
		heartbeats := TopicName(c.Text("heartbeat.topics.prefix") + "." + prefix)
		return naming{Topic(c) + delimiter, delimiter, "", []string{heartbeats, Topic(c, c.Text("topic.transaction"))}}
	}
	// The properties of MongoDB's own connector.
	n := naming{delimiter: c.Text("topic.separator"), others: []string{c.Text("heartbeat.topic.name")}}
	if c.Text("topic.namespace.map") != "" || (prefix == "" && c.Text("database") == "") { // any name could match
		return naming{}
	}
	if prefix != "" {
		n.prefix = TopicName(prefix + n.delimiter)
	}
	if c.Text("topic.suffix") != "" {
		n.suffix = TopicName(n.delimiter + c.Text("topic.suffix"))
	}
	return n
}

// split returns the table for which a topic is named.
func (n naming) split(topic string) (space, table string, ok bool) {
	name, hasPrefix := strings.CutPrefix(topic, n.prefix)
	name, hasSuffix := strings.CutSuffix(name, n.suffix)
	space, table, isTable := strings.Cut(name, n.delimiter)
	isAmbiguous := n.delimiter != "." && strings.Contains(table, n.delimiter)
	fits := hasPrefix && hasSuffix && isTable
	return space, table, fits && !isAmbiguous && !slices.Contains(n.others, topic)
}
