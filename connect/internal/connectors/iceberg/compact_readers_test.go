package iceberg

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/moldau/moldau/connect/internal/conntest"
	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/internal/testkit/fakes"
)

// crasher kills tasks at random requests to the catalog and to S3, before or after the request takes effect.
type crasher struct {
	connector   func() *sdk.Connector
	requestsMax int64        // the longest life of a task
	remaining   atomic.Int64 // twice the number of requests until the kill
	kill        atomic.Pointer[context.CancelFunc]
}

// isDead counts one step, and kills the task if its life is over.
func (c *crasher) isDead() bool {
	if c.remaining.Add(-1) >= 0 {
		return false
	}
	(*c.kill.Load())()
	return true
}

func (c *crasher) front(t *testing.T, address string) string {
	proxy := proxyTo(t, address)
	isDead := func(w http.ResponseWriter) bool {
		if !c.isDead() {
			return false
		}
		w.WriteHeader(http.StatusBadRequest) // the clients do not repeat such a request
		return true
	}
	return fakes.Serve(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if isDead(w) {
			return
		}
		response := httptest.NewRecorder()
		if proxy.ServeHTTP(response, r); isDead(w) {
			return
		}
		for name, values := range response.Header() {
			w.Header()[name] = values
		}
		w.WriteHeader(response.Code)
		_, _ = w.Write(response.Body.Bytes()) // the sink reports a broken connection
	}))
}

// deliver writes all records in small commits, and returns the number of kills. After a kill, the next
// task starts some records before the last commit.
func (c *crasher) deliver(t *testing.T, config conntest.Config, records []sdk.Record) (kills int) {
	const batch = 4
	random := rand.New(rand.NewPCG(7, 7))
	for at := 0; at < len(records); {
		ctx, kill := context.WithCancel(t.Context())
		c.kill.Store(&kill)
		c.remaining.Store(2 + random.Int64N(2*c.requestsMax))
		task, err := c.connector().OpenSink(ctx, conntest.Task(Sink(), config))
		if ctx.Err() != nil && err != nil { // late requests of the previous task have used up the count
			continue
		}
		must(t, err)
		for at = max(0, at-random.IntN(batch)); at < len(records) && err == nil && ctx.Err() == nil; {
			end := min(at+batch, len(records))
			if err = task.Put(ctx, records[at:end]); err == nil {
				at = end
			}
		}
		if ctx.Err() != nil {
			kills++
		} else {
			must(t, err)
		}
		kill()
		must(t, task.Close())
	}
	return kills
}

// expectFew checks that compaction has left few files, and no equality deletes.
func (l *lake) expectFew(t *testing.T, table string, filesMax int) {
	t.Helper()
	_, inv := inspect(t, l.Config, tableName("db."+table))
	if len(inv.files) > filesMax || len(inv.of(equalityDeletes)) > 0 {
		t.Errorf("%s has %d files, and %d have equality deletes", table, len(inv.files), len(inv.of(equalityDeletes)))
	}
}

// crashes kills tasks during commits, compactions, conversions, expiry and schema changes.
func (l *lake) crashes(t *testing.T) {
	c := &crasher{connector: Sink, requestsMax: 90}
	config := l.With(merging + expiring + catalogPrefix + "uri=" + c.front(t, l.catalogURL))
	config = config.With(catalogPrefix + "s3.endpoint=" + c.front(t, l.s3URL))

	// The records update each row twice while the schema changes.
	records, want := generate("t", rand.New(rand.NewPCG(5, 0)), 240, 6)
	kills := c.deliver(t, config.With(inS3("crashedappends")), records)
	l.expectRows(t, "crashedappends", "true", want)
	l.expectFew(t, "crashedappends", 20)
	const rows = 80
	for i := range records {
		records[i].Value.Value.(*sdk.Struct).Values[0] = int64(i % rows)
		want[i].(object)["id"] = fmt.Sprint(i % rows)
	}
	for name, location := range map[string]string{"crashedlocal": "", "crashedremote": inS3("crashedremote")} {
		properties := location + upserting + "iceberg.tables.default-id-columns=id iceberg.tables=db." + name + " "
		kills += c.deliver(t, config.With(properties+equalities), records[:rows+rows/2])
		kills += c.deliver(t, config.With(properties), records)
		settle(t, l.open(t, properties), nil)
		l.expectRows(t, name, "true", want[len(want)-rows:])
		l.expectFew(t, name, 30)
	}
	l.expectCount(t, "crashedlocal", rows)

	s := newSource(11)
	properties := upserting + "iceberg.tables.default-partition-by=region iceberg.tables=db.crashedmoves"
	kills += c.deliver(t, config.With(properties), s.change(1000))
	l.expectSource(t, "crashedmoves", s)
	l.expectFew(t, "crashedmoves", 70)
	if t.Logf("%d kills", kills); kills < 100 {
		t.Errorf("only %d kills", kills)
	}
}

// conversion converts partitioned and global equality deletes, while Java compacts the table.
func (l *lake) conversion(t *testing.T) {
	for i, by := range []string{"", "bucket(id,2)", "region"} {
		name, s := fmt.Sprint("converted", i), newSource(uint64(20+i))
		properties := upserting + merging + "iceberg.tables.default-partition-by=" + by + " iceberg.tables=db." + name
		old := l.bench(t, equalities+properties)
		s.commits(old, 12)
		l.java.Run(t, "compact db."+name)
		s.commits(old, 3)
		l.expectSourceWith(t, name, s, "duck")
		l.expect(t, "'equality deletes' in failure(lambda: pyiceberg('db."+name+"'))", true)

		// Java's files would have the rows that the last equality deletes have removed.
		must(t, prepared(t, l.open(t, properties)).finish(t.Context()))
		_, err := l.java.Try("commit db." + name)
		conntest.WantError(t, err, "found new position delete")
		settle(t, l.open(t, properties), nil)
		l.expectSource(t, name, s)
		s.commits(l.bench(t, properties), 3)
		l.expectSource(t, name, s)
	}
}

// outsideWriters commits with Java and pyiceberg between the steps of the sink's commits and compactions.
func (l *lake) outsideWriters(t *testing.T) {
	const properties = upserting + "iceberg.tables=db.outside "
	s := newSource(30)
	open := func(more string) *sink { return l.open(t, properties+more) }
	java := func(commands ...string) func() {
		return func() {
			for _, command := range commands {
				if _, err := l.java.Try(command); err != nil {
					t.Error(err)
				}
			}
		}
	}
	compact := java("compact db.outside", "commit db.outside")
	for _, c := range []struct {
		write func(id int64)
		want  error
	}{
		{func(id int64) { java(fmt.Sprint("delete db.outside ", id))(); delete(s.rows, id) }, nil},
		{func(int64) { java("manifests db.outside")() }, nil},
		{func(int64) { compact() }, errOvertaken},
		{func(id int64) {
			l.expect(t, fmt.Sprintf("table('db.outside').delete('id = %d')", id), nil)
			delete(s.rows, id)
		}, errOvertaken},
	} {
		id := 100 + int64(len(s.records))
		s.fill(t, open(uncompacted))
		j := prepared(t, open(""))
		if c.write(id); j.finish(t.Context()) != c.want { //nolint:errorlint // the error is not wrapped
			t.Errorf("the compaction after row %d did not end with %v", id, c.want)
		}
		settle(t, open(""), nil)
		l.expectSource(t, "outside", s)
	}

	// Java moves the rows after the sink has found them.
	var requests atomic.Int32
	settle(t, open(l.intercept(t, func(string) {
		if requests.Add(1) == 1 {
			compact()
		}
	})), s.upsert(101, 110))
	l.expectSource(t, "outside", s)

	// The sink deletes rows that Java has copied.
	java("compact db.outside")()
	settle(t, open(uncompacted), s.upsert(101, 101))
	_, err := l.java.Try("commit db.outside")
	conntest.WantError(t, err, "found new position delete")
	l.expectSource(t, "outside", s)
}

// foreignFiles rewrites the nested and dictionary-encoded files of Java and pyiceberg.
func (l *lake) foreignFiles(t *testing.T) {
	for seed := range uint64(6) {
		name := fmt.Sprint("foreign", seed)
		records, want := generate("t", rand.New(rand.NewPCG(seed, 3)), 60, 2)
		must(t, l.bench(t, "iceberg.tables=db."+name).TryPut(records))
		if seed%2 == 0 {
			l.java.Run(t, "compact db."+name)
			l.java.Run(t, "commit db."+name)
		} else {
			l.expect(t, fmt.Sprintf("copy('db.%s', 'db.%[1]scopy')", name), nil)
			name += "copy"
		}
		l.expect(t, "len(before := duck('db."+name+"', 'id >= 20'))", len(want)-20)
		s := &source{records: records}
		for id := range int64(20) {
			s.emit(object{"id": id}, nil)
		}
		task := l.open(t, upserting+"iceberg.tables.default-id-columns=id iceberg.tables=db."+name)
		settle(t, task, s.records[len(records):])
		l.expectFew(t, name, 1)
		l.expect(t, "duck('db."+name+"') == before", true)
		l.expectCount(t, name, len(want)-20)
	}
}

// copiedTypes merges the files of generated schemas that change.
func (l *lake) copiedTypes(t *testing.T) {
	for seed := range uint64(6) {
		name := fmt.Sprint("copied", seed)
		records, want := generate("t", rand.New(rand.NewPCG(seed, 4)), 60, 5)
		task := l.open(t, "iceberg.tables=db."+name)
		for batch := range slices.Chunk(records, 6) {
			settle(t, task, batch)
		}
		l.expectFew(t, name, 1)
		l.expectRows(t, name, "true", want)
		l.expectCount(t, name, len(want))
	}
}
