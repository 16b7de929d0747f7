package mongodb_test

import (
	"flag"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"

	"github.com/moldau/moldau/connect/internal/bson"
	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/connect/sdk/sdktest"
)

var seeds = flag.Uint64("seeds", 1, "the number of seeds for each format of the round trip")

// generator draws documents and writes.
type generator struct {
	*rand.Rand
	*database
	collection string
	ids        []bson.Value
	changes    int // the writes that have produced an event
}

func (g *generator) pick(choices ...string) string { return choices[g.IntN(len(choices))] }

func (g *generator) bytes(n int) (b []byte) {
	for range n {
		b = append(b, byte(g.Uint32()))
	}
	return b
}

func (g *generator) text() string {
	return g.pick("", "a", `"\/`, "\x00\x1f\x7f", "žluť", "e\u0301\u2028", "😀", "$set", "NaN") + g.pick("", "b", "\n", "日本")
}

func (g *generator) value(depth int) bson.Value {
	var b bson.Builder
	switch kind := g.IntN(14); {
	case kind < 3 && depth < 3:
		return g.document(depth + 1).Value()
	case kind < 5 && depth < 3:
		for range g.IntN(5) {
			b.Push(g.value(depth + 1))
		}
		return b.Array()
	case kind == 5:
		return bson.Of(int32(g.Uint32()) >> g.IntN(32))
	case kind == 6:
		return bson.Of64([]bson.Type{bson.Int64, bson.Date, bson.Timestamp}[g.IntN(3)], int64(g.Uint64())>>g.IntN(60)|1)
	case kind == 7:
		if f := math.Float64frombits(g.Uint64()); !math.IsNaN(f) {
			return bson.Of(f)
		}
	case kind == 8:
		v, err := bson.ParseDecimal(fmt.Sprintf("%d%de%d", g.Int64()>>g.IntN(63)-9, g.Uint32(), g.IntN(12000)>>g.IntN(12)-40))
		if err == nil {
			return v
		}
	case kind == 9:
		return bson.OfBinary([]byte{0, 2, 0x80}[g.IntN(3)], g.bytes(g.IntN(20)))
	case kind == 10:
		return bson.Value{Type: bson.ObjectID, Data: g.bytes(12)}
	case kind == 11:
		return g.parse("{v: " + g.pick("null", "true", "NaN", "-Infinity", "-0.0", "1.0", `/a\/"/i`, `{$minKey: 1}`, `{$maxKey: 1}`, `{$code: "f"}`, `{$code: "f", $scope: {a: 1}}`,
			`{$symbol: "s"}`, `NumberDecimal("NaN")`, `NumberDecimal("-0.00")`, `NumberLong(1)`) + "}").Get("v")
	}
	return bson.Of(g.text())
}

func (g *generator) document(depth int) bson.Doc {
	var b bson.Builder
	names := []string{"a", "b", "c", "ž \"", "_"}
	for _, i := range g.Perm(len(names))[:g.IntN(len(names))] {
		b.Add(names[i], g.value(depth))
	}
	return b.Doc()
}

// newDocument returns a document with an unused _id of a random type.
func (g *generator) newDocument() bson.Doc {
	n := len(g.ids)
	id := []bson.Value{
		bson.Of(n), bson.Of(int64(n)), bson.Of(float64(n) + 0.5), bson.Of(fmt.Sprint(n, " ", g.text())), {Type: bson.ObjectID, Data: g.bytes(12)}, bson.OfBinary(4, g.bytes(16)),
		bson.Of64(bson.Date, int64(n-50)), bson.D("z", n, "a", g.text()).Value(),
	}[g.IntN(8)]
	g.ids = append(g.ids, id)
	return g.identified(id)
}

func (g *generator) identified(id bson.Value) bson.Doc {
	d := bson.D("_id", id)
	for name, v := range g.document(0).All() {
		d = d.With(string(name), v)
	}
	return d
}

func (g *generator) fill(n int) {
	var documents []bson.Doc
	for range n {
		documents = append(documents, g.newDocument())
	}
	g.do(bson.D("insert", g.collection, "documents", bson.A(documents...)))
}

// write runs some statements of one kind. A statement fails if its path does not fit the document.
func (g *generator) write(n int) {
	kind, name, list := g.IntN(5), "update", "updates"
	var statements []bson.Doc
	for range n {
		id, path := g.ids[g.IntN(len(g.ids))], g.pick("a", "b", "a.b", "a.1", "c.0.a")
		change := []bson.Value{
			g.identified(id).Value(), bson.D("$set", bson.D(path, g.value(1))).Value(), bson.D("$unset", bson.D(path, 1)).Value(), bson.D("$push", bson.D(path, g.value(2))).Value(),
			bson.A(g.parse(`{$set: {a: {$cond: [{$isArray: "$a"}, {$slice: ["$a", 2]}, ["` + strings.Repeat("x", 200) + `", 1, 2, 3]]}}}`)),
		}[g.IntN(5)]
		statement := bson.D("q", bson.D("_id", id), "u", change)
		if kind == 0 {
			name, list, statement = "insert", "documents", g.newDocument()
		} else if kind == 1 {
			name, list, statement = "delete", "deletes", bson.D("q", bson.D("_id", id), "limit", 1)
		}
		statements = append(statements, statement)
	}
	response, err := g.conn.Run(g.Context(), g.name, bson.D(name, g.collection, "ordered", false, "writeConcern", bson.D("w", 1), list, bson.A(statements...)))
	if err != nil {
		g.Fatal(err)
	}
	if g.changes += int(response.Get("nModified").Int()); name != "update" {
		g.changes += int(response.Get("n").Int())
	}
}

// roundTrips copies generated collections while they change. The source and the sink are each killed 100
// times, and the copy must equal the original.
func roundTrips(d *database) {
	const extended = "output.json.formatter=com.mongodb.kafka.connect.source.json.formatter.ExtendedJson"
	for seed := uint64(1); seed <= *seeds; seed++ {
		for i, format := range []string{"debezium", "lookup", "deltas"} {
			g := &generator{Rand: rand.New(rand.NewPCG(seed, uint64(i))), database: d, collection: fmt.Sprint(format, seed)}
			g.fill(400)
			handler, common := "mongodb.ChangeStreamHandler", []string{"collection=" + g.collection, "startup.mode=copy_existing", "poll.max.batch.size=40"}
			var source *sdktest.Bench
			switch format {
			case "debezium":
				source, handler = d.debezium("collection.include.list=kills."+g.collection, "max.batch.size=40"), "debezium.mongodb.ChangeStreamHandler"
			case "lookup":
				source = d.native(append(common, "change.stream.full.document=updateLookup", "output.format.value=bson")...)
			default:
				source = d.native(append(common, extended)...)
			}
			records := g.killSource(source, seed)
			for n := range records {
				records[n].Offset, records[n].From = int64(n), sdk.TopicPartition{Topic: records[n].Topic}
			}
			sink := d.sink("database=copies", "collection="+g.collection, "change.data.capture.handler="+handler, "connection.uri="+d.uri+"&w=1")
			sink.Strict = true
			sink.KillSink(records, 100, seed)
			d.compare(g.collection, d.in("copies").all(g.collection), format == "deltas")
		}
	}
}

// killSource writes between the polls. It checks that each change and each copied document arrives once.
func (g *generator) killSource(source *sdktest.Bench, seed uint64) []sdk.Record {
	rounds, seen, events, copied := 100, 0, 0, map[string]bool{}
	source.Keep = 15
	return source.KillSource(100, seed, func(all []sdk.Record) bool {
		for ; seen < len(all); seen++ {
			r := all[seen]
			envelope, _ := r.Value.Value.(*sdk.Struct)
			if envelope != nil && envelope.Get("op") == "r" || envelope == nil && strings.Contains(fmt.Sprintf("%s", r.Value.Value), "copyingData") {
				key := fmt.Sprint(sdk.Plain(r.Key.Value))
				if copied[key] {
					g.Errorf("%s: the document %s was copied twice", g.collection, key)
				}
				copied[key] = true
			} else if envelope == nil && r.Value.Value != nil || envelope != nil && envelope.Get("op") != "d" || r.Value.Value == nil {
				events++ // a delete event may repeat until its tombstone has been delivered
			}
		}
		if rounds--; rounds >= 0 {
			g.write(10)
		}
		if events > g.changes {
			g.Fatalf("%s: %d events for %d changes", g.collection, events, g.changes)
		}
		return rounds < 0 && events == g.changes
	})
}

// compare checks that a copy equals a collection byte for byte, or except for the order of fields.
func (d *database) compare(collection string, copies []bson.Doc, anyOrder bool) {
	d.Helper()
	originals := d.all(collection)
	if len(copies) != len(originals) {
		d.Fatalf("%s: the copy has %d documents, want %d", collection, len(copies), len(originals))
	}
	for i, want := range originals {
		if got := copies[i].Value(); !got.Equal(want.Value()) && (!anyOrder || sorted(got) != sorted(want.Value())) {
			d.Fatalf("%s:\n got %s\nwant %s", collection, sorted(got), sorted(want.Value()))
		}
	}
}

func sorted(v bson.Value) string {
	if v.Type != bson.Document && v.Type != bson.Array {
		return bson.JSON{Mode: bson.Canonical}.Text(v)
	}
	var fields []string
	for name, inner := range bson.Doc(v.Data).All() {
		fields = append(fields, string(name)+":"+sorted(inner))
	}
	slices.Sort(fields)
	return fmt.Sprint(v.Type, fields)
}
