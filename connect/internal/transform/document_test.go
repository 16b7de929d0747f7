package transform_test

import (
	"strings"
	"testing"

	"github.com/moldau/moldau/connect/internal/transform"
	"github.com/moldau/moldau/connect/sdk"
)

func documentChain(t *testing.T, keys string) *transform.Chain {
	t.Helper()
	config := map[string]string{"transforms": "u", "transforms.u.type": "io.debezium.connector.mongodb.transforms.ExtractNewDocumentState"}
	for _, one := range strings.Fields(keys) {
		name, value, _ := strings.Cut(one, "=")
		config["transforms.u."+name] = value
	}
	chain, wrong := transform.Compile(config)
	if len(wrong) > 0 {
		t.Fatal(wrong)
	}
	return chain
}

// change holds the fields of a MongoDB change event. A nil change is a tombstone.
type change map[string]any

func (c change) record(schema bool) *sdk.Record {
	r := &sdk.Record{Topic: "t", Key: sdk.Data{Value: map[string]any{"id": "1"}}}
	if schema {
		r.Key.Schema, r.Key.Value = sdk.Infer(r.Key.Value)
	}
	if c == nil {
		return r
	}
	event := map[string]any{"op": "c", "before": nil, "after": nil, "source": map[string]any{"collection": "orders", "ord": int64(5)}}
	for _, name := range sdk.SortedKeys(c) {
		event[name] = c[name]
	}
	if r.Value.Value = event; schema {
		r.Value.Schema, r.Value.Value = sdk.Infer(event)
		r.Value.Schema.Name = "db.shop.orders.Envelope"
	}
	return r
}

// TestExtractNewDocumentState checks events with and without a schema.
func TestExtractNewDocumentState(t *testing.T) {
	const mode, key = "delete.tombstone.handling.mode=", `{"id":1} `
	insert := func(document string) []change { return []change{{"after": document}} }
	deletion := []change{{"op": "d"}, nil}
	update := []change{{"op": "u", "updateDescription": map[string]any{"updatedFields": `{"a.b": 2}`, "removedFields": []any{"c"}}}}
	for _, c := range []struct {
		keys   string
		events []change
		want   string
	}{
		{"", insert(`{"_id": 1,"z": {"y": [1,null]},"a": [{"p": 1},{"q": []},{"q": [true]}]}`), key + `{"_id":1,"z":{"y":[1,null]},"a":[{"p":1,"q":null},{"p":null,"q":[]},{"p":null,"q":[true]}]}`},
		{"", insert(`{"a": [1,"x"]}`), "transform u: the elements of the array NAME.a have different types: set array.encoding=document"},
		{"", insert(`{"a": [{"b": 1},{"b": "x"}]}`), "transform u: the elements of the array NAME.a have different types: set array.encoding=document"},
		{"array.encoding=document", insert(`{"a": [1,"x",[2]],"b": []}`), key + `{"a":{"_0":1,"_1":"x","_2":{"_0":2}},"b":{}}`},
		{"flatten.struct=true", insert(`{"a": {"b": {"c": 1}},"d": [2]}`), key + `{"a_b_c":1,"d":[2]}`},
		{"flatten.struct=true flatten.struct.delimiter=- array.encoding=document", insert(`{"a": [{"b": 1}]}`), key + `{"a-_0-b":1}`},
		{"flatten.struct=true", insert(`{"a": {"b": 1},"a_b": 2}`), `transform u: two fields have the name "a_b": change flatten.struct.delimiter or add.fields.prefix`},
		{"add.fields=op,source.ord:n,none add.headers=collection,none add.headers.prefix=h", insert(`{"a": 1}`), key + `{"a":1,"__op":"c","__n":5,"__none":null} hcollection="orders"`},
		{"", update, key + `{"a.b":2,"c":null,"_id":1}`},
		{"flatten.struct=true", update, key + `{"a_b":2,"c":null,"_id":1}`},
		{"add.headers=op", deletion, key + `null __op="d"`},
		{"", []change{nil}, key + "null"},
		{mode + "drop", deletion, ""},
		{mode + "delete-to-tombstone", deletion, key + "null"},
		{"drop.tombstones=false", deletion, key + "null"},
		{mode + "rewrite", insert(`{"a": 1}`), key + `{"a":1,"__deleted":false}`},
		{"delete.handling.mode=rewrite", deletion, key + `{"__deleted":true}`},
		{mode + "rewrite", []change{{"op": "d", "before": `{"_id": 1,"a": 2}`}}, key + `{"_id":1,"a":2,"__deleted":true}`},
		{mode + "rewrite-with-tombstone delete.tombstone.handling.mode.rewrite-with-id=true", deletion, key + `{"__deleted":true,"_id":1} | ` + key + "null"},
		{"", insert(`{"a"`), "transform u: field after: invalid JSON at byte 4: expected a colon"},
		{"", []change{{"after": map[string]any{"id": int64(1)}}}, "transform u: field after is not JSON text: use ExtractNewRecordState for the events of tables"},
	} {
		for name, schema := range map[string]bool{"db.shop.orders": true, "t": false} {
			chain := documentChain(t, c.keys)
			var results []string
			for _, event := range c.events {
				r := event.record(schema)
				if keep, err := chain.Apply(r); err != nil {
					results = append(results, err.Error())
				} else if keep {
					results = append(results, strings.TrimPrefix(text(t, r), "t "))
				}
			}
			if got, want := strings.Join(results, " | "), strings.ReplaceAll(c.want, "NAME", name); got != want {
				t.Errorf("%s %v:\ngot  %s\nwant %s", c.keys, c.events, got, want)
			}
		}
	}
}

// TestDocumentTypes checks the schema and the value of each BSON type, and that documents of the same
// shape share a schema.
func TestDocumentTypes(t *testing.T) {
	chain := documentChain(t, "")
	for _, c := range []struct {
		json, want string
		kind       sdk.Type
		name       string
	}{
		{`1`, `1`, sdk.Int32, ""},
		{`{"$numberLong": "1"}`, `1`, sdk.Int64, ""},
		{`1.0`, `1.0`, sdk.Float64, ""},
		{`null`, `null`, sdk.String, ""},
		{`{"$oid": "5f1e2d3c4b5a697887960514"}`, `"5f1e2d3c4b5a697887960514"`, sdk.String, ""},
		{`{"$numberDecimal": "1.50"}`, `"1.50"`, sdk.String, ""},
		{`{"$date": 1500}`, `"1970-01-01T00:00:01.5Z"`, sdk.Int64, sdk.TimestampName},
		{`{"$timestamp": {"t": 2,"i": 7}}`, `"1970-01-01T00:00:02Z"`, sdk.Int64, sdk.TimestampName},
		{`{"$binary": "AQI=","$type": "00"}`, `"AQI="`, sdk.Bytes, ""},
		{`{"$regex": "^a","$options": "i"}`, `{"regex":"^a","options":"i"}`, sdk.Object, "io.debezium.mongodb.regex"},
		{`{"$code": "f","$scope": {"x": 1}}`, `{"code":"f","scope":{"x":1}}`, sdk.Object, "db.shop.orders.v"},
		{`{"$minKey": 1}`, `"{\"$minKey\": 1}"`, sdk.String, ""},
	} {
		var records [2]*sdk.Record
		for i := range records {
			records[i] = change{"after": `{"v": ` + c.json + `}`}.record(true)
			if _, err := chain.Apply(records[i]); err != nil {
				t.Fatalf("%s: %v", c.json, err)
			}
		}
		r := records[1]
		if got, s := text(t, r), r.Value.Schema.Fields[0].Schema; got != `t {"id":1} {"v":`+c.want+`}` || s.Type != c.kind || s.Name != c.name || !s.Optional {
			t.Errorf("%s: got %s with the schema %+v", c.json, got, s)
		}
		if r.Value.Schema.Name != "db.shop.orders" || r.Value.Schema != records[0].Value.Schema || r.Key.Schema != records[0].Key.Schema {
			t.Errorf("%s: the schema %s is not shared, or has the wrong name", c.json, r.Value.Schema.Name)
		}
	}
	heartbeat := &sdk.Record{Topic: "h", Value: sdk.Data{Value: map[string]any{"ts_ms": int64(1)}}}
	if keep, err := chain.Apply(heartbeat); !keep || err != nil || text(t, heartbeat) != `h null {"ts_ms":1}` {
		t.Errorf("the heartbeat became %s, %v, %v", text(t, heartbeat), keep, err)
	}
}
