package connect_test

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/connect"
	"github.com/moldau/moldau/connect/internal/conntest"
	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/internal/protocol/streamsinfo"
	"github.com/moldau/moldau/internal/testkit/wait"
)

// table is a captured table. Its records are the input of tableSource.
type table struct {
	keyType sdk.Type
	rows    map[int64]int
	records []sdk.Record
}

func (b *table) change(op string, id int64) {
	keySchema := &sdk.Schema{Type: sdk.Object, Name: "t.Key"}
	keySchema.Fields = []sdk.Field{{Name: "id", Schema: sdk.Required(b.keyType)}}
	row := &sdk.Schema{Type: sdk.Object, Optional: true, Name: "t.Value"}
	row.Fields = []sdk.Field{keySchema.Fields[0], {Name: "v", Schema: sdk.Required(sdk.Int64)}}
	source := &sdk.Schema{Type: sdk.Object, Fields: []sdk.Field{{Name: "table", Schema: sdk.Required(sdk.String)}}}
	envelope := &sdk.Schema{Type: sdk.Object, Name: "t.Envelope", Fields: []sdk.Field{
		{Name: "before", Schema: row}, {Name: "after", Schema: row},
		{Name: "source", Schema: source}, {Name: "op", Schema: sdk.Required(sdk.String)},
	}}
	typed, _ := sdk.Cast(id, b.keyType)
	key := sdk.Data{Schema: keySchema, Value: &sdk.Struct{Schema: keySchema, Values: []any{typed}}}
	event := &sdk.Struct{Schema: envelope, Values: []any{nil, nil, &sdk.Struct{Schema: source, Values: []any{"t"}}, op}}
	r := sdk.Record{Topic: "t", Partition: -1, Key: key, Value: sdk.Data{Schema: envelope, Value: event}}
	switch op {
	case "t":
		r.Key, r.Truncate = sdk.Data{}, &sdk.Truncate{Key: key}
		clear(b.rows)
	case "d":
		b.records = append(b.records, r)
		r.Value = sdk.Data{}
		delete(b.rows, id)
	default:
		b.rows[id] = len(b.records)
		event.Set("after", &sdk.Struct{Schema: row, Values: []any{typed, int64(len(b.records))}})
	}
	b.records = append(b.records, r)
}

// newTable applies operations such as c1, d1 and t0.
func newTable(operations string) *table {
	b := &table{keyType: sdk.Int32, rows: map[int64]int{}}
	for op := range strings.FieldsSeq(operations) {
		b.change(op[:1], int64(op[1]-'0'))
	}
	return b
}

func (b *table) String() (text string) {
	for _, id := range slices.Sorted(maps.Keys(b.rows)) {
		text += fmt.Sprintf("%d=%d ", id, b.rows[id])
	}
	return text
}

// tableSource returns all records at once.
type tableSource struct {
	*sdk.Task
	records []sdk.Record
}

func (s *tableSource) Poll(ctx context.Context) (out []sdk.Record, _ error) {
	out, s.records = s.records, nil
	if out == nil {
		s.Sleep(ctx, time.Second)
	}
	return out, nil
}

func (*tableSource) Commit(context.Context, map[string]map[string]any) error { return nil }
func (*tableSource) Close() error                                            { return nil }

// killedSink fails after some of its writes, so that the next task repeats them.
type killedSink struct {
	sdk.SinkTask
	kills *atomic.Int32
}

func (s killedSink) Put(ctx context.Context, records []sdk.Record) error {
	err := s.SinkTask.Put(ctx, records)
	if records[0].Truncate != nil && s.kills.Add(1)%2 == 1 {
		return errors.New("killed")
	}
	return err
}

// copyRig captures a table into the topic t, from which sinks copy it to SQLite.
type copyRig struct {
	*testWorker
	cluster *kfake.Cluster
	client  *kgo.Client
	admin   *kadm.Client
	db      *sql.DB
	file    string
}

func newCopyRig(t *testing.T, from *table, more ...*sdk.Connector) *copyRig {
	t.Parallel()
	cluster, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.GroupMinSessionTimeout(100*time.Millisecond))
	conntest.Check(t, err)
	t.Cleanup(cluster.Close)
	r := &copyRig{cluster: cluster, file: filepath.Join(t.TempDir(), "db")}
	r.client, err = kgo.NewClient(kgo.SeedBrokers(cluster.ListenAddrs()...), kgo.DefaultProduceTopic("t"),
		kgo.MetadataMinAge(10*time.Millisecond))
	conntest.Check(t, err)
	t.Cleanup(r.client.Close)
	r.db, err = sql.Open("sqlite", r.file+"?_pragma=busy_timeout(10000)")
	conntest.Check(t, err)
	t.Cleanup(func() { _ = r.db.Close() })
	r.exec(t, "CREATE TABLE t (id INTEGER PRIMARY KEY, v INTEGER)")
	plain, err := connect.Connectors().Find("sql-sink")
	conntest.Check(t, err)
	killed, kills := *plain, new(atomic.Int32)
	killed.Name, killed.Classes = "killed-sink", nil
	killed.OpenSink = func(ctx context.Context, task *sdk.Task) (sdk.SinkTask, error) {
		to, err := plain.OpenSink(ctx, task)
		return killedSink{to, kills}, err
	}
	source := &sdk.Connector{Name: "table", Kind: sdk.Source}
	source.OpenSource = func(_ context.Context, task *sdk.Task) (sdk.SourceTask, error) {
		return &tableSource{task, slices.Clone(from.records)}, nil
	}
	r.testWorker = startService(t, connect.ServiceWith(append(more, source, &killed)...), cluster.ListenAddrs()[0])
	r.admin = kadm.NewClient(r.client)
	return r
}

func (r *copyRig) exec(t *testing.T, statement string) {
	_, err := r.db.Exec(statement)
	conntest.Check(t, err)
}

// capture starts the source, and waits until the topic has a number of records.
func (r *copyRig) capture(records int, properties string) {
	config := conntest.Config{"connector.class": "table", "topic.creation.default.partitions": "3"}
	r.must("PUT", "/connectors/source/config", config.With(properties))
	eventually(r.t, "true", func() string { return fmt.Sprint(r.total(r.admin.ListEndOffsets) >= int64(records)) })
}

func (r *copyRig) total(list func(context.Context, ...string) (kadm.ListedOffsets, error)) (sum int64) {
	offsets, _ := list(r.t.Context(), "t") // the topic may not exist yet
	offsets.Each(func(o kadm.ListedOffset) { sum += max(o.Offset, 0) })
	return sum
}

// compact compacts the topic. The cluster spares the last batch, so each partition first receives a tombstone.
func (r *copyRig) compact(partitions int32) {
	client, err := kgo.NewClient(kgo.SeedBrokers(r.cluster.ListenAddrs()...),
		kgo.RecordPartitioner(kgo.ManualPartitioner()))
	conntest.Check(r.t, err)
	defer client.Close()
	key := `{"schema":{"type":"struct","fields":[{"type":"int32","optional":false,"field":"id"}],` +
		`"optional":false,"name":"t.Key"},"payload":{"id":-1}}`
	for p := range partitions {
		tombstone := &kgo.Record{Topic: "t", Partition: p, Key: []byte(key)}
		conntest.Check(r.t, client.ProduceSync(r.t.Context(), tombstone).FirstErr())
	}
	r.cluster.Compact()
}

func (r *copyRig) sink(name, properties string) {
	config := conntest.Config{"connection.url": "jdbc:sqlite:" + r.file}.With("connector.class=sql-sink topics=t " +
		"insert.mode=upsert pk.mode=record_key delete.enabled=true restart.delay.max.ms=50 " +
		"consumer.override.session.timeout.ms=2000 consumer.override.fetch.max.wait.ms=50")
	r.must("PUT", "/connectors/"+name+"/config", config.With(properties))
}

// awaitCommits waits until the sink has committed all records.
func (r *copyRig) awaitCommits() {
	r.t.Helper()
	eventually(r.t, fmt.Sprint(r.total(r.admin.ListEndOffsets)), func() string {
		var sum int64
		committed, _ := r.admin.FetchOffsets(r.t.Context(), "connect-sink") // the group may not exist yet
		committed.Each(func(o kadm.OffsetResponse) { sum += max(o.At, 0) })
		return fmt.Sprint(sum)
	})
}

// awaitCopy waits until the sink has committed all records, and compares its rows.
func (r *copyRig) awaitCopy(want string) {
	r.t.Helper()
	r.awaitCommits()
	var got sql.NullString
	conntest.Check(r.t, r.db.QueryRow("SELECT group_concat(id || '=' || v || ' ', '' ORDER BY id) FROM t").Scan(&got))
	if got.String != want {
		r.t.Errorf("the copy has %q, want %q", got.String, want)
	}
}

// awaitStop waits until the sink has failed with a text, and returns its status.
func (r *copyRig) awaitStop(text string) (status string) {
	r.t.Helper()
	wait.Equal(r.t, 30*time.Second, text, func() string {
		status = r.must("GET", "/connectors/sink/status", nil)
		if strings.Contains(status, text) && strings.Contains(status, "FAILED") {
			return text
		}
		return status
	})
	return status
}

func (r *copyRig) commit(partition int32, offset int64, metadata string) {
	var offsets kadm.Offsets
	offsets.Add(kadm.Offset{Topic: "t", Partition: partition, At: offset, LeaderEpoch: -1, Metadata: metadata})
	conntest.Check(r.t, r.admin.CommitAllOffsets(r.t.Context(), "connect-sink", offsets))
}

const unwrapping = "transforms=u transforms.u.type=io.debezium.transforms.ExtractNewRecordState "

func TestCopySkipsSupersededEvents(t *testing.T) {
	from := newTable("c1 c1 c2")
	mark := sdk.Data{Schema: sdk.Required(sdk.Boolean), Value: true}
	from.records[1].Headers = []sdk.Header{{Name: "__moldau.superseded", Data: mark}}
	plain, err := connect.Connectors().Find("sql-sink")
	conntest.Check(t, err)
	skipping := *plain
	skipping.Name, skipping.Classes = "skipping-sink", nil
	skipping.Copy = func(c *sdk.Config, topic string) sdk.Copy {
		to := plain.Copy(c, topic)
		to.AppliesSuperseded = false
		return to
	}
	r := newCopyRig(t, from, &skipping)
	r.capture(len(from.records), "")
	r.sink("sink", "connector.class=skipping-sink")
	r.awaitCopy("1=0 2=2 ")
}

func TestSQLSinkAppliesSupersededEvents(t *testing.T) {
	from := newTable("c1 c1 c2")
	mark := []sdk.Header{{Name: "__moldau.superseded", Data: sdk.Data{Schema: sdk.Required(sdk.Boolean), Value: true}}}
	from.records[1].Headers, from.records[2].Headers = mark, mark
	r := newCopyRig(t, from)
	r.capture(len(from.records), "")
	r.sink("sink", "")
	r.awaitCopy("1=1 ")
}

func TestCopyThroughTruncates(t *testing.T) {
	for seed, c := range []struct {
		name, source, sink string
		compacts           bool
	}{
		{name: "one task"},
		{name: "kills", sink: "connector.class=killed-sink tasks.max=3"},
		{name: "compacted", source: "topic.creation.default.min.compaction.lag.ms=0",
			sink: "tasks.max=2", compacts: true},
		{name: "unwrapped by the source", source: unwrapping, sink: "tasks.max=2"},
		{name: "unwrapped by the sink", sink: unwrapping},
	} {
		t.Run(c.name, func(t *testing.T) {
			from, random := newTable(""), rand.New(rand.NewPCG(uint64(seed), 0))
			for i := range 150 {
				from.change([]string{"c", "c", "d"}[random.IntN(3)], random.Int64N(40))
				if i == 50 || i == 120 {
					from.change("t", 0)
				}
			}
			r := newCopyRig(t, from)
			deletes := len(from.records) - 152 // the transform merges a delete event with its tombstone
			r.capture(len(from.records)+4-deletes*strings.Count(c.source, "transforms="), c.source)
			if c.compacts {
				r.compact(3)
			}
			r.sink("sink", c.sink)
			r.awaitCopy(from.String())
		})
	}
}

func TestCopyThroughWidenedKey(t *testing.T) {
	from := newTable("")
	for _, step := range []struct {
		op   string
		kind sdk.Type
		rows int64
	}{{"c", sdk.Int32, 60}, {"u", sdk.Int64, 60}, {"d", sdk.Int64, 30}} {
		from.keyType = step.kind
		for id := range step.rows {
			from.change(step.op, id)
		}
	}
	r := newCopyRig(t, from)
	r.capture(len(from.records), "")
	r.sink("sink", "tasks.max=2")
	r.awaitCopy(from.String())

	described, err := r.admin.DescribeTopicConfigs(t.Context(), "t")
	conntest.Check(t, err)
	want := map[string]string{"cleanup.policy": "compact", "min.compaction.lag.ms": "604800000"}
	for _, c := range described[0].Configs {
		if want[c.Key] == c.MaybeValue() {
			delete(want, c.Key)
		}
	}
	if len(want) > 0 {
		t.Errorf("the topic lacks %v", want)
	}
	committed, err := r.admin.FetchOffsets(t.Context(), "connect-sink")
	conntest.Check(t, err)
	committed.Each(func(o kadm.OffsetResponse) {
		if !streamsinfo.IsPermanent(o.Metadata) {
			t.Errorf("the offset with the metadata %q expires", o.Metadata)
		}
	})
}

func TestStopAtTruncate(t *testing.T) {
	const routed = "transforms=r transforms.r.type=RegexRouter transforms.r.regex=.* transforms.r.replacement=t "
	const single = "topic.creation.default.partitions=1 "
	for _, c := range []struct {
		cause, source, sink, remedy, want string
		prepare                           func(r *copyRig)
	}{
		{cause: "an earlier version", source: single, remedy: "truncate.enabled=true", want: "3=3 ",
			prepare: func(r *copyRig) { r.commit(0, 1, "") }},
		{cause: "does not delete rows", sink: "delete.enabled=false ",
			remedy: "truncate.enabled=false", want: "1=0 2=1 3=3 "},
		{cause: "also receives the topic u", sink: "topics=t,u " + routed, want: "3=3 ", prepare: func(r *copyRig) {
			_, err := r.admin.CreateTopic(r.t.Context(), 1, 1, nil, "u")
			conntest.Check(r.t, err)
		}},
		{cause: "the connector other also writes", remedy: "truncate.enabled=false", want: "1=0 2=1 3=3 ",
			prepare: func(r *copyRig) { r.sink("other", "truncate.enabled=false") }},
		{cause: "keeps its deleted rows", source: unwrapping + "transforms.u.delete.tombstone.handling.mode=rewrite",
			sink: "errors.tolerance=all fields.whitelist=v ", remedy: "truncate.enabled=true", want: "3=3 "},
	} {
		t.Run(c.cause, func(t *testing.T) {
			r := newCopyRig(t, newTable("c1 c2 t0 c3"))
			r.capture(6-2*strings.Count(c.source, single), c.source)
			if c.prepare != nil {
				c.prepare(r)
			}
			r.sink("sink", c.sink+"acknowledged.truncate=u:9000000000000") // does not apply to the topic t
			status := r.awaitStop(c.cause)
			if c.remedy == "" {
				r.exec(t, "DELETE FROM t")
				c.remedy = regexp.MustCompile(`acknowledged.truncate=t:\d+`).FindString(status)
			}
			r.sink("sink", c.sink+c.remedy)
			r.awaitCopy(c.want)
		})
	}
}

// Debezium writes a truncate without a key to one partition.
func TestTruncateWithoutHeader(t *testing.T) {
	for _, partitions := range []int32{1, 2} {
		t.Run(fmt.Sprint(partitions), func(t *testing.T) {
			r := newCopyRig(t, nil)
			_, err := r.admin.CreateTopic(t.Context(), partitions, 1, nil, "t")
			conntest.Check(t, err)
			r.exec(t, "INSERT INTO t VALUES (1, 1)")
			event := kgo.StringRecord(`{"before":null,"after":null,"source":{"table":"t"},"op":"t"}`)
			conntest.Check(t, r.client.ProduceSync(t.Context(), event).FirstErr())
			r.sink("sink", "value.converter.schemas.enable=false")
			if partitions == 1 {
				r.awaitCopy("")
			} else {
				r.awaitStop("only one partition has the event")
			}
		})
	}
}

func TestMissedDeletions(t *testing.T) {
	for _, c := range []struct {
		name  string
		age   time.Duration
		stops bool
	}{{"within the retention", 13 * 24 * time.Hour, false}, {"beyond the retention", 15 * 24 * time.Hour, true}} {
		t.Run(c.name, func(t *testing.T) {
			from := newTable("c1 c2 c2 c3")
			r := newCopyRig(t, from)
			r.capture(4, "topic.creation.default.partitions=1 topic.creation.default.min.compaction.lag.ms=0 "+
				fmt.Sprint("topic.creation.default.delete.retention.ms=", (14*24*time.Hour).Milliseconds()))
			r.compact(1)
			r.exec(t, "INSERT INTO t VALUES (1, 0)")
			readMs := time.Now().Add(-c.age).UnixMilli()
			r.commit(0, 1, fmt.Sprintf(`%s{"started":1,"read":%d}`, streamsinfo.SinkPrefix, readMs))
			r.sink("sink", "")
			if c.stops {
				r.awaitStop("compaction removed the offsets 1 to 1 of t-0")
				r.must("PUT", "/connectors/sink/stop", nil)
				offset := sdk.Offset{
					Partition: map[string]any{"kafka_topic": "t", "kafka_partition": 0},
					Offset:    map[string]any{"kafka_offset": 1},
				}
				eventually(t, "200", func() string {
					body := map[string]any{"offsets": []sdk.Offset{offset}}
					status, _ := r.call("PATCH", "/connectors/sink/offsets", body)
					return fmt.Sprint(status)
				})
				r.must("PUT", "/connectors/sink/resume", nil)
			}
			r.awaitCopy(from.String())
		})
	}
}

func TestNewCopyOfExpiredTopic(t *testing.T) {
	r := newCopyRig(t, newTable("c1 c2"))
	r.capture(2, "topic.creation.default.partitions=1 topic.creation.default.retention.ms=86400000")
	_, err := r.admin.DeleteRecords(t.Context(), kadm.Offsets{"t": {0: {Topic: "t", At: 1}}})
	conntest.Check(t, err)
	r.sink("sink", "")
	r.awaitStop("the offsets 0 to 0 of t-0 were deleted")
	r.sink("sink", "consumer.override.auto.offset.reset=earliest")
	r.awaitCopy("2=1 ")
}

func TestDeleteNeedsChoice(t *testing.T) {
	r := newCopyRig(t, newTable("c1 c2 d1"))
	r.capture(4, "")
	const debezium = "connector.class=io.debezium.connector.jdbc.JdbcSinkConnector "
	r.sink("sink", debezium+"delete.enabled=")
	r.awaitStop("set delete.enabled=true")
	r.sink("sink", debezium+"delete.enabled=false")
	r.awaitCopy("1=0 2=1 ")
}

func TestChoicesOfOldSinks(t *testing.T) {
	for properties, want := range map[string]string{
		"sql-sink connection.url=${env:URL}":                  "[truncate.enabled delete.enabled]",
		"sql-sink truncate.enabled=true delete.enabled=false": "[]",
		"bigquery-sink upsertEnabled=true":                    "[truncate.enabled deleteEnabled]",
		"bigquery-sink":                                       "[]",
		"opensearch-sink":                                     "[truncate.enabled]",
		"file-sink":                                           "[]",
		"unknown":                                             "[]",
	} {
		got := connect.Connectors().Choices(conntest.Config{}.With("topics=t connector.class=" + properties))
		if fmt.Sprint(got) != want {
			t.Errorf("%s needs %v, want %s", properties, got, want)
		}
	}
}
