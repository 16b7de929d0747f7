package postgres_test

import (
	"testing"

	"github.com/moldau/moldau/connect/internal/connectors/postgres"
	"github.com/moldau/moldau/connect/sdk/sdktest"
)

// settle reads until the connector no longer surveys the database.
func (c *capture) settle() {
	c.T.Helper()
	for range 10 {
		before := postgres.LastSurvey(c.Task)
		c.drain()
		if postgres.LastSurvey(c.Task) == before {
			return
		}
	}
	c.T.Fatal("the connector keeps surveying an unchanged database")
}

// Each statement changes as few catalogs as possible, so that the test notices a catalog that is not watched.
func TestSurveysFollowTheCatalog(t *testing.T) {
	eachVersion(t, func(t *testing.T, server *sdktest.Server) {
		d := emptyDatabase(t, server)
		d.exec(`CREATE TYPE mood AS ENUM ('a'); CREATE TYPE pair AS (x int);
			CREATE TABLE t (id int PRIMARY KEY, v text DEFAULT 'a', m mood, p pair);
			CREATE TABLE parent (id int); CREATE TABLE child (id int) INHERITS (parent);
			CREATE PUBLICATION others`)
		c := d.start("table.include.list", "public.t")
		for _, test := range []struct {
			statement string
			surveys   bool
		}{
			{"SELECT 1", false},
			{"INSERT INTO t VALUES (1); UPDATE t SET v = 'b'; DELETE FROM t", false},
			{"ANALYZE t", false},
			{"CREATE TEMP TABLE scratch (id serial PRIMARY KEY, n int DEFAULT 1 CHECK (n > 0))", false},
			{"DROP TABLE scratch", false},
			{"ALTER TABLE t RENAME v TO w", true},
			{"ALTER TABLE t ALTER w SET DEFAULT 'c'", true},
			{"ALTER TYPE mood RENAME VALUE 'a' TO 'b'", true},
			{"ALTER TYPE pair RENAME ATTRIBUTE x TO y", true},
			{"GRANT SELECT ON t TO cdc", true},
			{"GRANT USAGE ON SCHEMA public TO cdc", true},
			{"GRANT CREATE ON DATABASE postgres TO cdc", true},
			{"ALTER ROLE cdc BYPASSRLS", true},
			{"GRANT pg_monitor TO cdc", true},
			{"ALTER PUBLICATION others ADD TABLE t", true},
			{"ALTER PUBLICATION others SET (publish = 'insert')", true},
			{"ALTER TABLE child NO INHERIT parent", true},
			{"VACUUM FULL t", true},
		} {
			c.settle()
			before := postgres.LastSurvey(c.Task)
			d.exec(test.statement)
			c.drain()
			if surveyed := postgres.LastSurvey(c.Task) != before; surveyed != test.surveys {
				t.Errorf("%s: surveyed is %t", test.statement, surveyed)
			}
		}
	})
}

// Rows that are older than the last check prove that a partition was not truncated, also if that check was no survey.
func TestRewriteAfterSkippedSurveys(t *testing.T) {
	d := emptyDatabase(t, sdktest.Postgres(t))
	d.exec(`CREATE TABLE t (id int PRIMARY KEY) PARTITION BY RANGE (id); CREATE TABLE low PARTITION OF t DEFAULT`)
	c := d.start("publish.via.partition.root", "true")
	c.settle()
	d.exec("INSERT INTO t VALUES (1)")
	c.settle()
	d.exec("VACUUM FULL t")
	if ops := operations(c.drain()); ops != "" {
		t.Errorf("VACUUM FULL has caused the operations %q", ops)
	}
}
