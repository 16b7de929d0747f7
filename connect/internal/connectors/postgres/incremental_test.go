package postgres_test

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/connect/sdk/sdktest"
)

const signalTable = `CREATE TABLE signals (id serial PRIMARY KEY, type text NOT NULL, data text);`

func (d *database) signal(kind, data string) {
	d.t.Helper()
	d.exec(fmt.Sprintf(`INSERT INTO signals (type, data) VALUES ('%s', $$%s$$)`, kind, data))
}

// startSignaled starts a connector for table t that takes no initial snapshot.
func (d *database) startSignaled(more ...string) *capture {
	d.t.Helper()
	s := d.start(onlyT(append([]string{"snapshot.mode", "no_data", "signal.data.collection", "public.signals"}, more...)...)...)
	s.drain()
	return s
}

// until polls until the connector has delivered n records in total.
func (c *capture) until(n int) {
	c.T.Helper()
	for began := time.Now(); len(c.records) < n; c.store(c.poll()) {
		if time.Since(began) > time.Minute {
			c.T.Fatalf("got %d records, want %d\n%s", len(c.records), n, &c.warnings)
		}
	}
}

func TestSignals(t *testing.T) {
	eachVersion(t, func(t *testing.T, server *sdktest.Server) {
		run := func(name string, test func(*testing.T, *database)) {
			t.Run(name, func(t *testing.T) { test(t, emptyDatabase(t, server)) })
		}
		run("concurrent writes", func(t *testing.T, d *database) { testConcurrentWrites(t, d, false) })
		run("crashes", func(t *testing.T, d *database) { testConcurrentWrites(t, d, true) })
		run("change to a waiting chunk", testWaitingChunk)
		run("pause, resume and stop", testPause)
		run("arguments", testSignalArguments)
		run("topic", testSignalTopic)
		run("open transaction", testOpenTransaction)
	})
}

// testConcurrentWrites changes rows between the polls of an incremental snapshot. Small batches keep
// the stream behind the chunks. Without crashes, the version of a row must never decrease.
func testConcurrentWrites(t *testing.T, d *database, crashes bool) {
	const rows = 60
	random := rand.New(rand.NewPCG(1, 2))
	d.exec(signalTable + fmt.Sprintf(`CREATE TABLE t (id int PRIMARY KEY, version serial); INSERT INTO t SELECT generate_series(1, %d)`, rows))
	s := d.startSignaled("max.batch.size", "4", "incremental.snapshot.chunk.size", "4")
	d.signal("execute-snapshot", `{"data-collections": ["public.t"]}`)
	next := 1 // the first row of the next chunk
	for step := range 150 {
		if id := next + random.IntN(4); step%2 == 0 {
			d.exec(fmt.Sprintf([]string{
				`UPDATE t SET version = DEFAULT WHERE id = %d`, `DELETE FROM t WHERE id = %d`, `UPDATE t SET version = DEFAULT, id = -id WHERE id = %d`,
			}[random.IntN(3)], id))
		}
		records := s.poll()
		if crashes && len(records) > 1 && random.IntN(8) == 0 {
			s.store(records[:random.IntN(len(records))])
			s.restart()
			continue
		}
		s.store(records)
		if key, _ := s.Offsets[`{"server":"shop"}`]["incremental_snapshot_key"].([]any); len(key) == 1 {
			_, _ = fmt.Sscan(key[0].(string), &next) // a number
			next++
		}
	}
	s.drain()
	s.verify(d, "shop.public.t", "TABLE t")
	versions, read := map[any]int32{}, 0
	for _, r := range s.records {
		if event, ok := r.Value.Value.(*sdk.Struct); ok && event.Get("after") != nil {
			row := event.Get("after").(*sdk.Struct)
			if event.Get("op") == "r" {
				read++
			}
			if !crashes && row.Get("version").(int32) < versions[row.Get("id")] {
				t.Errorf("row %v goes back to version %v", row.Get("id"), row.Get("version"))
			}
			versions[row.Get("id")] = row.Get("version").(int32)
		}
	}
	if read == 0 || read > 2*rows {
		t.Errorf("the snapshot has %d events for %d rows", read, rows)
	}
}

// testWaitingChunk changes the rows of a chunk that waits for a backlog in the stream. The chunk
// must neither overwrite the changes nor lose the TOAST value that the update omits.
func testWaitingChunk(t *testing.T, d *database) {
	d.exec(signalTable + `CREATE TABLE t (id int PRIMARY KEY, v text, doc text); ALTER TABLE t ALTER doc SET STORAGE EXTERNAL; INSERT INTO t VALUES (1, 'old', repeat('x', 3000)), (2, 'old', '')`)
	s := d.startSignaled("max.batch.size", "100", "incremental.snapshot.chunk.size", "100")
	d.signal("execute-snapshot", `{"data-collections": ["public.t"]}`)
	d.exec(`INSERT INTO t (id) SELECT generate_series(10, 1000)`)
	d.exec(`CREATE TABLE uncaptured (n int)`) // the chunk waits for WAL that has no event
	s.until(300)
	d.exec(`UPDATE t SET v = 'new' WHERE id = 1; DELETE FROM t WHERE id = 2`)
	s.drain()
	rows := s.replica("shop.public.t")
	if !strings.HasPrefix(rows[0], `{"id":1,"v":"new"`) || len(rows) != 992 || !strings.Contains(texts(t, s.records), strings.Repeat("x", 3000)) {
		t.Errorf("got %d rows, of which the first is %.80s", len(rows), rows[0])
	}
}

func testPause(t *testing.T, d *database) {
	d.exec(signalTable + plain + `INSERT INTO t SELECT generate_series(1, 200)`)
	s := d.startSignaled()
	d.signal("execute-snapshot", `{"data-collections": ["public\\..*"], "type": "INCREMENTAL"}`)
	s.until(4)
	d.signal("pause-snapshot", "")
	s.drain()
	paused := len(s.records)
	if s.restart(); len(s.drain()) > 0 || paused == 200 {
		t.Fatalf("a paused snapshot has continued from %d to %d rows", paused, len(s.records))
	}
	d.signal("resume-snapshot", "")
	if s.until(paused + 1); !strings.Contains(text(t, &s.records[paused]), fmt.Sprintf(`{"id":%d,"v":null} incremental`, paused+1)) {
		t.Errorf("the snapshot resumes after %d rows with %s", paused, text(t, &s.records[paused]))
	}
	d.signal("stop-snapshot", `{"data-collections": ["public.t"]}`)
	if s.drain(); len(s.records) == 200 {
		t.Error("a stopped snapshot has completed")
	}
}

func testSignalArguments(t *testing.T, d *database) {
	d.exec(signalTable + plain + fill + `CREATE TABLE "No.Key" (n int); ALTER TABLE "No.Key" REPLICA IDENTITY FULL; INSERT INTO "No.Key" VALUES (1), (1), (2)`)
	s := d.startSignaled("table.include.list", `public\.t,public\.No\.Key`)
	filter := func(kind, text string) string {
		return `{"type": "` + kind + `", "data-collections": ["public.t"], "additional-conditions": [{"data-collection": "public.t", "filter": "` + text + `"}]}`
	}
	for _, c := range []struct {
		data    string
		records int
		warning string
	}{
		{filter("incremental", "id > 2 OR v = 'v0'"), 3, ""},
		{filter("blocking", "SELECT * FROM t WHERE id < 4"), 4, ""},
		{"\ufeff" + `{"data-collections": ["\"public\".\"No.Key\""]}` + "\r\n", 3, ""},
		{filter("incremental", "nix = 1"), 0, "correct the filter"},
		{filter("incremental", "true); COMMIT; DELETE FROM t; SELECT (1"), 0, "multiple commands"},
		{`{"data-collections": ["t"]}`, 0, "names no captured table"},
		{`{"data-collections": "public.t"}`, 0, "ignoring a signal"},
	} {
		d.signal("execute-snapshot", c.data)
		if got := s.drain(); len(got) != c.records || !strings.Contains(s.warnings.String(), c.warning) {
			t.Errorf("%s: got %d records, want %d and the warning %q\n%s", c.data, len(got), c.records, c.warning, &s.warnings)
		}
	}

	// An offset of Debezium names the tables of an unfinished snapshot.
	s.stop()
	offset := s.Offsets[`{"server":"shop"}`]
	s.Offsets = map[string]map[string]any{`{"server":"shop"}`: {
		"lsn_commit": offset["lsn"], "txId": int64(7), "incremental_snapshot_primary_key": "aced000570",
		"incremental_snapshot_collections": `[{"incremental_snapshot_collections_id":"public.t","incremental_snapshot_collections_additional_condition":null}]`,
	}}
	if s.restart(); len(s.drain()) != 5 {
		t.Errorf("Debezium's snapshot was not completed:\n%s", texts(t, s.records))
	}
}

func testSignalTopic(t *testing.T, d *database) {
	cluster, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(1, "shop-signal"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(cluster.Close)
	client, err := kgo.NewClient(kgo.SeedBrokers(cluster.ListenAddrs()...), kgo.DefaultProduceTopic("shop-signal"))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	send := func(key string, id int) {
		value := fmt.Sprintf(`{"type": "execute-snapshot", "data": {"data-collections": ["public.t"], "additional-condition": "id = %d"}}`, id)
		if err := client.ProduceSync(t.Context(), kgo.KeyStringRecord(key, value)).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	d.exec(plain + fill)
	s := d.start("snapshot.mode", "no_data", "signal.enabled.channels", "kafka", "signal.kafka.bootstrap.servers", cluster.ListenAddrs()[0])
	send("another connector", 1)
	send("shop", 2)
	s.until(1)
	s.drain()
	s.restart()
	send("shop", 3)
	s.until(2)
	s.drain()
	s.verify(d, "shop.public.t", "SELECT * FROM t WHERE id IN (2, 3)")
	if len(s.records) != 2 {
		t.Errorf("a signal was executed again after a restart:\n%s", texts(t, s.records))
	}
}

// testOpenTransaction checks a row that is written before its table is published, and committed
// afterwards. The stream never has that row.
func testOpenTransaction(t *testing.T, d *database) {
	d.exec(`CREATE TABLE a (id int PRIMARY KEY)`)
	s := d.start()
	s.drain()
	d.exec(plain)
	writer := dial(t, d.server, "postgres")
	writer.exec(`BEGIN; INSERT INTO t VALUES (1, 'early')`)
	if _, err := s.Task.(sdk.Ending).AtEnd(t.Context()); err != nil { // publishes the table
		t.Fatal(err)
	}
	for range 20 {
		s.store(s.poll())
	}
	writer.exec(`COMMIT`)
	s.drain()
	s.verify(d, "shop.public.t", "TABLE t")
}
