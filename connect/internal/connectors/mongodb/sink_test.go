package mongodb_test

import (
	"fmt"
	"maps"
	"math/big"
	"math/rand/v2"
	"regexp"
	"strings"
	"time"

	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/connect/sdk/sdktest"
)

// keyed returns records from lines of the form KEY|VALUE. An empty part is null.
func keyed(lines ...string) []sdk.Record {
	records := sdktest.Records("t.1", make([]sdk.Data, len(lines))...)
	for i, line := range lines {
		key, value, _ := strings.Cut(line, "|")
		if key != "" {
			records[i].Key.Value = key
		}
		if value != "" {
			records[i].Value.Value = value
		}
	}
	return records
}

var generatedID = regexp.MustCompile(`"_id": \{"\$oid": "\w+"\}, |"\$date": "202[4-9][^"]*"|"\$date": "20[3-9][^"]*"`)

// writeModels delivers each list of records twice, as after a crash.
func writeModels(d *database) {
	const business = "document.id.strategy=PartialValueStrategy;document.id.strategy.partial.value.projection.type=AllowList;document.id.strategy.partial.value.projection.list=k.a;"
	typed := sdktest.Records("t.1", sdk.Data{Value: map[string]any{
		"_id": int16(1), "at": time.UnixMilli(1000), "b": []byte{1}, "d": sdk.Decimal{Unscaled: big.NewInt(-150), Scale: 2}, "l": []any{nil, float32(0.5)},
	}}, sdk.Data{Value: map[string]any{"d": sdk.Decimal{Unscaled: new(big.Int).Lsh(big.NewInt(1), 200)}}}, sdk.Data{Value: map[string]any{"a\x00": true}})
	for i, c := range []struct {
		config   string
		records  []sdk.Record
		want     string
		rejected int
	}{
		{"", keyed(`plain key|{a: 1}`, `|{a: 1}`), `{"a": 1} {"a": 1}`, 0},
		{"", typed, `{"_id": 1, "at": {"$date": "1970-01-01T00:00:01Z"}, "b": {"$binary": {"base64": "AQ==", "subType": "00"}}, "d": {"$numberDecimal": "-1.50"}, "l": [null, 0.5]}`, 2},
		{"", keyed(`|{_id: 1, a: 1}`, `|{_id: {$ne: null}, a: 2}`, `|{_id: 1, $set: {a: 3}}`, `|{_id: [1]}`, `|text`, `{_id: 1}|`, "|\ufeff{_id: 2}\r\n"), `{"_id": 1, "a": 1} {"_id": 2}`, 5},
		{"document.id.strategy=com.mongodb.kafka.connect.sink.processor.id.strategy.ProvidedInKeyStrategy;delete.on.null.values=true",
			keyed(`{_id: 1}|{a: 1}`, `{_id: 2}|{a: 2}`, `{_id: 1}|`, `{_id: {$gt: 0}}|`, `{id: 3}|{a: 3}`), `{"_id": 2, "a": 2}`, 2},
		{"document.id.strategy=FullKeyStrategy;writemodel.strategy=UpdateOneDefaultStrategy", keyed(`{k: 1}|{a: 1}`, `{k: 1}|{b: 2}`, `{}|{c: 1}`), `{"_id": {"k": 1}, "a": 1, "b": 2}`, 1},
		{"writemodel.strategy=InsertOneDefaultStrategy", keyed(`|{a: 1, _id: 1}`, `|{_id: 1, a: 2}`, `|{_id: 2}`), `{"_id": 1, "a": 1} {"_id": 2}`, 1},
		{"writemodel.strategy=UpdateOneTimestampsStrategy", keyed(`|{_id: 1}`), `{"_id": 1, "_insertedTS": {}, "_modifiedTS": {}}`, 0},
		{business + "writemodel.strategy=ReplaceOneBusinessKeyStrategy", keyed(`|{k: {a: 1, b: 1}}`, `|{k: {a: 1, b: 2}}`, `|{other: 1}`, `|{k: {b: 3}}`), `{"k": {"a": 1, "b": 2}}`, 2},
		{"document.id.strategy=KafkaMetaDataStrategy;post.processor.chain=BlockListValueProjector,RenameByMapping,NullFieldValueRemover;value.projection.type=BlockList;value.projection.list=**.secret,tmp*;" +
			`field.renamer.mapping=[{"oldName": "value.a.b", "newName": "c"}]`, keyed(`|{secret: 1, tmp1: 1, a: [{b: 1, secret: 2}], n: null}`), `{"_id": "t.1#0#0", "a": [{"c": 1}]}`, 0},
		{"topic.override.t.1.document.id.strategy=UuidProvidedInKeyStrategy", keyed(`{_id: "00000000-0000-0000-0000-000000000001"}|{}`, `{_id: 5}|{}`),
			`{"_id": {"$binary": {"base64": "AAAAAAAAAAAAAAAAAAAAAQ==", "subType": "04"}}}`, 1},
		{"namespace.mapper=FieldPathNamespaceMapper;namespace.mapper.value.collection.field=to", keyed(`|{_id: 1, to: "elsewhere"}`, `|{_id: 2}`, `|{to: "system.users"}`), `{"_id": 2}`, 1},
		{"change.data.capture.handler=debezium.rdbms.postgres.PostgresHandler", keyed(
			`{id: 1}|{op: "r", after: {id: 1, a: "long", b: 1}}`, `{id: 1}|{op: "u", after: {id: 1, a: "__debezium_unavailable_value", b: 2}}`,
			`{id: 2}|{op: "c", after: {id: 2}}`, `{id: 2}|{op: "d"}`, `{id: 2}|`, `|{op: "c", after: {a: 1}}`), `{"_id": {"id": 1}, "a": "long", "b": 2}`, 1},
	} {
		collection := fmt.Sprint("c", i)
		b := d.sink(append(strings.FieldsFunc(c.config, func(r rune) bool { return r == ';' }), "collection="+collection)...)
		for range 2 {
			if err := b.TryPut(c.records); err != nil {
				d.Errorf("case %d: %v", i, err)
			}
		}
		var stored []string
		for _, doc := range d.all(collection) {
			stored = append(stored, generatedID.ReplaceAllString(relaxed(doc), ""))
		}
		if got := strings.Join(stored, " "); got != c.want || len(b.Rejected) != 2*c.rejected {
			d.Errorf("case %d:\n got %s\nwant %s\nrejected %v, want %d twice", i, got, c.want, b.Rejected, c.rejected)
		}
	}
	d.sink("collection=changing").KillSink(sdktest.Records("t", sdktest.Changing(600)...), 20, 1)
	if n := len(d.all("changing")); n != 600 {
		d.Errorf("%d documents with generated IDs, want 600", n)
	}
}

// hostileDestination checks the commit rule under faults of the server and with invalid records.
func hostileDestination(d *database) {
	for i, fault := range []string{
		"closeConnection: true", "errorCode: 10107", "errorCode: 13", "errorCode: 14031", "errorCode: 2", `writeConcernError: {code: 64, errmsg: "timeout"}`,
	} {
		collection := fmt.Sprint("c", i)
		d.run(`{create: %q, validator: {n: {$gte: 0}}}`, collection)
		d.run(`{createIndexes: %q, indexes: [{key: {n: 1}, name: "n", unique: true}]}`, collection)
		var lines []string
		for n := range 12 {
			lines = append(lines, fmt.Sprintf(`|{_id: %d, n: %d}`, n, n))
		}
		lines[6], lines[9], lines[10] = `|{_id: 6, n: -1}`, `|{_id: 9, n: 1}`, `|{`
		b := d.sink("collection=" + collection)
		sdktest.Trial{
			Connector: b.Connector, Config: b.Config, Records: keyed(lines...), Unwritable: []int64{6, 9, 10},
			Stored: func(r sdk.Record) bool {
				return d.run(`{count: %q, query: {_id: %d}}`, collection, r.Offset).Get("n").Int() == 1
			},
			Inject: func() { d.fail(`"alwaysOn"`, `failCommands: ["update"], `+fault) },
			Heal:   func() { d.fail(`"off"`, "") },
		}.Run(d.T)
	}
}

// retryableWrites checks that the driver repeats a write, and that the server applies the write concern.
func retryableWrites(d *database) {
	d.fail(`{times: 1}`, `failCommands: ["update"], closeConnection: true`)
	if err := d.sink("collection=c").TryPut(keyed(`|{_id: 1}`)); err != nil {
		d.Error(err)
	}
	d.fail(`{times: 1}`, `failCommands: ["update"], closeConnection: true`)
	d.expectError(d.sink("collection=c", "connection.uri="+d.uri+"&appName=connector&retryWrites=FALSE").TryPut(keyed(`|{_id: 1}`)), "connection")
	d.expectError(d.sink("collection=c", "connection.uri="+d.uri+"&w=2").TryPut(keyed(`|{_id: 2}`)), "write concern is not satisfied")
}

// mixedChanges checks that upserts and deletes of several collections share requests, unless a collation could tell.
func mixedChanges(d *database) {
	const strategy = "document.id.strategy=ProvidedInKeyStrategy"
	random, model := rand.New(rand.NewPCG(1, 2)), map[string]map[int]int{"a": {}, "b": {}}
	var lines, topics []string
	for n := range 2000 {
		topic, id := []string{"a", "b"}[random.IntN(2)], random.IntN(100)
		key := fmt.Sprintf([]string{`{_id: {k: %d}}|`, `{_id: {k: {$numberLong: "%d"}}}|`}[random.IntN(2)], id)
		topics = append(topics, topic)
		if random.IntN(5) == 0 {
			lines = append(lines, key)
			delete(model[topic], id)
		} else {
			lines, model[topic][id] = append(lines, fmt.Sprintf("%s{n: %d}", key, n)), n
		}
	}
	records := keyed(lines...)
	for i := range records {
		records[i].Topic = topics[i]
	}
	d.fail(`{skip: 4}`, `failCommands: ["update", "delete"], errorCode: 13`) // rejects the fifth request
	err := d.sink(strategy, "delete.on.null.values=true").TryPut(records)
	d.fail(`"off"`, "")
	if err != nil {
		d.Fatal(err)
	}
	for topic, want := range model {
		got := map[int]int{}
		for _, doc := range d.all(topic) {
			got[int(doc.Get("_id", "k").Int())] = int(doc.Get("n").Int())
		}
		if !maps.Equal(got, want) {
			d.Errorf("%s has %v, want %v", topic, got, want)
		}
	}

	d.run(`{create: "loose", collation: {locale: "en", strength: 2}}`)
	for collection, records := range map[string][]sdk.Record{"loose": keyed(`{_id: "a"}|{}`, `{_id: "A"}|`),
		"numbers": keyed(`{_id: 1.0}|{}`, `{_id: 1}|`)} {
		if err := d.sink(strategy, "delete.on.null.values=true",
			"collection="+collection).TryPut(records); err != nil || len(d.all(collection)) > 0 {
			d.Errorf("%s: a delete has passed the upsert of its document: %v", collection, err)
		}
	}
}
