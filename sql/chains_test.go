package sql_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/moldau/moldau/sql/internal/command"
	"github.com/moldau/moldau/sql/internal/setting"
)

const (
	uncheckedChains = "SET 'moldau.sql.check.chains'='false'"
	outOfOrder      = "its backlog can make them late"
	perMinute       = " AS SELECT n, COUNT(*) AS c FROM %s " +
		"WINDOW TUMBLING (SIZE 1 MINUTE, GRACE PERIOD 7 DAYS) GROUP BY n;"
)

func TestChainThatCanReorderIsRejected(t *testing.T) {
	s := newCluster(t).start()
	s.run(clicks + pages + `CREATE STREAM kept AS SELECT * FROM clicks WHERE n > 0;
		CREATE STREAM moved WITH (PARTITIONS=1) AS SELECT * FROM clicks PARTITION BY n;
		CREATE STREAM passed AS SELECT * FROM moved;
		CREATE TABLE sums AS SELECT page, SUM(n) AS n FROM clicks GROUP BY page;
		CREATE STREAM updates (page STRING KEY, n BIGINT) WITH (KAFKA_TOPIC='SUMS', VALUE_FORMAT='JSON');`)
	for _, name := range []string{"kept", "moved", "passed", "updates"} {
		s.rejects("CREATE TABLE counts"+fmt.Sprintf(perMinute, name), outOfOrder, "as one query", uncheckedChains)
	}
	const pairs = "CREATE STREAM pairs AS SELECT a.page, a.n FROM clicks a JOIN "
	s.rejects(pairs+"kept b WITHIN 1 HOUR GRACE PERIOD 1 DAY ON a.page = b.page;", "the records of KEPT")
	s.rejects("CREATE STREAM sized AS SELECT c.page, size FROM moved c JOIN pages p ON c.page = p.page;", outOfOrder)

	s.rejects(pairs+"sums b ON a.page = b.page;", "a query writes SUMS", "a subquery for the table", uncheckedChains)
	s.run(pairs + "(SELECT page, SUM(n) AS n FROM clicks GROUP BY page) b ON a.page = b.page;")
	lacks(t, s.run("CREATE TABLE totals AS SELECT n, COUNT(*) AS c FROM moved GROUP BY n;"), outOfOrder)
	const subquery = "(SELECT * FROM clicks PARTITION BY n) moved"
	lacks(t, s.run("CREATE TABLE whole"+fmt.Sprintf(perMinute, subquery)), outOfOrder)

	counts := "TABLE counts" + fmt.Sprintf(perMinute, "moved")
	s.run(uncheckedChains+"; CREATE "+counts, outOfOrder)
	s.run("CREATE OR REPLACE " + counts)
	s.run("SHOW QUERIES;", outOfOrder)
}

// The query before it can stop, and its source can gain partitions.
func TestChainOverOnePartitionIsRejected(t *testing.T) {
	s := newCluster(t).start()
	s.run(oneWay + "CREATE STREAM kept AS SELECT * FROM clicks;")
	s.rejects("CREATE TABLE counts"+fmt.Sprintf(perMinute, "kept"), outOfOrder)
}

func TestNewWriterCannotDelayTheInputOfAWindow(t *testing.T) {
	s := newCluster(t).start()
	s.run(oneWay + "CREATE STREAM more (page STRING KEY, n INT) WITH (KAFKA_TOPIC='more', VALUE_FORMAT='JSON', " +
		"PARTITIONS=1);")
	lacks(t, s.run("CREATE TABLE counts"+fmt.Sprintf(perMinute, "clicks")), outOfOrder)
	const insert = "INSERT INTO clicks SELECT * FROM more;"
	s.rejects(insert, "the input records of a running query", outOfOrder)
	s.run(uncheckedChains+";"+insert, outOfOrder)
}

func TestQueriesBehindAStoppedQueryWarn(t *testing.T) {
	c := newCluster(t)
	s := c.start()
	s.run(oneWay + `CREATE STREAM kept AS SELECT * FROM clicks;
		CREATE TABLE sums AS SELECT page, SUM(n) AS n FROM kept GROUP BY page;`)
	c.write("clicks", "a", `{"n":1}`)
	s.awaitRows("SELECT n FROM sums;", "[1]")
	c.write("clicks", "a", "no JSON")
	for query, want := range map[string]string{
		"SELECT SUM(n) FROM kept;": "KEPT may be outdated: its query CSAS_KEPT_1 has failed",
		"SELECT SUM(n) FROM sums;": "SUMS may be outdated: a query that computes its input has stopped",
		"SELECT n FROM sums;":      "SUMS may be outdated: a query that computes its input has stopped",
	} {
		await(t, want, func() (string, bool) {
			inline := object{setting.InlineWarnings: true}
			_, got := s.post("/query", typeV1, object{"ksql": query, "streamsProperties": inline})
			return got, strings.Contains(got, want)
		})
	}
}

func TestStoredChainContinuesWithAWarning(t *testing.T) {
	c := newCluster(t)
	s := c.start()
	s.run(clicks + "CREATE STREAM kept AS SELECT * FROM clicks WHERE n > 0;")
	c.storeQuery(command.Rules05, "TABLE", "counts", fmt.Sprintf(perMinute, "kept"))
	s.run("CREATE STREAM unrelated AS SELECT * FROM clicks;")
	c.write("clicks", "a", `{"n":1}`)
	s.awaitRows("SELECT c FROM counts;", "[1]")
	s.run("SHOW QUERIES;", outOfOrder)
}
