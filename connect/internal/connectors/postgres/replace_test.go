package postgres_test

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/moldau/moldau/connect/sdk/sdktest"
)

const keyless = "CREATE TABLE t (id int, v text); ALTER TABLE t REPLICA IDENTITY FULL;"

// TestEarlierRows checks that a snapshot neither keeps nor repeats the rows that its topic already has.
func TestEarlierRows(t *testing.T) {
	eachVersion(t, func(t *testing.T, server *sdktest.Server) {
		for name, test := range map[string]func(*database){
			"reset": testResetOffsets, "killed": testKilledKeyless, "included": testIncludedKeyless,
			"partitions": testKeylessPartitions, "removed": testRemovedTable, "reset and removed": testResetRemoved,
		} {
			t.Run(name, func(t *testing.T) { test(emptyDatabase(t, server)) })
		}
	})
}

func (c *capture) expectOperations(want string) {
	c.T.Helper()
	if got := operations(c.drain()); got != want {
		c.T.Errorf("got the operations %q, want %q", got, want)
	}
}

func testResetOffsets(d *database) {
	for _, mode := range []string{"initial", "initial_only"} {
		for _, setup := range []string{plain, keyless} {
			d := emptyDatabase(d.t, d.server)
			d.exec(setup + fill)
			c := d.start("snapshot.mode", mode)
			c.expectOperations("r")
			c.stop()
			d.exec("INSERT INTO t VALUES (9, 'x'); DELETE FROM t WHERE id = 1")
			d.exec("SELECT pg_replication_slot_advance(slot_name, pg_current_wal_lsn()) FROM pg_replication_slots " +
				"WHERE NOT active")
			d.exec("INSERT INTO t VALUES (10, 'x')")
			clear(c.Offsets)
			c.restart()
			c.drain()
			c.verify(d, "shop.public.t", "TABLE t")
			c.Config["skipped.operations"] = "t"
			clear(c.Offsets)
			c.restart()
			if got := operations(c.drain()); got[0] != 'r' {
				d.t.Errorf("skipped.operations=t: got the operations %q", got)
			}
			c.stop()
		}
	}
}

func testKilledKeyless(d *database) {
	for seed := range uint64(3) {
		random, d := rand.New(rand.NewPCG(seed, 0)), emptyDatabase(d.t, d.server)
		d.exec(keyless + "INSERT INTO t SELECT n, 'v' FROM generate_series(0, 9) n")
		c := d.start()
		for i := range 4 {
			for range 1 + random.IntN(4) {
				c.store(c.poll())
			}
			d.exec(fmt.Sprintf("INSERT INTO t VALUES (%d, 'new'); DELETE FROM t WHERE id = %d", 20+i, i))
			c.restart()
		}
		c.drain()
		c.verify(d, "shop.public.t", "TABLE t")
		c.stop()
	}
}

func testIncludedKeyless(d *database) {
	d.exec(keyless + fill + "; CREATE TABLE a (id int PRIMARY KEY); CREATE PUBLICATION dbz_publication FOR ALL TABLES")
	c := d.start("table.include.list", "public.a")
	c.drain()
	d.exec("INSERT INTO t VALUES (9, 'x')")
	c.Config["table.include.list"] = "public.a,public.t"
	c.restart()
	c.expectOperations("r")
	d.exec("INSERT INTO t VALUES (10, 'x')")
	c.expectOperations("c")
	c.verify(d, "shop.public.t", "TABLE t")
}

func testKeylessPartitions(d *database) {
	d.exec("CREATE TABLE t (id int, v text) PARTITION BY LIST (id)")
	c := d.start("table.include.list", "public.t")
	c.drain()
	for _, step := range [][2]string{
		{"CREATE TABLE p1 PARTITION OF t FOR VALUES IN (1); INSERT INTO t VALUES (1, 'x')", "c"},
		{"CREATE TABLE p2 (LIKE t); ALTER TABLE t ATTACH PARTITION p2 FOR VALUES IN (2)", ""},
		{"INSERT INTO t VALUES (2, 'x')", "c"},
		{"CREATE TABLE p3 (LIKE t); INSERT INTO p3 VALUES (3, 'x'); ALTER TABLE t ATTACH PARTITION p3 " +
			"FOR VALUES IN (3); COMMIT; INSERT INTO t VALUES (3, 'y')", "tr"},
	} {
		c.stop()
		d.exec(step[0])
		c.restart()
		c.expectOperations(step[1])
		c.verify(d, "shop.public.t", "TABLE t")
	}
}

func testRemovedTable(d *database) {
	d.exec(plain + fill + "; CREATE TABLE a (id int PRIMARY KEY); INSERT INTO a VALUES (1)")
	c := d.start("snapshot.mode", "when_needed")
	c.drain()
	c.stop()
	d.exec("DROP TABLE t; DROP PUBLICATION dbz_publication")
	for range 2 {
		c.restart()
		c.store(c.poll())
	}
	c.drain()
	c.verify(d, "shop.public.t", "SELECT WHERE false")
	c.verify(d, "shop.public.a", "TABLE a")
}

func testResetRemoved(d *database) {
	d.exec(plain + fill + "; CREATE TABLE a (id int PRIMARY KEY); INSERT INTO a VALUES (1)")
	c := d.start("snapshot.mode", "initial_only")
	c.drain()
	c.stop()
	d.exec("ALTER TABLE t RENAME TO away")
	clear(c.Offsets)
	c.Config["table.exclude.list"] = "public.a"
	c.restart()
	c.drain()
	c.verify(d, "shop.public.t", "SELECT WHERE false")
	c.verify(d, "shop.public.a", "TABLE a")
}
