package connect_test

import (
	"context"
	"testing"

	"github.com/moldau/moldau/connect/internal/conntest"
	"github.com/moldau/moldau/connect/sdk"
)

// The table's name comes from the events, so only they show whether two topics share it.
func TestTruncateOfTableNamedByEvents(t *testing.T) {
	for _, c := range []struct {
		topic, table string
		stops        bool
	}{{"shop.u", "u", false}, {"shop.t", "t", true}, {"routed", "u", true}} {
		t.Run(c.topic, func(t *testing.T) {
			from, other := newTable("c1 c2 t0 c3"), newTable("c4").records[0]
			other.Topic = c.topic
			other.Value.Value.(*sdk.Struct).Get("source").(*sdk.Struct).Set("table", c.table)
			from.records = append([]sdk.Record{other}, from.records...)
			r := newCopyRig(t, from)
			r.exec(t, "CREATE TABLE u (id INTEGER PRIMARY KEY, v INTEGER)")
			r.capture(6, "")
			r.sink("sink", "table.name.format=${source.table} topics=t,"+c.topic)
			if c.stops {
				r.awaitStop("also receives the topic " + c.topic)
				return
			}
			eventually(t, "3 4", func() (ids string) {
				const query = "SELECT concat((SELECT group_concat(id) FROM t), ' ', (SELECT id FROM u))"
				conntest.Check(t, r.db.QueryRow(query).Scan(&ids))
				return ids
			})
		})
	}
}

func TestTruncateInTopicOfTwoSources(t *testing.T) {
	other := &sdk.Connector{Name: "other", Kind: sdk.Source}
	other.OpenSource = func(_ context.Context, task *sdk.Task) (sdk.SourceTask, error) {
		return &tableSource{task, newTable("c9").records}, nil
	}
	r := newCopyRig(t, newTable("c1 t0 c2"), other)
	r.must("PUT", "/connectors/other/config", conntest.Config{"connector.class": "other"})
	eventually(t, `{"other":{"topics":["t"]}}`, func() string { return r.must("GET", "/connectors/other/topics", nil) })
	r.capture(4, "")
	r.sink("sink", "")
	r.awaitStop("the topic may have another source")
}
