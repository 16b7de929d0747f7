package mysql

import (
	"fmt"
	"slices"

	"github.com/moldau/moldau/connect/sdk"
)

func testResetOffsets(d *database) {
	d.exec("CREATE TABLE t (id int PRIMARY KEY)", "CREATE TABLE unused LIKE t", "INSERT INTO t VALUES (1), (2)")
	c := d.start()
	d.exec("DELETE FROM t WHERE id = 1")
	clear(c.Offsets)
	c.restart()
	c.expect("t t null", `t r {"id":2}`)
	c.Config["skipped.operations"] = "t"
	clear(c.Offsets)
	c.restart()
	c.expect(`t r {"id":2}`)
	delete(c.Config, "skipped.operations")
	c.stop()
	d.exec("DROP TABLE t")
	clear(c.Offsets)
	c.restart()
	c.expect("t t null")

	d.exec("CREATE TABLE `a$b` (id int PRIMARY KEY)", "INSERT INTO `a$b` VALUES (1)")
	c.expect(`a_b c {"id":1}`)
	c.Config["table.exclude.list"] = `.*\.a\$b` // the name in its topic is not excluded
	clear(c.Offsets)
	c.restart()
	c.expect("t t null")
}

// verifyInserts is like verify for a table with one column and no key, from which no row is deleted.
func (d *database) verifyInserts(records []sdk.Record, table string) {
	d.Helper()
	var got []string
	for _, r := range records {
		switch {
		case r.Topic != "db.shop."+table:
		case r.Truncate != nil:
			got = nil
		default:
			got = append(got, fmt.Sprint(after(r).Values[0]))
		}
	}
	want := d.query("SELECT * FROM " + table)
	slices.Sort(got)
	slices.Sort(want)
	if !slices.Equal(got, want) {
		d.Errorf("the replica of %s has %v, want %v", table, got, want)
	}
}

// testKeyless checks that snapshots repeat no row of a table without a key.
func testKeyless(d *database) {
	d.exec("CREATE TABLE t (id int)", "CREATE TABLE u LIKE t", "CREATE TABLE later LIKE t",
		"INSERT INTO t VALUES "+numbers(1, 9, "(%d)"), "INSERT INTO u VALUES (1)", "INSERT INTO later VALUES (1)")
	c := d.prepare("max.batch.size=2", "table.exclude.list=shop.later")
	for kill := range 2 {
		c.restart()
		c.pollUntil(len(c.records) + 3)
		d.exec(fmt.Sprintf("INSERT INTO t VALUES (%d); INSERT INTO u VALUES (%[1]d)", 10+kill))
	}
	c.restart()
	c.drain()
	d.verifyInserts(c.records, "t")
	d.verifyInserts(c.records, "u")

	d.exec("INSERT INTO later VALUES (2)")
	c.Config["table.exclude.list"] = ""
	c.restart()
	c.expect(`later r {"id":1}`, `later r {"id":2}`)
	d.exec("INSERT INTO later VALUES (3)")
	c.expect(`later c {"id":3}`)
	c.expectHealthy()
}

// testRemovedTable loses the history in which a table has existed.
func testRemovedTable(d *database) {
	d.exec("CREATE TABLE t (id int PRIMARY KEY)", "INSERT INTO t VALUES (1)")
	c := d.start("snapshot.mode=when_needed")
	c.stop()
	d.exec("DROP TABLE t")
	d.resetBinlog()
	c.restart()
	c.expect("t t null")
	c.restart()
	c.expect()
}
