package transform_test

import (
	"strings"
	"testing"

	"github.com/moldau/moldau/connect/internal/transform"
	"github.com/moldau/moldau/connect/sdk"
)

func chainOf(t *testing.T, class, keys string) *transform.Chain {
	t.Helper()
	values := map[string]string{"transforms": "x", "transforms.x.type": class}
	for _, one := range strings.Fields(keys) {
		name, value, _ := strings.Cut(one, "=")
		values["transforms.x."+name] = value
	}
	chain, wrong := transform.Compile(values)
	if len(wrong) > 0 {
		t.Fatal(wrong)
	}
	return chain
}

// TestRouter checks the keys of routed tombstones. The PostgreSQL connector's tests compare routed
// events with those of Debezium.
func TestRouter(t *testing.T) {
	const route = `topic.regex=db\.(\w+)_\d topic.replacement=all.$1 `
	for keys, want := range map[string]string{
		route:                                  `all.orders {"id":7,"__dbz__physicalTableIdentifier":"db.orders_1"} null`,
		route + "key.enforce.uniqueness=false": `all.orders {"id":7} null`,
		route + `key.field.name=shard key.field.regex=.*_(\d) key.field.replacement=$1`: `all.orders {"id":7,"shard":"1"} null`,
		"topic.regex=orders topic.replacement=all":                                      `db.orders_1 {"id":7} null`,
	} {
		r := &sdk.Record{Topic: "db.orders_1"}
		r.Key.Schema, r.Key.Value = sdk.Infer(map[string]any{"id": int64(7)})
		if keep, err := chainOf(t, "ByLogicalTableRouter", keys).Apply(r); err != nil || !keep || text(t, r) != want {
			t.Errorf("%s: got %s (%v), want %s", keys, text(t, r), err, want)
		}
	}
}

// TestOutboxForwardsMessages checks that a logical decoding message, which has an operation but no
// row, does not fail a connector that captures an outbox table.
func TestOutboxForwardsMessages(t *testing.T) {
	r := &sdk.Record{Topic: "db.message", Value: sdk.Data{Value: map[string]any{"op": "m"}}}
	if keep, err := chainOf(t, "EventRouter", "").Apply(r); err != nil || !keep || r.Topic != "db.message" {
		t.Errorf("got topic %s, kept %t, error %v", r.Topic, keep, err)
	}
}
