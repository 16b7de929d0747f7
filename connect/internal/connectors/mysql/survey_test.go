package mysql

import (
	"fmt"
	"testing"

	"github.com/moldau/moldau/internal/testkit/peer"
)

// TestStatusNamesOmissions has listed tables whose topics differ from them.
func TestStatusNamesOmissions(t *testing.T) {
	peer.Heavy(t)
	d := emptyDatabase(t, "mariadb", startServer(t, "mariadb").Port)
	d.exec("CREATE TABLE t (id int PRIMARY KEY)", "CREATE TABLE child LIKE t", "CREATE TABLE k (id varchar(3) PRIMARY KEY)", "INSERT INTO k VALUES ('1')")
	c := d.start()
	change := func(statement string) {
		d.exec(statement)
		c.drain()
		c.survey()
		c.drain()
	}
	change("ALTER TABLE child ADD CONSTRAINT f FOREIGN KEY (id) REFERENCES t (id) ON DELETE CASCADE")
	wantText(t, c.status(), "a foreign key of shop.child")
	change("ALTER TABLE child DROP FOREIGN KEY f")
	change("ALTER TABLE k MODIFY id varchar(9)")
	change("ALTER TABLE t MODIFY id bigint")
	c.expectHealthy()

	d.exec("ALTER TABLE k MODIFY id int")
	c.expect("k t null", `k r {"id":1}`)
	wantText(t, &c.log, "table shop.k has a new type in its record key")
	c.stop()

	c = d.start("table.include.list=shop.t,child,other.t", "database.include.list=shop")
	wantText(t, c.status(), "the entry child of table.include.list matches no table", "the table other.t is not captured")
}

// TestUnloggedValues changes the values of a table with statements that log no rows for it.
func TestUnloggedValues(t *testing.T) {
	peer.Heavy(t)
	for _, flavor := range []string{"mariadb", "mysql"} {
		t.Run(flavor, func(t *testing.T) {
			d := emptyDatabase(t, flavor, startServer(t, flavor).Port)
			d.exec("CREATE TABLE t (id int PRIMARY KEY, v decimal(5,2), at datetime(3))", "INSERT INTO t VALUES (1, 1.26, '1970-01-01 00:00:01.100')")
			testAlteredValues(d)
			testIndirectWrites(d)
			testHiddenTriggers(d)
			testToolNames(d)
		})
	}
}

func testAlteredValues(d *database) {
	c := d.start("decimal.handling.mode=string")
	defer c.stop()
	d.exec("ALTER TABLE t MODIFY v decimal(9,2), MODIFY id bigint")
	c.expect()
	for _, step := range [][2]string{
		{"MODIFY v decimal(9,1)", `"v":"1.3","at":1100`}, {"MODIFY at datetime", `"v":"1.3","at":1000`}, {"CHANGE v n int", `"n":1,"at":1000`},
		{"ADD serial int AUTO_INCREMENT UNIQUE", `"n":1,"at":1000,"serial":1`},
	} {
		d.exec("ALTER TABLE t " + step[0])
		c.expect(`t r {"id":1,` + step[1] + "}")
	}
	c.expectHealthy()
	c.Config["snapshot.mode"] = "no_data"
	c.restart()
	d.exec("ALTER TABLE t MODIFY at date")
	c.expect()
	wantText(d.T, c.status(), "gap 1: table shop.t may have new values in the column at")
}

func testIndirectWrites(d *database) {
	d.exec("CREATE VIEW v AS SELECT * FROM t", "CREATE TABLE u (id int)", "CREATE TRIGGER tr AFTER INSERT ON u FOR EACH ROW UPDATE t SET n = n + 1",
		"CREATE FUNCTION f() RETURNS int DETERMINISTIC BEGIN UPDATE t SET n = n + 1; RETURN 1; END", "CREATE DATABASE tools", "CREATE TABLE tools.heartbeat (id int)")
	d.exec("CREATE VIEW tools.v AS SELECT * FROM shop.t", "CREATE TABLE tools.u (id int)",
		"CREATE PROCEDURE tools.p() UPDATE shop.t SET n = n + 1",
		"CREATE TRIGGER tools.tr AFTER INSERT ON tools.u FOR EACH ROW CALL p()",
		"CREATE TRIGGER tools.harmless BEFORE INSERT ON tools.heartbeat FOR EACH ROW SET @workshop.n = 1")
	d.exec("CREATE TABLE tools.far (id int)",
		"CREATE TRIGGER tools.further AFTER INSERT ON tools.far FOR EACH ROW INSERT INTO tools.u SET id = 1")
	for statement, object := range map[string]string{
		"UPDATE v SET n = n + 1": "shop.v", "INSERT INTO u VALUES (1)": "shop.u", "DO f()": "shop.f",
		"UPDATE tools.v SET n = n + 1": "tools.v", "INSERT INTO tools.u VALUES (1)": "tools.u",
		"INSERT INTO tools.far VALUES (1)":                 "tools.far",
		"INSERT INTO tools.heartbeat VALUES (shop.`f` ())": "tools.heartbeat",
	} {
		c := d.start("table.include.list=shop.t")
		d.exec("SET binlog_format = STATEMENT", "INSERT INTO tools.heartbeat VALUES (1)", "REPLACE INTO tools.heartbeat (id) SELECT COUNT(*) FROM t",
			"DELETE FROM tools.heartbeat ORDER BY id, id LIMIT 1", "UPDATE tools.heartbeat h JOIN tools.heartbeat g USING (id) SET h.id = 2",
			"INSERT INTO tools.heartbeat VALUES (1)", "DELETE t FROM tools.heartbeat t WHERE id = 1", "DELETE FROM h.* USING tools.heartbeat AS h JOIN shop.t")
		c.expect()
		c.expectHealthy()
		d.exec(statement, "SET binlog_format = ROW")
		c.expectStop("gap 1: a session without binlog_format=ROW has used " + object)
		c.stop()
	}
	c := d.start("table.include.list=shop.t")
	d.exec("USE tools", "SET binlog_format = STATEMENT", "DELETE FROM x USING shop.t AS x", "SET binlog_format = ROW", "USE shop")
	wantText(d.T, fmt.Sprint(c.tryDrain()), "a change to shop.t was logged as a statement")
}

// testHiddenTriggers has a user who sees the triggers of only one table.
func testHiddenTriggers(d *database) {
	d.exec("CREATE USER reader IDENTIFIED BY 'secret'", "GRANT TRIGGER ON tools.heartbeat TO reader",
		"GRANT SELECT, RELOAD, REPLICATION SLAVE, REPLICATION CLIENT ON *.* TO reader")
	c := d.start("table.include.list=shop.t", "database.user=reader")
	defer c.stop()
	d.exec("SET binlog_format = STATEMENT", "INSERT INTO tools.heartbeat VALUES (1)")
	c.expect()
	c.expectHealthy()
	d.exec("INSERT INTO tools.u VALUES (1)", "SET binlog_format = ROW")
	c.expectStop("gap 1: a session without binlog_format=ROW has used tools.u")
}

// testToolNames renames a table to the name that gh-ost uses, with and without a successor.
func testToolNames(d *database) {
	d.exec("CREATE TABLE a (id int PRIMARY KEY)", "INSERT INTO a VALUES (1)")
	c := d.start("table.include.list=shop.a")
	defer c.stop()
	d.exec("CREATE TABLE _a_gho LIKE a", "INSERT INTO _a_gho SELECT * FROM a")
	d.exec("RENAME TABLE a TO _a_del", "RENAME TABLE _a_gho TO a")
	c.expect()
	d.exec("RENAME TABLE a TO _a_old")
	c.expect("a t null")
}
