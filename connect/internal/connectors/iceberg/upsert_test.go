package iceberg

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/moldau/moldau/connect/internal/connectors/internal/tabular"
	"github.com/moldau/moldau/connect/internal/conntest"
	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/connect/sdk/sdktest"
)

const (
	upserting = upsertKey + "=true "
	merging   = createPrefix + "commit.manifest.min-count-to-merge=4 "
	expiring  = expireKey + "=true " + createPrefix + "history.expire.max-snapshot-age-ms=0 "
)

// source is a model of a database table, and the topic of its change events.
type source struct {
	random  *rand.Rand
	rows    map[int64]object
	records []sdk.Record
}

func newSource(seed uint64) *source {
	return &source{random: rand.New(rand.NewPCG(seed, 0)), rows: map[int64]object{}}
}

func event(op string, before, after any) object {
	return object{"op": op, "before": before, "after": after, "source": object{"table": "t"}}
}

// emit appends a record and returns it.
func (s *source) emit(key, value any) []sdk.Record {
	r := conntest.Schemaless("t", value)
	r[0].Key.Value = key
	r[0].Offset = int64(len(s.records))
	s.records = append(s.records, r...)
	return r
}

// change makes random changes and returns their records. No event reveals a row's old region.
func (s *source) change(n int) []sdk.Record {
	start := len(s.records)
	for range n {
		id := s.random.Int64N(30) - 5
		key := object{"id": id}
		switch kind := s.random.IntN(8); {
		case kind == 0:
			delete(s.rows, id)
			s.emit(key, nil)
		case kind == 1:
			delete(s.rows, id)
			s.emit(key, event("d", object{"id": id, "n": int64(0), "region": ""}, nil))
		default:
			s.rows[id] = object{"id": id, "n": int64(len(s.records)), "region": fmt.Sprint("r", s.random.IntN(3))}
			s.emit(key, event([]string{"c", "r", "u"}[kind%3], nil, s.rows[id]))
		}
	}
	return s.records[start:]
}

func (s *source) lines() (lines []string) {
	for _, r := range s.rows {
		lines = append(lines, fmt.Sprintf("%d|%d|%s", r["id"], r["n"], r["region"]))
	}
	return lines
}

func (l *lake) expectJava(t *testing.T, table string, want ...string) {
	t.Helper()
	slices.Sort(want)
	if got := l.javaRows(t, table); !slices.Equal(got, want) {
		t.Errorf("Java reads %s as\n%q, want\n%q", table, got, want)
	}
}

// expectSource reads a table with all three readers.
func (l *lake) expectSource(t *testing.T, table string, s *source) {
	t.Helper()
	l.expectSourceWith(t, table, s, "duck", "pyiceberg")
}

// expectSourceWith reads a table with Java and with functions of testdata/readers.py.
func (l *lake) expectSourceWith(t *testing.T, table string, s *source, readers ...string) {
	t.Helper()
	l.expectJava(t, table, s.lines()...)
	all, region := []any{}, []any{}
	for _, id := range slices.Sorted(maps.Keys(s.rows)) {
		r := object{"id": fmt.Sprint(id), "n": fmt.Sprint(s.rows[id]["n"]), "region": s.rows[id]["region"]}
		if all = append(all, r); r["region"] == "r1" {
			region = append(region, r)
		}
	}
	for _, reader := range readers {
		l.expect(t, reader+"('db."+table+"')", all)
		l.expect(t, reader+"('db."+table+`', "region = 'r1'")`, region)
	}
}

// commits makes n commits, whose maintenance must succeed.
func (s *source) commits(b *sdktest.Bench, n int) {
	b.T.Helper()
	for range n {
		must(b.T, b.TryPut(s.change(5)))
		if problems := b.Problems(); len(problems) > 0 {
			b.T.Fatal(problems)
		}
	}
}

func (l *lake) upsertKills(t *testing.T) {
	for i, by := range []string{"", "bucket(id,2)", "region"} {
		name, s := fmt.Sprint("upserts", i), newSource(uint64(i))
		b := l.bench(t, upserting+merging+expiring+"iceberg.tables.default-partition-by="+by+" iceberg.tables=db."+name)
		b.KillSink(s.change(150), 35, uint64(i))
		l.expectSource(t, name, s)
		l.java.Run(t, "partition db."+name+" id")
		s.commits(b, 2)
		l.expectSource(t, name, s)
	}
}

// upsertZombies gives each of two partitions to two tasks, as after a rebalance that a task has missed.
func (l *lake) upsertZombies(t *testing.T) {
	s := newSource(4)
	var partitions [2][]sdk.Record
	for _, r := range s.change(100) {
		r.From.Partition = int32(r.Key.Value.(object)["id"].(int64) & 1)
		partitions[r.From.Partition] = append(partitions[r.From.Partition], r)
	}
	var running sync.WaitGroup
	for i := range 4 {
		task := conntest.OpenSink(t, Sink(), l.With(upserting+merging+expiring+"iceberg.tables=db.zombies iceberg.tables.default-partition-by=region"))
		running.Go(func() { putAll(t, task, partitions[i%2], 2+i) })
	}
	running.Wait()
	l.expectSource(t, "zombies", s)
}

func (l *lake) upsertKeys(t *testing.T) {
	s, b := newSource(0), l.bench(t, cdcFieldKey+"=op iceberg.tables=db.keys iceberg.tables.default-id-columns=id")
	put := func(key, value any) error { return b.TryPut(s.emit(key, value)) }
	must(t, put(int32(9), nil))
	for id := range int32(5) {
		must(t, put(-id, object{"op": "I"})) // only the key has the ID
	}
	// One commit spans the widening of the key.
	wide := sdk.NewStruct(&sdk.Schema{Type: sdk.Object, Fields: []sdk.Field{{Name: "id", Schema: sdk.Required(sdk.Int64)}}}).Set("id", int64(-1))
	must(t, b.TryPut(slices.Concat(s.emit(int32(-1), object{"op": "u1"}), s.emit(wide, object{"op": "u2"}))))
	must(t, put(nil, object{"id": int64(-2), "op": "delete"}))
	must(t, put("-3", nil))
	must(t, put(nil, event("u", object{"id": int64(-4)}, object{"id": int64(1) << 40, "op": "moved"})))
	conntest.WantError(t, put(nil, object{"op": "I"}), "no value for the identifier column id")
	conntest.WantError(t, put(object{"other": true}, event("d", object{"id": int64(0)}, nil)), "not in the key of the change event")
	l.expectJava(t, "keys", "I|0", "u2|-1", "moved|1099511627776")

	// The key of this table has two optional columns.
	must(t, l.bench(t, "iceberg.tables=db.keyless").TryPut(slices.Concat(s.emit(nil, object{"a": "", "b": "x", "c": "old"}), s.emit(nil, object{"a": "x", "b": "", "c": "old"}))))
	conntest.WantProblem(t, Sink(), l.With(upserting+"iceberg.tables=db.keyless"), "iceberg.tables", "default-id-columns")
	must(t, l.bench(t, upserting+"iceberg.tables=db.keyless iceberg.table.db.keyless.id-columns=b,a").TryPut(s.emit(nil, object{"a": "", "b": "x", "c": "new"})))
	l.expectJava(t, "keyless", "|x|new", "x||old")
	l.expect(t, "sorted(table('db.keyless').scan().to_arrow()['c'].to_pylist())", []string{"new", "old"})
}

// distinctKeys has records with different keys and the same identifier.
func (l *lake) distinctKeys(t *testing.T) {
	const properties = upserting + "iceberg.tables=db.distinct"
	s, b := newSource(0), l.bench(t, properties)
	must(t, b.TryPut(s.emit(object{"id": "a"}, object{"id": "a", "tenant": "x"})))
	wider := object{"id": "a", "tenant": "y"}
	for _, value := range []any{event("c", nil, wider), wider, nil} {
		conntest.WantError(t, b.TryPut(s.emit(wider, value)), "tenant, which is not an identifier column")
	}
	conntest.WantError(t, b.TryPut(s.emit(object{"id": "b"}, event("c", nil, object{"id": "***"}))), "differs from the record key")
	l.expectJava(t, "distinct", "a|x")
	must(t, l.bench(t, properties+" iceberg.tables.default-id-columns=id").TryPut(s.emit(wider, wider)))
	l.expectJava(t, "distinct", "a|y")
}

// forkedExpiry expires a branch that starts in the middle of the snapshots that another branch retains.
func (l *lake) forkedExpiry(t *testing.T) {
	const properties = upserting + merging + expiring + "iceberg.tables=db.forked"
	s, b := newSource(9), l.bench(t, properties)
	s.commits(b, 3)
	want := s.lines()
	l.expect(t, "table('db.forked').manage_snapshots().create_branch(table('db.forked').current_snapshot().snapshot_id, 'audit', min_snapshots_to_keep=99).commit()", nil)
	audit := l.bench(t, properties+" iceberg.tables.default-commit-branch=audit "+truncateKey+"=true")
	truncate := s.emit(nil, event("t", nil, nil))
	truncate[0].Truncate = &sdk.Truncate{}
	must(t, audit.TryPut(truncate))
	s.commits(b, 1)
	l.java.Run(t, "compact db.forked")
	l.java.Run(t, "commit db.forked")
	s.commits(b, 12)
	l.expect(t, "table('db.forked').manage_snapshots().create_tag(table('db.forked').snapshots()[2].snapshot_id, 'fork').commit()", nil)
	l.expectJava(t, "forked fork", want...)
}

func (l *lake) truncates(t *testing.T) {
	s, b := newSource(5), l.bench(t, upserting+expiring+truncateKey+"=true iceberg.tables=db.truncated iceberg.tables.default-partition-by=region")
	truncate := func() []sdk.Record {
		clear(s.rows)
		records := s.emit(nil, event("t", nil, nil))
		records[0].Truncate = &sdk.Truncate{}
		s.records[len(s.records)-1].Truncate = records[0].Truncate
		return records
	}
	s.commits(b, 3)
	l.java.Run(t, "compact db.truncated")
	l.java.Run(t, "commit db.truncated")
	l.java.Run(t, "compact db.truncated")
	must(t, b.TryPut(truncate()))
	_, err := l.java.Try("commit db.truncated") // would restore the rows
	conntest.WantError(t, err, "Missing required files")
	l.expectSource(t, "truncated", s)
	s.commits(b, 2)
	must(t, b.TryPut(slices.Concat(s.change(9), truncate(), s.change(9))))
	must(t, b.TryPut(s.records))
	s.commits(b, 5)
	l.expectSource(t, "truncated", s)
	other := s.change(1)
	other[0].From.Partition = 1
	must(t, b.TryPut(other))
	ordered := truncate()
	ordered[0].Truncate.Ordered = true
	must(t, b.TryPut(ordered))
	l.expectSource(t, "truncated", s)
	conntest.WantError(t, b.TryPut(truncate()), "also receives other partitions")
}

// intercept returns the property for a catalog that calls a function before it forwards a POST request.
func (l *lake) intercept(t *testing.T, before func(body string)) string {
	proxy := proxyTo(t, l.catalogURL)
	front := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPost {
			before(string(peekBody(t, r)))
		}
		proxy.ServeHTTP(w, r)
	}))
	t.Cleanup(front.Close)
	return " iceberg.catalog.uri=" + front.URL
}

// compaction writes equality deletes while Java rewrites the rows. Java then commits between the sink's merge of
// manifests and the sink's commit.
func (l *lake) compaction(t *testing.T) {
	for i, by := range []string{"bucket(id,2)", "region"} {
		name, s := fmt.Sprint("compacted", i), newSource(uint64(6+i))
		properties := upserting + equalities + createPrefix + "commit.manifest.min-count-to-merge=2 "
		properties += "iceberg.tables.default-partition-by=" + by + " iceberg.tables=db." + name
		b := l.bench(t, properties)
		s.commits(b, 6)
		l.java.Run(t, "compact db."+name)
		s.commits(b, 4)
		commit := sync.OnceValues(func() ([]string, error) { return l.java.Try("commit db." + name) })
		s.commits(l.bench(t, properties+l.intercept(t, func(string) {
			if _, err := commit(); err != nil {
				t.Error(err)
			}
		})), 1)
		l.expectSourceWith(t, name, s, "duck")

		l.java.Run(t, "compact db."+name+" new-sequence")
		s.commits(b, 2)
		_, err := l.java.Try("commit db." + name)
		conntest.WantError(t, err, "found new delete")
		l.expectSourceWith(t, name, s, "duck")
	}
}

// expiry checks that the sink deletes exactly the files that no snapshot needs.
func (l *lake) expiry(t *testing.T) {
	const properties = upserting + merging + expiring + "iceberg.tables=db.expired"
	s, b := newSource(8), l.bench(t, properties)
	want := map[string][]string{}
	for _, kind := range []string{"tag", "branch"} {
		s.commits(b, 4)
		l.java.Run(t, kind+" db.expired "+kind)
		want[kind] = s.lines()
	}
	s.commits(b, 4)
	l.java.Run(t, "compact db.expired")
	l.java.Run(t, "commit db.expired")
	s.commits(b, 22)
	must(t, b.TryPut(s.records[:20]))
	l.expectSource(t, "expired", s)
	for ref, lines := range want {
		l.expectJava(t, "expired "+ref, lines...)
	}
	l.expect(t, "len(table('db.expired').snapshots()) <= 12", true)
	stored, err := filepath.Glob(strings.TrimPrefix(l.Config[catalogPrefix+"warehouse"], "file://") + "/db/expired/*/[^.]*")
	must(t, err)
	for _, location := range l.java.Run(t, "files db.expired") {
		path, _ := localPath(location)
		_, err := os.Stat(path)
		must(t, err)
		stored = slices.DeleteFunc(stored, func(other string) bool { return other == path })
	}
	if len(stored) > 0 {
		t.Errorf("no snapshot needs %v", stored)
	}

	// A rollback to an expiring snapshot stops the expiry.
	var once sync.Once
	s.commits(l.bench(t, properties+l.intercept(t, func(body string) {
		if _, id, ok := strings.Cut(body, `"snapshot-ids":[`); ok {
			id, _, _ = strings.Cut(id, "]")
			once.Do(func() {
				l.expect(t, "table('db.expired').manage_snapshots().create_branch("+id+", 'branch').commit()", nil)
			})
		}
	})), 12)
	once.Do(func() { t.Error("no snapshot has expired") })
	l.java.Run(t, "rows db.expired branch")

	shared := l.bench(t, expiring+createPrefix+"gc.enabled=false iceberg.tables=db.shared")
	must(t, shared.TryPut(conntest.Numbered("t", 1)))
	conntest.WantError(t, fmt.Errorf("%v", shared.Problems()), "gc.enabled is false")
}

func TestRejectedChanges(t *testing.T) {
	var numbers []any
	for _, b := range []byte(tabular.DefaultPlaceholder) {
		numbers = append(numbers, int32(b))
	}
	for _, c := range []struct {
		value any
		want  string
	}{
		{event("x", nil, nil), "unknown operation"}, {event("u", nil, nil), "requires a struct"},
		{event("u", nil, object{"a": tabular.DefaultPlaceholder}), "REPLICA IDENTITY FULL"}, {event("u", nil, object{"a": numbers}), "REPLICA IDENTITY FULL"},
		{event("u", nil, object{"a": "X19kZWJleml1bV91bmF2YWlsYWJsZV92YWx1ZQ=="}), "REPLICA IDENTITY FULL"},
		{event("u", nil, object{"a": []any{"b68a35a7-17ad-35b3-af2a-ae46edb4545a"}}), "REPLICA IDENTITY FULL"},
		{object{"a": "b"}, "no field _cdc.op"}, {object{"_cdc": object{"op": "true"}}, "must start with"}, {object{"_cdc": object{"op": true}}, "must start with"},
	} {
		_, err := changeRules{cdcField: "_cdc.op", placeholder: tabular.DefaultPlaceholder}.parse(&sdk.Record{Value: sdk.Data{Value: c.value}})
		if conntest.WantError(t, err, c.want); !tabular.IsInvalid(err) {
			t.Errorf("%v fails more than its record", c.value)
		}
	}
}

// Applying the net effect of changes equals applying each change.
func TestReduce(t *testing.T) {
	random, want := rand.New(rand.NewPCG(1, 1)), map[string]*row{}
	var got []*row
	for range 500 {
		var changes []*row
		for range random.IntN(8) {
			r := &row{op: opUpsert, key: fmt.Sprint(random.IntN(6))}
			switch kind := random.IntN(20); {
			case kind == 0:
				r = &row{op: opTruncate}
				clear(want)
			case kind < 5:
				r.op = opDelete
				delete(want, r.key)
			case kind < 9:
				r.oldKey = fmt.Sprint(random.IntN(6))
				delete(want, r.oldKey)
			}
			if changes = append(changes, r); r.op == opUpsert {
				want[r.key] = r
			}
		}
		added, deleted, truncation := reduce(changes)
		got = append(slices.DeleteFunc(got, func(r *row) bool { return truncation != nil || slices.Contains(deleted, r.key) }), added...)
		if len(got) != len(want) || slices.ContainsFunc(got, func(r *row) bool { return want[r.key] != r }) {
			t.Fatalf("got %v, want %v", got, want)
		}
	}
}
