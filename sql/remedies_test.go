package sql_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/moldau/moldau/internal/protocol/clusterlevel"
	"github.com/moldau/moldau/sql/internal/command"
)

const uncheckedTables = "SET 'moldau.sql.check.tables'='false'"

func TestNewTableDoesNotInheritRows(t *testing.T) {
	c := newCluster(t)
	s := c.start()
	s.run(oneWay + "CREATE TABLE counts AS SELECT n, COUNT(*) AS c FROM clicks GROUP BY n;")
	c.write("clicks", "a", `{"n":50}`)
	s.awaitRows("SELECT * FROM counts;", "[50,1]")
	const tens = " TABLE counts AS SELECT n / 10 AS n, COUNT(*) AS c FROM clicks GROUP BY n / 10;"
	s.rejects("CREATE OR REPLACE"+tens, "drop COUNTS with DELETE TOPIC, and create it again")
	s.run("CREATE TABLE copy AS SELECT * FROM counts;")
	s.awaitRows("SELECT * FROM copy;", "[50,1]") // the row is in the topic
	s.run("DROP TABLE copy; DROP TABLE counts;")
	s.rejects("CREATE"+tens, "would remain as rows of the table", "DELETE TOPIC", "another KAFKA_TOPIC")
	for _, start := range []string{"auto.offset.reset", "moldau.sql.start.streams"} {
		s.rejects("SET '"+start+"'='earliest'; CREATE"+tens, "would remain as rows of the table", uncheckedTables)
	}
	s.run(uncheckedTables + "; CREATE" + tens + "DROP TABLE counts DELETE TOPIC;")
	s.run("CREATE" + tens + "CREATE TABLE second AS SELECT * FROM counts;")
	s.awaitRows("SELECT * FROM second;", "[5,1]")
}

func TestPrintedCorrectionWorks(t *testing.T) {
	const (
		change = "Correct the query with CREATE OR REPLACE"
		filter = "exclude them in WHERE"
	)
	cases := []struct{ kind, query, advice, want string }{
		{"STREAM", "SELECT page, 6 / n AS x FROM clicks %s", change, "[3] [6]"},
		{"STREAM", "SELECT page, 6 / n AS x FROM clicks %s PARTITION BY 6 / n", filter, "[3] [6]"},
		{"TABLE", "SELECT 6 / n AS x, COUNT(*) AS c FROM clicks %s GROUP BY 6 / n", filter, "[3] [6]"},
		{"TABLE", "SELECT n / 9 AS g, SUM(6 / n) AS x FROM clicks %s GROUP BY n / 9", filter, "[9]"},
		{"TABLE", "SELECT page, COUNT(DISTINCT 6 / n) AS x FROM clicks %s GROUP BY page", filter, "[2]"},
		{"TABLE", "SELECT page, COLLECT_LIST(6 / n) AS x FROM clicks %s GROUP BY page", filter, "[[6,3]]"},
	}
	c := newCluster(t)
	s := c.start()
	s.run(clicks)
	for i, x := range cases {
		s.run(fmt.Sprintf("CREATE %s out%d AS "+x.query+";", x.kind, i, ""))
	}
	s.run(strings.ReplaceAll(clicks, "clicks", "shared") +
		"INSERT INTO shared WITH (QUERY_ID='q') SELECT page, 6 / n AS n FROM clicks;")
	for _, n := range []int{1, 0, 2} {
		c.write("clicks", "a", fmt.Sprintf(`{"n":%d}`, n))
	}
	for i, x := range cases {
		s.awaitResponse(fmt.Sprintf("EXPLAIN C%cAS_OUT%d_%d;", x.kind[0], i, i+1), x.advice)
		s.run(fmt.Sprintf("CREATE OR REPLACE %s out%d AS "+x.query+";", x.kind, i, "WHERE n <> 0"))
	}
	for i, x := range cases {
		s.awaitRows(fmt.Sprintf("SELECT x FROM out%d;", i), x.want)
	}
	s.awaitResponse("EXPLAIN Q;", "division by zero. To keep such records")
}

func TestPrintedRemediesWorkBeforeFinalization(t *testing.T) {
	c := newCluster(t)
	c.reportLevel().Store(clusterlevel.Version05)
	s := c.start()
	s.run(clicks + "CREATE STREAM kept AS SELECT * FROM clicks;")
	s.run(strings.ReplaceAll(clicks, "clicks", "shared") +
		"INSERT INTO shared WITH (QUERY_ID='q') SELECT * FROM clicks;")
	c.write("clicks", "a", "not JSON")
	c.write("clicks", "a", `{"n":1}`)
	s.awaitResponse("EXPLAIN Q;", "moldau cluster finalize, and then run: RESUME Q")
	s.awaitResponse("EXPLAIN CSAS_KEPT_1;", "dead letter topic, run: ")
	s.run(s.printed("CSAS_KEPT_1", `dead letter topic, run: (.*?;) To skip`))
	s.awaitRows("SELECT n FROM kept;", "[1]")
	s.run("CREATE STREAM letters (text STRING) WITH (KAFKA_TOPIC='KEPT-dead-letters', VALUE_FORMAT='KAFKA');")
	s.awaitRows("SELECT text FROM letters;", `["not JSON"]`)
}

func TestStoppedJoinPrintsItsReplacement(t *testing.T) {
	c := newCluster(t)
	c.reportLevel().Store(clusterlevel.Version05)
	s := c.start()
	s.run(clicks + pages)
	for _, page := range strings.Fields("a b c d e f") {
		c.writeTo("pages", 0, page, `{"size":1}`)
		c.writeTo("clicks", 1, page, `{"n":1}`)
	}
	c.storeQuery(command.Rules05, "STREAM", "joined", sized)
	s.awaitResponse("EXPLAIN CSAS_JOINED_2;", "so the join would miss rows")
	s.run(s.printed("CSAS_JOINED_2", `complete results in a new topic, run: (.*?;) If all`))
	s.awaitRows("SELECT COUNT(size) FROM joined_2;", "[6]")
}
