package sql_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/moldau/moldau/sql/internal/command"
	"github.com/moldau/moldau/sql/internal/sqltest"
)

const (
	strict = "SET 'moldau.sql.strict'='true';"

	caveatSources = `CREATE STREAM events (k INT KEY, v INT, x DOUBLE) WITH (KAFKA_TOPIC='events', FORMAT='JSON', PARTITIONS=2);
		CREATE TABLE names (k INT PRIMARY KEY, v INT) WITH (KAFKA_TOPIC='names', FORMAT='JSON', PARTITIONS=2);
		CREATE TABLE amounts (k INT PRIMARY KEY, v INT, x DOUBLE) WITH (KAFKA_TOPIC='amounts', VALUE_FORMAT='JSON', PARTITIONS=1);`
	splitKeys = "are treated as different keys if their bytes differ"
)

// The warnings must not depend on the records that a server has read since its start.
func TestEarlierQueriesWarn(t *testing.T) {
	cases := []struct{ kind, query, warning string }{
		{"TABLE", "SELECT v, SUM(x) FROM amounts GROUP BY v", "the query aggregates or ranks a table"},
		{"TABLE", "SELECT k, COUNT(*) FROM events GROUP BY k", "equal keys of EVENTS " + splitKeys},
		{"TABLE", "SELECT * FROM names", "equal keys of NAMES " + splitKeys},
		{"STREAM", "SELECT k, COUNT(*) OVER (PARTITION BY k ORDER BY ROWTIME) AS n FROM events", ""}, // it repartitions
		{"TABLE", "SELECT x, COUNT(*) FROM events GROUP BY x", "-0 and 0"},
		{"TABLE", "SELECT v, COLLECT_SET(k) FROM events GROUP BY v", "COLLECT_LIST or COLLECT_SET has no limit"},
		{"TABLE", "SELECT v, COUNT(*) FROM events GROUP BY v", ""},
		{"STREAM", "SELECT * FROM events", ""},
	}
	c := newCluster(t)
	s := c.start()
	s.run(caveatSources)
	for i, one := range cases {
		c.storeQuery(command.Rules04, one.kind, fmt.Sprint("old", i), " AS "+one.query+";")
	}
	c.storeQuery(command.Rules04, "TABLE", "limited", " AS SELECT v, COLLECT_SET(k) FROM events GROUP BY v;",
		"ksql.functions.collect_set.limit=5")
	must(t, s.Stop())

	log, err := os.Create(filepath.Join(t.TempDir(), "log"))
	must(t, err)
	defer log.Close()
	s.Server, err = sqltest.Start(c.brokers, log)
	must(t, err)
	defer func() { must(t, s.Stop()) }()
	status := s.run("SHOW QUERIES;", "create it again", "CTAS_LIMITED_11")
	for i, one := range cases {
		id := fmt.Sprintf("C%cAS_OLD%d_%d", one.kind[0], i, i+3)
		if one.warning == "" {
			lacks(t, status, id+": ")
			continue
		}
		contains(t, status, id+": "+one.warning)
		s.run("EXPLAIN "+id+";", "Warning: "+one.warning)
		await(t, one.warning, func() (string, bool) {
			text, _ := os.ReadFile(log.Name())
			return string(text), strings.Contains(string(text), id+` defect="`+one.warning)
		})
	}
	lacks(t, status, "CTAS_LIMITED_11: ")
}

func lacks(t *testing.T, text, part string) {
	t.Helper()
	if strings.Contains(text, part) {
		t.Errorf("%s is in %s", part, text)
	}
}

func TestStrictModeComparesKeysByValue(t *testing.T) {
	c := newCluster(t)
	s := c.start()
	s.run(caveatSources + strict + "CREATE TABLE counts AS SELECT k, COUNT(*) AS n FROM events GROUP BY k;")
	c.writeTo("events", 0, "1", "{}")
	c.writeTo("events", 1, " 1", "{}")
	s.awaitRows("SELECT n FROM counts;", "[2]")
	lacks(t, s.run("SHOW QUERIES;"), splitKeys)
	const join = " AS SELECT e.k, n.v FROM events e JOIN names n ON e.k = n.k;"
	s.run(strict+"CREATE STREAM joined"+join, splitKeys, "without strict mode") // ksqlDB joins these keys in place
	lacks(t, s.run("CREATE STREAM exact"+join), "without strict mode")
	c.storeQuery(command.Rules05, "STREAM", "unordered", join, "moldau.sql.watermarks=false")
	s.awaitResponse("SHOW QUERIES;", "can overtake the updates")
}

func TestStrictModeRetractsExactly(t *testing.T) {
	c := newCluster(t)
	s := c.start("ksql.query.retry.backoff.initial.ms=50", "ksql.query.retry.backoff.max.ms=50")
	s.run(caveatSources + strict + `CREATE TABLE sums AS SELECT v, SUM(x) AS total FROM amounts GROUP BY v;
		CREATE TABLE padded AS SELECT v, RPAD('', SUM(v), 'x') AS text FROM amounts GROUP BY v;`)
	c.write("amounts", "\x00\x00\x00\x01", `{"v":1100000,"x":1e100}`)
	c.write("amounts", "\x00\x00\x00\x02", `{"v":1100000,"x":1.5}`)
	c.write("amounts", "\x00\x00\x00\x01", `{"v":1100000,"x":1}`)
	s.awaitResponse("EXPLAIN CTAS_PADDED_4;", `"type":"SYSTEM"`)
	s.awaitRows("SELECT total FROM sums;", "[2.5]")
}

// Strict mode stops a query if an aggregate function fails, but a full collection must not stop it.
func TestStrictModeLimitsCollections(t *testing.T) {
	c := newCluster(t)
	s := c.start()
	s.run(caveatSources + `CREATE STREAM many AS SELECT k, v, EXPLODE(GENERATE_SERIES(1, v)) AS n FROM events;` + strict +
		"CREATE TABLE lists AS SELECT v, ARRAY_LENGTH(COLLECT_LIST(n)) AS total FROM many GROUP BY v;")
	c.write("events", "1", `{"v":10001}`)
	c.write("events", "1", `{"v":2}`)
	s.awaitRows("SELECT v, total FROM lists;", "[10001,null] [2,2]")
	s.run("EXPLAIN CTAS_LISTS_4;", "more than 10000 elements")
}

func TestStrictPullOmitsARowWithoutATimestamp(t *testing.T) {
	c := newCluster(t)
	s := c.start()
	s.run(caveatSources + strict + "CREATE TABLE timed WITH (TIMESTAMP='ms') AS SELECT k, SUM(CAST(v AS BIGINT)) AS ms FROM events GROUP BY k;")
	c.write("events", "1", `{"v":5}`)
	s.awaitRows("SELECT ms FROM timed;", "[5]")
	c.write("events", "1", `{"v":-9}`)
	s.awaitRows("SELECT ms FROM timed;", "")
}
