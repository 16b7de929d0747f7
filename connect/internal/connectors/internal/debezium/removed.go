package debezium

import (
	"context"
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
	delimiter := t.Config.Text("topic.delimiter")
	if t.UsedTopics == nil || delimiter == "" { // only Debezium's names can be split
		return out, nil
	}
	for _, topic := range t.UsedTopics() {
		name, isOwn := strings.CutPrefix(topic, Topic(t.Config)+delimiter)
		space, table, isTable := strings.Cut(name, delimiter)
		isAmbiguous := delimiter != "." && strings.Contains(table, delimiter)
		if !isOwn || !isTable || isAmbiguous || present[topic] {
			continue
		}
		out, err = AppendReplacement(ctx, t, out, topic, func() ([]sdk.Record, error) {
			events, err := truncate(space, table)
			for _, event := range events {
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
