package source

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/moldau/moldau/connect/internal/bson"
	"github.com/moldau/moldau/connect/internal/connectors/internal/debezium"
	"github.com/moldau/moldau/connect/internal/connectors/mongodb/client"
	"github.com/moldau/moldau/connect/sdk"
)

// cacheMax is the number of collections after which a format clears its cache.
const cacheMax = 10_000

// envelopes is Debezium's format.
type envelopes struct {
	*sdk.Task
	filter     nameFilter
	fields     fieldRules
	snapshots  debezium.Patterns
	queries    map[string]bson.Doc // filters for the initial snapshot
	skipped    []string
	tombstones bool
	sizeMax    int // of a document in an event, or 0
	prefix     any

	source, update, truncated *sdk.Schema
	collections               map[string]*collection // nil for a collection that is not captured
	changedAt                 debezium.Timestamp
	warnings                  debezium.Warnings
	buffer                    []byte
	now, wallTime, second     repeated
}

// repeated converts numbers to interface values. It allocates only if the number differs from the last.
type repeated struct{ last any }

func (r *repeated) of(n int64) any {
	if last, ok := r.last.(int64); !ok || last != n {
		r.last = n
	}
	return r.last
}

// collection holds the constants of one collection's records.
type collection struct {
	topic          string
	database, name any
	key, value     *sdk.Schema
	fields         fieldRules
}

func newEnvelopes(t *sdk.Task) (f *envelopes, err error) {
	c := t.Config
	f = &envelopes{
		Task: t, queries: map[string]bson.Doc{}, collections: map[string]*collection{}, prefix: c.Text("topic.prefix"),
		skipped: c.List("skipped.operations"), tombstones: c.Bool("tombstones.on.delete"),
	}
	if c.Lower("cursor.oversize.handling.mode") == "skip" {
		f.sizeMax = int(c.Number("cursor.oversize.skip.threshold"))
	}
	f.snapshots, _ = debezium.ParsePatterns(c.Text("snapshot.include.collection.list")) // validated already
	for _, namespace := range c.List(overridesKey) {
		key := overridesKey + "." + namespace
		if f.queries[namespace], err = bson.ParseDoc(c.Text(key)); err != nil {
			return nil, client.Blame(overridesKey, fmt.Errorf("%s must be a JSON query: %w", key, err))
		}
	}
	if f.filter, err = newNameFilter(c); err != nil {
		return nil, err
	}
	f.defineSchemas()
	f.fields, err = parseFieldRules(c)
	return f, err
}

func jsonSchema() *sdk.Schema {
	return debezium.Named(sdk.String, "io.debezium.data.Json").AsOptional()
}

func (f *envelopes) defineSchemas() {
	const prefix = "io.debezium.connector.mongodb.changestream."
	text, long := sdk.Required(sdk.String), sdk.Optional(sdk.Int64)
	f.source = debezium.SourceSchema("io.debezium.connector.mongo.Source",
		sdk.Field{Name: "collection", Schema: text}, sdk.Field{Name: "ord", Schema: sdk.Required(sdk.Int32)}, sdk.Field{Name: "lsid", Schema: sdk.Optional(sdk.String)},
		sdk.Field{Name: "txnNumber", Schema: long}, sdk.Field{Name: "wallTime", Schema: long})
	f.truncated = debezium.Named(sdk.Object, prefix+"truncatedarray")
	f.truncated.Fields = []sdk.Field{{Name: "field", Schema: text}, {Name: "size", Schema: sdk.Required(sdk.Int32)}}
	f.update = debezium.Named(sdk.Object, prefix+"updatedescription").AsOptional()
	f.update.Fields = []sdk.Field{
		{Name: "removedFields", Schema: &sdk.Schema{Type: sdk.Array, Optional: true, Elem: text}}, {Name: "updatedFields", Schema: jsonSchema()},
		{Name: "truncatedArrays", Schema: &sdk.Schema{Type: sdk.Array, Optional: true, Elem: f.truncated}},
	}
}

func (f *envelopes) collection(namespace string) *collection {
	c, known := f.collections[namespace]
	if known {
		return c
	}
	if database, name := client.SplitNamespace(namespace); f.captures(namespace) {
		topic := debezium.Topic(f.Config, database, name)
		c = &collection{topic: topic, database: database, name: name, fields: f.fields.of(database, name)}
		c.key = &sdk.Schema{Type: sdk.Object, Name: topic + ".Key", Fields: []sdk.Field{{Name: "id", Schema: sdk.Required(sdk.String)}}}
		c.value = &sdk.Schema{Type: sdk.Object, Name: topic + ".Envelope", Fields: []sdk.Field{
			{Name: "before", Schema: jsonSchema()}, {Name: "after", Schema: jsonSchema()}, {Name: "updateDescription", Schema: f.update}, {Name: "source", Schema: f.source},
			{Name: "op", Schema: sdk.Optional(sdk.String)}, {Name: "ts_ms", Schema: sdk.Optional(sdk.Int64)}, {Name: "transaction", Schema: debezium.TransactionSchema()},
		}}
	}
	if len(f.collections) >= cacheMax {
		clear(f.collections)
	}
	f.collections[namespace] = c
	return c
}

func (f *envelopes) captures(namespace string) bool { return f.filter.allows(namespace) }

func (f *envelopes) wantsCopy(namespace string) bool {
	return f.captures(namespace) && (f.snapshots == nil || f.snapshots.Match(namespace))
}

func (f *envelopes) limitsCopy(namespace string) bool { return f.queries[namespace] != nil }

func (f *envelopes) copyStages(namespace string, _ bson.Doc) []bson.Doc {
	return []bson.Doc{bson.D("$match", f.queries[namespace])}
}

func (f *envelopes) copiedID(result bson.Doc) bson.Value { return result.Get("_id") }

func (f *envelopes) heartbeatRecord(bson.Doc) sdk.Record {
	return debezium.Heartbeat(f.Config, f.Now())
}

func (f *envelopes) offset(token bson.Doc, copying bool) map[string]any {
	at := client.TokenTime(token)
	f.buffer = base64.StdEncoding.AppendEncode(f.buffer[:0], token)
	offset := map[string]any{"sec": f.second.of(at >> 32), "ord": int64(uint32(at)), "resume_token": string(f.buffer)}
	if copying {
		offset["initsync"] = true
	}
	return offset
}

func (f *envelopes) restore(stored map[string]any) (at position, err error) {
	at.copying = stored["initsync"] == true
	text, _ := stored["resume_token"].(string)
	switch seconds := debezium.Number(stored, "sec"); {
	case text != "":
		if at.token, err = decodeDoc(text); err != nil { // older Debezium versions store only the field _data
			at.token = bson.D("_data", text)
		}
		if err != nil && client.TokenTime(at.token) == 0 {
			return position{}, fmt.Errorf("resume_token: %w", err)
		}
	case seconds > 0:
		at.since = bson.Of64(bson.Timestamp, seconds<<32|max(0, debezium.Number(stored, "ord")))
	case !at.copying:
		return at, errors.New("the offset has neither resume_token nor sec")
	}
	return at, nil
}

// text returns the JSON of a value, or nil if the value is absent.
func (f *envelopes) text(j bson.JSON, v bson.Value) any {
	if v.Absent() {
		return nil
	}
	f.buffer = j.Append(f.buffer[:0], v)
	return string(f.buffer)
}

// record builds the record of an event or of a copied document.
func (f *envelopes) record(c *collection, op, marker any, id bson.Value, e *event) sdk.Record {
	compact := bson.JSON{Compact: true}
	now, at := f.Now().UnixMilli(), e.clusterTime.Int()
	when := time.Unix(at>>32, 0)
	if e.clusterTime.Absent() { // a copied document has the current time, and -1 as its ord
		when, at = time.UnixMilli(now), -1
	}
	changed := f.changedAt.Of(when)
	// One allocation holds all structs of the record.
	r := new(struct {
		key, value, source sdk.Struct
		keyValues          [1]any
		valueValues        [7]any
		sourceValues       [14]any
	})
	r.sourceValues = [...]any{debezium.Version, "mongodb", f.prefix, changed[0], marker, c.database, nil, changed[1], changed[2], c.name, int32(at), nil, nil, nil}
	if !e.session.Absent() && !e.transactionID.Absent() {
		r.sourceValues[11], r.sourceValues[12] = f.text(compact, e.session), e.transactionID.Int()
	}
	if !e.wallTime.Absent() {
		r.sourceValues[13] = f.wallTime.of(e.wallTime.Int())
	}
	if r.keyValues[0] = f.text(bson.JSON{Mode: bson.Relaxed, Compact: true}, id); id.Absent() {
		r.keyValues[0] = "null"
	}
	r.valueValues = [...]any{f.text(compact, c.fields.apply(e.before)), f.text(compact, c.fields.apply(e.after)), nil, &r.source, op, f.now.of(now), nil}
	if e.update != nil {
		r.valueValues[2] = f.describe(c, e.update)
	}
	r.key, r.value = sdk.Struct{Schema: c.key, Values: r.keyValues[:]}, sdk.Struct{Schema: c.value, Values: r.valueValues[:]}
	r.source = sdk.Struct{Schema: f.source, Values: r.sourceValues[:]}
	return sdk.Record{Topic: c.topic, Key: sdk.Data{Schema: c.key, Value: &r.key}, Value: sdk.Data{Schema: c.value, Value: &r.value}}
}

// describe converts the description of an update.
func (f *envelopes) describe(c *collection, update bson.Doc) *sdk.Struct {
	var removed, truncated []any
	for _, field := range update.Get("removedFields").List() {
		if name, _ := c.fields.applyToPath(field.Text(), bson.Value{}); name != "" {
			removed = append(removed, name)
		}
	}
	for _, array := range update.Get("truncatedArrays").Docs() {
		if name, _ := c.fields.applyToPath(array.Get("field").Text(), bson.Value{}); name != "" {
			truncated = append(truncated, &sdk.Struct{Schema: f.truncated, Values: []any{name, int32(array.Get("newSize").Int())}})
		}
	}
	var updated bson.Builder
	for name, v := range update.Get("updatedFields").Doc().All() {
		updated.Add(c.fields.applyToPath(string(name), v))
	}
	out := &sdk.Struct{Schema: f.update, Values: []any{nil, f.text(bson.JSON{Mode: bson.Relaxed}, updated.Doc().Value()), nil}}
	if removed != nil {
		out.Values[0] = removed
	}
	if truncated != nil {
		out.Values[2] = truncated
	}
	return out
}

func (f *envelopes) appendCopied(_ context.Context, out []sdk.Record, namespace string, d bson.Doc, marker string) ([]sdk.Record, error) {
	c := f.collection(namespace)
	if c == nil { // the configuration has changed during an incremental snapshot
		return out, nil
	}
	return append(out, f.record(c, "r", marker, d.Get("_id"), &event{after: d.Value()})), nil
}

// appendDrop appends the truncate for a dropped collection.
func (f *envelopes) appendDrop(out []sdk.Record, e *event) []sdk.Record {
	c := f.collection(e.namespace)
	if c == nil || e.namespace == "" || isTemporary(e.namespace) || slices.Contains(f.skipped, "t") {
		return out
	}
	e.truncates = true
	return append(out, debezium.Truncate(f.record(c, "t", "false", bson.Value{}, e), c.key))
}

func (f *envelopes) topicOf(namespace string) string {
	database, name := client.SplitNamespace(namespace)
	return debezium.Topic(f.Config, database, name)
}

func (f *envelopes) appendEvent(ctx context.Context, out []sdk.Record, e *event) ([]sdk.Record, error) {
	var op any
	switch e.operation {
	case "insert":
		op = "c"
	case "update", "replace":
		op = "u"
	case "delete":
		op = "d"
	case "drop":
		return f.appendDrop(out, e), nil
	}
	if e.operation == "" || op != nil && (e.namespace == "" || e.key == nil) {
		return out, f.Reject(ctx, sdk.Record{}, errors.New("an event is incomplete: cursor.pipeline must keep the fields operationType, ns and documentKey"))
	}
	c := f.collection(e.namespace)
	if op == nil || c == nil || slices.Contains(f.skipped, op.(string)) {
		return out, nil
	}
	if f.sizeMax > 0 && max(len(e.before.Data), len(e.after.Data)) > f.sizeMax {
		f.Skip(sdk.Record{Topic: c.topic}, "the document is larger than cursor.oversize.skip.threshold")
		return out, nil
	}
	if e.before.Type == bson.Null && op != "c" {
		f.warnings.Log(f.Logger, "an event of %s has no pre-image: enable changeStreamPreAndPostImages for the collection, or retain the images longer", e.namespace)
	}
	r := f.record(c, op, "false", e.key.Get("_id"), e)
	if out = append(out, r); op == "d" && f.tombstones {
		out = append(out, sdk.Record{Topic: r.Topic, Key: r.Key})
	}
	return out, nil
}
