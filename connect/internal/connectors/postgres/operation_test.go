package postgres_test

import (
	"fmt"
	"maps"
	"strings"
	"testing"
	"time"

	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/connect/sdk/sdktest"
	"github.com/moldau/moldau/internal/testkit/peer"
)

// TestOperation checks restarts, server settings and gauges.
func TestOperation(t *testing.T) {
	eachVersion(t, func(t *testing.T, server *sdktest.Server) {
		run := func(name string, test func(*testing.T, *database)) {
			t.Run(name, func(t *testing.T) { test(t, emptyDatabase(t, server)) })
		}
		run("restart within a transaction", testRestartInTransaction)
		run("offsets of version 0.2.0", testFirstRelease)
		run("rewrite during the snapshot", testRewrite)
		run("table included during the snapshot", testIncludedDuringSnapshot)
		run("locked table", testLockedTable)
		run("added columns", testAddedColumns)
		run("dropped publication", testDroppedPublication)
		run("identity changed while stopped", testIdentityChanged)
		run("full buffer", testFullBuffer)
		run("failover", testFailover)
		run("properties", testProperties)
	})
}

// testRestartInTransaction restarts after each record of a transaction. The metadata must be the
// same as without a restart.
func testRestartInTransaction(t *testing.T, d *database) {
	d.exec(plain + `CREATE TABLE u (id int PRIMARY KEY)`)
	s := d.start("provide.transaction.metadata", "true", "max.batch.size", "1")
	s.drain()
	before := maps.Clone(s.Offsets)
	d.exec(`INSERT INTO u VALUES (1), (2); SELECT pg_logical_emit_message(true, 'p', 'm'); INSERT INTO t VALUES (1, 'a'), (2, 'b')`)
	var all []sdk.Record
	// A poll can end after any record, including BEGIN.
	ended := func(records []sdk.Record) bool {
		return len(records) > 0 && strings.Contains(jsonOf(t, records[len(records)-1].Value.Value), `"END"`)
	}
	for !ended(all) {
		for _, r := range s.poll() {
			if r.Topic != "" {
				all = append(all, r)
			}
		}
	}
	metadata := func(records []sdk.Record) (out string) {
		for _, r := range records {
			value := r.Value.Value.(*sdk.Struct)
			out += r.Topic + jsonOf(t, value.Get("transaction")) + jsonOf(t, value.Get("data_collections")) + "\n"
		}
		return out
	}
	resume := func(stored int) []sdk.Record {
		s.stop()
		s.Offsets, s.records = maps.Clone(before), nil
		s.store(all[:stored])
		s.restart()
		for !ended(s.records[stored:]) {
			s.until(len(s.records) + 1)
		}
		return s.records[stored:]
	}
	for stored := 2; stored < len(all); stored++ {
		if got, want := metadata(resume(stored)), metadata(all[stored:]); got != want {
			t.Errorf("after %d records:\n%swant\n%s", stored, got, want)
		}
	}
	s.Config["table.exclude.list"] = "public.u" // the position counts the changes of u
	if got := metadata(resume(3)); strings.Count(got, "shop.public.t{") != 2 {
		t.Errorf("after a table was excluded:\n%s", got)
	}
}

// testFirstRelease resumes from the offsets, the slot and the publication that version 0.2.0
// leaves within a snapshot and within a transaction.
func testFirstRelease(t *testing.T, d *database) {
	d.exec(plain + fill + `CREATE PUBLICATION dbz_publication FOR ALL TABLES WITH (publish_via_partition_root)`)
	lsn := d.exec(`SELECT lsn - '0/0' FROM pg_create_logical_replication_slot('debezium', 'pgoutput')`)[0]
	xid := d.exec(`INSERT INTO t VALUES (7, 'a'), (8, 'b'), (9, 'c'); SELECT txid_current()`)[0]
	s := d.start()
	for _, c := range []struct{ fields, want string }{
		{`"txId":0,"events":0,"snapshot":"initial","table":"public.t","key":["7"]`, "8r 9r 7c 8c 9c "},
		{`"txId":` + xid + `,"events":2`, "9c "},
	} {
		s.stop()
		offset, err := sdk.ParseJSON(fmt.Appendf(nil, `{"slot_behind":true,"lsn":%s,"lsn_commit":%[1]s,"lsn_proc":%[1]s,"ts_usec":1,%s}`, lsn, c.fields))
		if err != nil {
			t.Fatal(err)
		}
		s.Offsets, s.records = map[string]map[string]any{`{"server":"shop"}`: offset.(map[string]any)}, nil
		s.restart()
		s.until(strings.Count(c.want, " "))
		got := ""
		for _, r := range s.records {
			got += fmt.Sprint(r.Key.Value.(*sdk.Struct).Get("id")) + r.Value.Value.(*sdk.Struct).Get("op").(string) + " "
		}
		if got != c.want {
			t.Errorf("%s: got %s, want %s", c.fields, got, c.want)
		}
	}
}

// testRewrite rewrites a table that the snapshot has not read yet, which makes the table appear
// empty to the snapshot's transaction.
func testRewrite(t *testing.T, d *database) {
	d.exec(plain + fill)
	s := d.start()
	d.exec(`ALTER TABLE t ALTER id TYPE bigint`)
	s.drain()
	s.verify(d, "shop.public.t", "TABLE t")
}

// testIncludedDuringSnapshot includes a table that sorts before the position of a snapshot.
func testIncludedDuringSnapshot(t *testing.T, d *database) {
	d.exec(plain + fill + `CREATE TABLE a (id int PRIMARY KEY); INSERT INTO a VALUES (1); CREATE PUBLICATION dbz_publication FOR ALL TABLES`)
	s := d.start(onlyT()...)
	s.until(1)
	delete(s.Config, "table.include.list")
	s.restart()
	s.drain()
	s.verify(d, "shop.public.a", "TABLE a")
	s.verify(d, "shop.public.t", "TABLE t")
}

// testLockedTable checks that a migration on one table does not stall the changes of another.
func testLockedTable(t *testing.T, d *database) {
	d.exec(plain + `CREATE TABLE a (id int PRIMARY KEY)`)
	s := d.start()
	s.drain()
	migration := dial(t, d.server, "postgres")
	migration.exec(`BEGIN; ALTER TABLE a ADD more int`)
	d.exec(fill)
	s.drain()
	s.verify(d, "shop.public.t", "TABLE t")
	migration.exec(`COMMIT`)
}

// testAddedColumns checks that the default of a new field is the value of the existing rows.
func testAddedColumns(t *testing.T, d *database) {
	d.exec(plain + fill)
	s := d.start()
	s.drain()
	d.exec(`ALTER TABLE t ADD n serial; ALTER TABLE t ADD a int NOT NULL DEFAULT 3 + 4; ALTER TABLE t ALTER a SET DEFAULT 9; INSERT INTO t VALUES (9)`)
	fields := s.drain()[0].Value.Schema.Fields[1].Schema.Fields
	if n, a := fields[2].Schema, fields[3].Schema; !n.Optional || n.Default != nil || a.Optional || a.Default != int32(7) {
		t.Errorf("got the fields %+v and %+v", n, a)
	}
}

func testDroppedPublication(t *testing.T, d *database) {
	d.exec(plain + fill)
	s := d.start()
	s.drain()
	s.stop()
	d.exec(`DROP PUBLICATION dbz_publication; INSERT INTO t VALUES (9, 'unpublished')`)
	if _, err := s.TryOpen(); err == nil || !strings.Contains(err.Error(), "has no publication dbz_publication") {
		t.Fatalf("got error %v", err)
	}
	s.Config["snapshot.mode"] = "when_needed"
	s.restart()
	d.exec(standardChanges)
	s.drain()
	s.verify(d, "shop.public.t", "TABLE t")
}

// testIdentityChanged checks that a delete without the key is rejected, and does not delete row 0.
func testIdentityChanged(t *testing.T, d *database) {
	d.exec(`CREATE TABLE t (id int PRIMARY KEY, v text NOT NULL UNIQUE);` + fill)
	s := d.start()
	s.drain()
	s.stop()
	d.exec(`ALTER TABLE t REPLICA IDENTITY USING INDEX t_v_key; DELETE FROM t WHERE id = 3; ALTER TABLE t REPLICA IDENTITY DEFAULT`)
	s.Strict = false
	s.restart()
	if got := s.drain(); len(got) > 0 || len(s.Rejected) != 1 || !strings.Contains(s.Rejected[0].Error(), "does not contain the key column id") {
		t.Errorf("got the errors %v and the events\n%s", s.Rejected, texts(t, got))
	}
}

// testFullBuffer checks that a task that is not polled still sends status updates, and reports its
// backlog.
func testFullBuffer(t *testing.T, d *database) {
	peer.Heavy(t)
	d.exec(plain + `ALTER TABLE t ALTER v SET STORAGE EXTERNAL; ALTER ROLE cdc SUPERUSER; ALTER ROLE cdc SET wal_sender_timeout = '20s'`)
	s := d.start("database.user", "cdc")
	s.drain()
	d.exec(`INSERT INTO t SELECT n, repeat('x', 1 << 20) FROM generate_series(1, 24) n`)
	await := func(what string, done func() bool) {
		for began := time.Now(); !done(); d.exec(`SELECT pg_sleep(0.02)`) {
			if time.Since(began) > time.Minute {
				t.Fatal("there is no ", what)
			}
		}
	}
	await("full buffer", func() bool {
		return d.exec(`SELECT 1 FROM pg_stat_activity WHERE wait_event ILIKE 'WalSenderWriteData'`) != nil
	})
	full := d.exec(`SELECT clock_timestamp()`)[0]
	await("status update", func() bool { return d.exec(`SELECT 1 FROM pg_stat_replication WHERE reply_time > '`+full+`'`) != nil })
	for _, g := range []sdk.Gauge{sdk.RetainedWAL, sdk.SourceLagBytes} {
		await(string(g), func() bool { value, _ := s.Gauge(g); return value > 20<<20 })
	}
	s.until(len(s.records) + 1)
	if lag, _ := s.Gauge(sdk.SourceLag); lag == 0 {
		t.Error("the task reports no lag")
	}
	s.drain()
	if lag, _ := s.Gauge(sdk.SourceLag); lag != 0 || len(s.records) != 24 {
		t.Errorf("the lag is %v after %d records", lag, len(s.records))
	}
}

// testFailover checks a new slot and an existing slot.
func testFailover(t *testing.T, d *database) {
	d.exec(plain)
	existing := d.start("slot.name", "existing")
	existing.drain()
	existing.Config["slot.failover"] = "true"
	existing.restart()
	s := d.start("slot.failover", "true")
	if d.major() < 17 {
		if !strings.Contains(s.warnings.String(), "PostgreSQL 17") {
			t.Errorf("got warnings %q", &s.warnings)
		}
	} else if got := d.exec(`SELECT slot_name FROM pg_replication_slots WHERE failover`); len(got) != 2 {
		t.Errorf("the failover slots are %v", got)
	}
}

func testProperties(t *testing.T, d *database) {
	d.exec(plain + `CREATE PUBLICATION dbz_publication FOR TABLE t; GRANT SELECT ON t TO cdc; ALTER ROLE cdc NOREPLICATION; CREATE ROLE rds_replication; GRANT rds_replication TO cdc`)
	for _, c := range []struct{ properties, want string }{
		{"database.user cdc", ""},
		{"column.mask.with.3.chars public.t.id", "does not contain text"},
		{"column.mask.hash.CRC.with.salt.x public.t.v", "unknown hash algorithm CRC"},
		{"post.processors p p.type com.example.Other", "unknown post processor"},
		{"post.processors p", "ReselectColumnsPostProcessor"},
		{"p.type ReselectColumnsPostProcessor", "not listed in post.processors"},
		{"signal.enabled.channels jmx", "use source or kafka"},
		{"signal.enabled.channels kafka", "requires this property"},
		{"signal.data.collection public.t", "id, type and data"},
	} {
		if got := problems(t, config(d.server, strings.Fields(c.properties)...)); !strings.Contains(got, c.want) || c.want == "" && got != "" {
			t.Errorf("%s: got problems %q, want %q", c.properties, got, c.want)
		}
	}
}
