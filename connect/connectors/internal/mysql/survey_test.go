package mysql

import (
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
	c.expect(`k r {"id":1}`)
	wantText(t, c.status(), "gap 1: table shop.k has a new type in its record key")
	c.stop()

	c = d.start("table.include.list=shop.t,child,other.t", "database.include.list=shop")
	wantText(t, c.status(), "the entry child of table.include.list matches no table", "the table other.t is not captured")
}
