package source

import (
	"fmt"
	"hash/crc32"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/moldau/moldau/connect/convert"
	"github.com/moldau/moldau/connect/internal/bson"
	"github.com/moldau/moldau/connect/internal/connectors/mongodb/client"
	"github.com/moldau/moldau/connect/sdk"
)

// inserts returns a batch of change events for the documents of testdata/peers/run.sh.
func inserts(count int) bson.Doc {
	const seconds = 1_800_000_000
	var batch bson.Builder
	for i := range count {
		id, at, now := 300_000+i, seconds<<32|int64(i+1), bson.Of64(bson.Date, seconds*1000+int64(i/100))
		token := fmt.Sprintf("82%016X2B042C0100296E5A1004%032X463C6F7065726174696F6E54797065003C696E736572740046646F63756D656E744B657900461E5F6964002D%06X000004", at, 1, 2*id)
		document := bson.D("_id", id, "at", now, "customer", fmt.Sprint("customer ", id%1000), "note", strings.Repeat("x", 60), "price", float64(id)/100, "tags", bson.A("a", "b"))
		batch.Push(bson.D("_id", bson.D("_data", token), "operationType", "insert", "clusterTime", bson.Of64(bson.Timestamp, at), "wallTime", now,
			"fullDocument", document, "ns", bson.D("db", "shop", "coll", "orders"), "documentKey", bson.D("_id", id)).Value())
	}
	return bson.D("nextBatch", batch.Array())
}

// BenchmarkStream measures the path from the bytes of a batch of 2,048 events to JSON records with schemas.
// It logs a checksum of the records and their offsets, which an optimization must not change.
func BenchmarkStream(b *testing.B) {
	const count = 2048
	config, _ := sdk.NewConfig(Debezium().Config, map[string]string{debeziumURI: "mongodb://127.0.0.1:1", "topic.prefix": "db"})
	env := &sdk.Task{Config: config, Now: func() time.Time { return time.Unix(1_800_000_001, 0) }}
	p, err := compileDebezium(env)
	if err != nil {
		b.Fatal(err)
	}
	t, response := &task{Task: env, plan: p}, inserts(count)
	var converters [2]convert.Appender
	for i := range converters {
		c, err := convert.New("json", nil, convert.Options{Key: i == 0})
		if err != nil {
			b.Fatal(err)
		}
		converters[i] = c.(convert.Appender)
	}
	var buffer []byte
	run := func(visit func(*sdk.Record)) {
		received := slices.Clone(response)
		if err := received.Validate(); err != nil {
			b.Fatal(err)
		}
		t.stream = &client.Cursor{Batch: received.Get("nextBatch").Docs()}
		records, err := t.convertBatch(b.Context())
		if err != nil || len(records) != count {
			b.Fatal(len(records), err)
		}
		for i := range records {
			for j, d := range [...]sdk.Data{records[i].Key, records[i].Value} {
				if buffer, err = converters[j].Append(buffer[:0], d); err != nil {
					b.Fatal(err)
				}
				visit(&records[i])
			}
		}
	}
	sum := crc32.NewIEEE()
	run(func(r *sdk.Record) { fmt.Fprintln(sum, r.Topic, string(buffer), r.SourceOffset) })
	b.Logf("checksum %08x", sum.Sum32())
	b.ReportAllocs()
	for b.Loop() {
		run(func(*sdk.Record) {})
	}
}
