package postgres_test

import (
	"flag"
	"fmt"
	"runtime"
	"strings"
	"sync"
	"testing"

	"github.com/moldau/moldau/connect/internal/connectors/postgres"
	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/connect/sdk/sdktest"
)

// transactionRows is the number of rows in the large transaction. A million rows take half a
// minute.
var transactionRows = flag.Int("rows", 100_000, "rows of the large transaction")

// TestDrills disrupts and alters a database while it is being captured.
func TestDrills(t *testing.T) {
	server := sdktest.Postgres(t)
	exec := connect(t, server)
	const tables = 500
	exec(fmt.Sprintf(`DO $$ BEGIN FOR i IN 1..%d LOOP EXECUTE format('CREATE TABLE t%%s (id int PRIMARY KEY, v text)', i); EXECUTE format('INSERT INTO t%%s VALUES (1)', i); END LOOP; END $$`, tables))
	b := sdktest.New(t, postgres.Source(), config(server, "skipped.operations", "none"))
	s := b.Open()
	closeSource := sync.OnceFunc(s.Close)
	defer closeSource() // the server does not stop while a stream is open
	topics := map[string]int{}
	count := func(records []sdk.Record) {
		for _, r := range records {
			topics[r.Topic]++
		}
	}
	count(s.Read(tables))
	exec(fmt.Sprintf(`DO $$ BEGIN FOR i IN 1..%d LOOP EXECUTE format('INSERT INTO t%%s VALUES (2)', i); END LOOP; END $$`, tables))
	count(s.Read(tables))
	if len(topics) != tables || topics["shop.public.t500"] != 2 {
		t.Errorf("%d tables have a topic, the last one has %d events", len(topics), topics["shop.public.t500"])
	}

	exec(`INSERT INTO t1 VALUES (3, repeat('ž', 5 * 1024 * 1024))`)
	if got := s.Read(1)[0].Value.Value.(*sdk.Struct).Get("after").(*sdk.Struct).Get("v").(string); got != strings.Repeat("ž", 5<<20) {
		t.Errorf("a value of 10 MB has %d bytes", len(got))
	}

	exec(`TRUNCATE t1, t2`)
	if got := texts(t, s.Read(2)); !strings.Contains(got, "shop.public.t1 null t null null false") || !strings.Contains(got, "shop.public.t2 null t null null false") {
		t.Errorf("truncated tables: %s", got)
	}

	// A record has the key that the table had at the time of the change, even if the primary key
	// has changed since.
	exec(`INSERT INTO t3 VALUES (7, 'k')`)
	exec(`DELETE FROM t3 WHERE v IS NULL; ALTER TABLE t3 DROP CONSTRAINT t3_pkey; ALTER TABLE t3 ADD PRIMARY KEY (v)`)
	exec(`INSERT INTO t3 VALUES (8, 'l')`)
	got := texts(t, s.Read(6))
	for _, want := range []string{`{"id":7} c`, `{"id":1} tombstone`, `{"v":"l"} c`} {
		if !strings.Contains(got, want) {
			t.Errorf("with a changed primary key:\n%s\nwant %s", got, want)
		}
	}

	// One transaction that is too large to hold in memory.
	exec(fmt.Sprintf(`INSERT INTO t4 SELECT n, repeat('x', 1000) FROM generate_series(3, %d) n`, *transactionRows+2))
	most, last := uint64(0), int32(2)
	for polls := 0; last < int32(*transactionRows+2); polls++ {
		records, err := s.Task.Poll(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		for _, r := range records {
			if r.Topic != "shop.public.t4" {
				continue // an offset, or the snapshot that follows the change of t3's key
			}
			id := r.Value.Value.(*sdk.Struct).Get("after").(*sdk.Struct).Get("id").(int32)
			if id != last+1 {
				t.Fatalf("row %d comes after row %d", id, last)
			}
			last = id
		}
		if polls%16 == 0 {
			runtime.GC()
			var m runtime.MemStats
			runtime.ReadMemStats(&m)
			most = max(most, m.HeapAlloc)
		}
	}
	if t.Logf("at most %d MB were in use", most>>20); most > 80<<20 {
		t.Errorf("a transaction of %d rows took %d MB", *transactionRows, most>>20)
	}
	closeSource()

	exec(`DO $$ BEGIN WHILE EXISTS (SELECT 1 FROM pg_replication_slots WHERE active) LOOP PERFORM pg_sleep(0.01); END LOOP; PERFORM pg_drop_replication_slot('debezium'); END $$`)
	if _, err := b.TryOpen(); err == nil || !strings.Contains(err.Error(), "the replication slot debezium is gone") {
		t.Errorf("error without the slot: %v", err)
	}
}
