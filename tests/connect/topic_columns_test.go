package connect

import (
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/testkit/icebergpy"
	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/peer"
	"github.com/moldau/moldau/internal/testkit/wait"
)

// produceAvro registers a record with fields, given as NAME:TYPE, and writes a value with it.
func (s *tableSite) produceAvro(topic, fields, value string, flags ...string) {
	s.t.Helper()
	var definitions []string
	for field := range strings.FieldsSeq(fields) {
		name, kind, _ := strings.Cut(field, ":")
		if !strings.ContainsAny(kind, "[{") {
			kind = `"` + kind + `"`
		}
		definitions = append(definitions, fmt.Sprintf(`{"name":%q,"type":%s}`, name, kind))
	}
	s.run("moldau schema delete " + topic + "-value || true") // makes an earlier schema the latest one again
	s.register(topic+"-value", strings.Join(definitions, ","))
	s.run(fmt.Sprintf(`echo '%s' | moldau produce %s --schema %s`, value, topic, strings.Join(flags, " ")))
}

func (s *tableSite) renameColumns() {
	s.create("names", "")
	s.produceAvro("names", "id:int ID:int _kafka:int _KEY:int", `{"id":1,"ID":2,"_kafka":3,"_KEY":4}`)
	s.produceAvro("names", "ID_2:int ID:int", `{"ID_2":5,"ID":6}`)
	s.produce("names", "k="+strings.ReplaceAll(envelope(1), `"id"`, `"_kafka.offset"`))
	s.produceAvro("names", "_kafka:int _kafka_2:int", `{"_kafka":7,"_kafka_2":8}`)
	s.awaitRows("names", 4)
	s.expectColumns("names", "id ID_2 _kafka_2 _KEY_2 _key _kafka ID_2_2 _kafka_offset _kafka_2_2")
}

func (s *tableSite) changeTypes() {
	const decimal = `{"type":"bytes","logicalType":"decimal","precision":12,"scale":%d}`
	s.create("types", "")
	s.produceAvro("types", "n:int b:bytes s:string c:int d:"+fmt.Sprintf(decimal, 2),
		`{"n":1,"b":"abcd","s":"abcd","c":7,"d":"1.25"}`)
	s.awaitRows("types", 1)
	s.produceAvro("types", "b:string s:bytes", `{"b":"efgh","s":"efgh"}`)
	s.produceAvro("types", "n:double c:string d:"+fmt.Sprintf(decimal, 4), `{"n":1.5,"c":"x","d":"1.2345"}`)
	s.produceAvro("types", "n:double c:string d:"+fmt.Sprintf(decimal, 4), `{"n":1,"c":"007","d":1}`)
	s.awaitRows("types", 2, `errors.types +types +- +2 `)
}

// reloadTypes follows the remedy for the record that changeTypes has made invalid.
func (s *tableSite) reloadTypes() {
	s.run("moldau table drop types")
	s.awaitRows("types", 4)
	const want = "[{n double} {b binary} {s binary} {c string} {d decimal(38, 4)}]"
	if columns, _ := s.fields("topics", "types"); fmt.Sprint(columns[:5]) != want {
		s.t.Errorf("the columns are %v", columns)
	}
}

func (s *tableSite) keepRecursiveValues() {
	s.create("tree", "")
	s.produceAvro("tree", `v:int next:["null","R"]`, `{"v":1,"next":{"R":{"v":2,"next":null}}}`)
	s.awaitRows("tree", 1)
	s.expectColumns("tree", "value _key _kafka")
}

// reloadConflicts has fields without a common type, and a producer that still uses the first schema.
func (s *tableSite) reloadConflicts() {
	const empty = `{"type":"record","name":"E","fields":[%s]}`
	const stamp = `{"type":"long","logicalType":"timestamp-millis"}`
	first := func(key string) {
		s.produceAvro("mixed", "u:int t:long e:"+fmt.Sprintf(empty, ""), key+`|{"u":1,"t":1,"e":{}}`, "-k '|'")
	}
	s.create("mixed", "-c cleanup.policy=compact")
	first("a")
	s.awaitRows("mixed", 1)
	s.produceAvro("mixed", `u:["int","string"] t:`+stamp+" e:"+fmt.Sprintf(empty, idField),
		`b|{"u":{"string":"x"},"t":"2020-01-01T00:00:00Z","e":{"id":1}}`, "-k '|'")
	for i := range 2 {
		first(fmt.Sprint("c", i))
	}
	s.await("moldau table list", "topics.mixed: .*with a type for both")
	s.run("moldau table drop mixed")
	s.awaitRows("mixed", 4)
	columns, _ := s.fields("topics", "mixed")
	if !strings.HasPrefix(fmt.Sprint(columns), "[{u string} {t string} {e map[") {
		s.t.Errorf("the columns are %v", columns)
	}
	s.produceAvro("mixed", `next:["null","R"]`, `d|{"next":null}`, "-k '|'")
	s.await("moldau table list", "topics.mixed: .*its schema is recursive")
}

// compareKeysByBytes has a key whose name resembles that of a captured table's key.
func (s *tableSite) compareKeysByBytes() {
	record := func(name string, id int) string {
		return strings.Replace(envelope(id), `"struct"`, `"struct","name":"com.acme.`+name+`"`, 1)
	}
	for _, name := range []string{"Order", "Value"} {
		s.create(name, "-c cleanup.policy=compact")
		s.produce(name, record("Key", 1)+"="+record(name, 100), record("Key", 2)+"="+record(name, 100))
		s.awaitRows(name, 2)
		s.produce(name, record("Key", 1))
		s.awaitRows(name, 1)
	}
}

func (s *tableSite) rejectPartitioning() {
	s.create("typo", "-c moldau.table.partition.by=nosuch")
	s.produce("typo", "a="+envelope(1))
	s.await("moldau table list", "column nosuch: change the topic's moldau.table.partition.by")
	s.run("moldau topic alter typo -c moldau.table.partition.by=NONE")
	s.awaitRows("typo", 1)
}

// loseToCompaction pauses an append table until compaction has removed a record. Neither the records that were removed
// before the table began nor transactions count as a loss.
func (s *tableSite) loseToCompaction() {
	s.run("moldau topic create history -c cleanup.policy=compact -c segment.ms=100 -c min.cleanable.dirty.ratio=0")
	compact := func(key string) {
		s.produce("history", key+"=replaced", key+"=kept")
		wait.For(s.t, waitTimeout, func() error {
			s.produce("history", fmt.Sprint(key, s.run("date +%s%N"), "=unique"))
			values := s.run("moldau consume history -e")
			return wait.Expect(strings.Contains(values, "kept") && !strings.Contains(values, "replaced"), "%s", values)
		})
	}
	rows := func() int { return len(strings.Fields(s.run("moldau consume history -e"))) }
	compact("a")
	s.run("moldau topic alter history -c moldau.table.enable=true -c moldau.table.commit.ms=100 " +
		"-c moldau.table.mode=append")
	s.awaitRows("history", rows())
	s.pause("history")
	compact("b")
	s.run("moldau topic alter history -c cleanup.policy=delete")
	s.transact("history", kgo.TryAbort, "c=aborted", "d=aborted")
	s.transact("history", kgo.TryCommit, "e=committed")
	s.produce("history", "f=last")
	s.run("moldau connector resume moldau-table-history")
	s.awaitRows("history", rows(), "topics.history: 1 offsets are missing", "deleted or compacted")
}

// TestChangedColumnsInDuckDB reads the values of the columns that have changed their names or types.
func TestChangedColumnsInDuckDB(t *testing.T) {
	peer.Heavy(t)
	python, s := icebergpy.Find(t), newTableSite(t, node.Options{})
	expect := func(query, want string) {
		t.Helper()
		if got := s.duckDB(python, query+" ORDER BY _kafka.offset"); !strings.Contains(got, want) {
			t.Errorf("%s returns %s, want %s", query, got, want)
		}
	}
	s.renameColumns()
	expect("SELECT id, ID_2, ID_2_2, _kafka_2 FROM m.topics.names", "[(1, 2, None, 3), (None, 6, 5, None), ")
	s.changeTypes()
	expect("SELECT b, s FROM m.topics.types", "[(b'abcd', 'abcd'), (b'efgh', 'efgh')]")
	expect("SELECT error FROM m.errors.types", "which loads the topic again with a type for both")
	s.reloadTypes()
	expect("SELECT n, c, d::text FROM m.topics.types",
		"[(1.0, '7', '1.2500'), (None, None, None), (1.5, 'x', '1.2345'), (1.0, '007', '1.0000')]")
	s.create("proto", "")
	s.run(`cat >s.proto <<END
syntax = "proto3";
import "google/protobuf/empty.proto";
import "google/protobuf/timestamp.proto";
message R { google.protobuf.Timestamp ts = 1; oneof k { google.protobuf.Empty on = 2; google.protobuf.Empty off = 3; } }
END
		moldau schema register proto-value s.proto
		echo '{"ts":"2020-01-01T00:00:00.123456789Z","off":{}}' | moldau produce proto --schema`)
	s.awaitRows("proto", 1)
	expect(`SELECT epoch_us(ts), * EXCLUDE (ts, _key, _kafka) FROM m.topics.proto`, "(1577836800123456, None, True)")
	s.keepRecursiveValues()
	expect("SELECT value FROM m.topics.tree", `{"v":1,"next":{"R":{"v":2,"next":null}}}`)
}
