package resolver

import (
	"fmt"
	"runtime"
	"strings"
	"testing"

	"github.com/moldau/moldau/clock/sysclock"
	"github.com/moldau/moldau/internal/protocol/schemaapi"
)

func liveBytes() int64 {
	var stats runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&stats)
	return int64(stats.HeapAlloc)
}

// The broker keeps the results of all lookups, as this test does.
func TestParsedSchemasStayWithinTheLimit(t *testing.T) {
	const limit, schemas, fields = 4 << 20, 100, 300
	for kind, c := range map[string]struct{ frame, field, separator, payload string }{
		"AVRO": {
			`{"type":"record","name":"R%d","fields":[%s]}`, `{"name":"f%d","type":["null","int"]}`, ",",
			strings.Repeat("\x00", fields),
		},
		"JSON":     {`{"title":"R%d","properties":{%s}}`, `"field%d":{"type":"integer"}`, ",", "{}"},
		"PROTOBUF": {`syntax = "proto3"; message R%d { %s }`, `int32 field%d = %[1]d;`, " ", "\x00"},
	} {
		l := &leader{generation: "a"}
		var list []string
		for i := range fields {
			list = append(list, fmt.Sprintf(c.field, i+1))
		}
		for id := 1; id <= schemas; id++ {
			record, text := version(id, id), fmt.Sprintf(c.frame, id, strings.Join(list, c.separator))
			record.Value = fmt.Appendf(nil, `{"id":%d,"schemaType":%q,"schema":%q}`, id, kind, text)
			l.log = append(l.log, record)
		}
		r := Topic(schemaapi.Broker{Clock: sysclock.New(), Read: l.read, ParsedBytes: limit})
		var results []*schemaapi.Schema
		for id := range int32(schemas) {
			q := schemaapi.Query{Topic: "t", Strategy: schemaapi.TopicName, ID: schemaapi.ID{Number: id + 1}}
			s, err := r.Resolve(t.Context(), q)
			if err != nil || rejects(s) {
				t.Fatalf("%s: %+v, %v", kind, s, err)
			}
			results = append(results, s)
		}
		before := liveBytes()
		for _, s := range append(results, results[0]) { // the first is parsed again
			if err := s.Payload([]byte(c.payload), new(1<<20)); err != nil {
				t.Fatalf("%s: %v", kind, err)
			}
		}
		grown := liveBytes() - before
		t.Logf("%s: the parsed schemas take %d KiB", kind, grown>>10)
		if grown > limit {
			t.Errorf("%s: they exceed the limit of %d KiB", kind, limit>>10)
		}
		runtime.KeepAlive(results)
		runtime.KeepAlive(r)
	}
}
