package exec_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/moldau/moldau/sql/internal/ast"
	"github.com/moldau/moldau/sql/internal/exec"
	"github.com/moldau/moldau/sql/internal/parser"
	"github.com/moldau/moldau/sql/internal/plan"
	"github.com/moldau/moldau/streams/streamstest"
)

// timedSources take their event time from a column.
var timedSources = []string{
	"CREATE STREAM e (k STRING KEY, ts BIGINT) WITH (kafka_topic='e', format='DELIMITED', timestamp='ts');",
	"CREATE TABLE v (k STRING PRIMARY KEY, n INT, ts BIGINT) WITH (kafka_topic='v', format='DELIMITED', timestamp='ts');",
}

// replayCase is a query, its input, and its results as "key value".
type replayCase struct {
	name, query string
	repartition bool
	input, want []string
}

// run returns the results of a live run (seed 0), a backlog (seed 1), or a backlog with faults.
func (c replayCase) run(t *testing.T, seed uint64, batches bool) (results []string) {
	s := newSession(t, streamstest.Partitions(partitions))
	s.rules = exec.Rules{Watermarks: true, Ordered: true, Tombstones: true, Multisets: true, Batches: batches}
	if seed > 1 {
		s.options = append(s.options, streamstest.Faults(seed))
	}
	for _, line := range timedSources {
		s.line(line)
	}
	s.env.Settings = map[string]string{"moldau.sql.repartition.sources": fmt.Sprint(c.repartition)}
	s.line(c.query)
	if seed == 0 {
		for _, line := range c.input {
			s.line(line)
			s.driver.Restart()
		}
	} else {
		s.driver.Backlog(func() {
			for _, line := range c.input {
				s.line(line)
			}
		})
	}
	for range 4 { // the last rows wait for idle partitions
		s.driver.Advance(time.Minute)
	}
	s.printOutputs()
	for line := range strings.Lines(s.out.String()) {
		results = append(results, strings.Join(strings.Fields(line)[1:3], " "))
	}
	return slices.Sorted(slices.Values(results))
}

func (c replayCase) check(t *testing.T) {
	t.Run(c.name, func(t *testing.T) {
		for seed := range uint64(4) {
			for _, batches := range []bool{false, true} {
				got := c.run(t, seed, batches)
				if !slices.Equal(got, slices.Sorted(slices.Values(c.want))) {
					t.Errorf("seed %d, batches %t:\ngot  %q\nwant %q", seed, batches, got, c.want)
				}
			}
		}
	})
}

func TestTombstonesWithoutEventTime(t *testing.T) {
	const join = "CREATE STREAM out AS SELECT e.k, e.ts, v.n FROM e LEFT JOIN v ON e.k = v.k;"
	for _, repartition := range []bool{false, true} {
		for _, c := range []replayCase{{
			name: "record timestamps are far from event time", query: join,
			input: []string{"v a 1,100 9000000", "v a - 9000500", "e a 110 9000600", "v a 2,120 9000700", "e a 130 9000800"},
			want:  []string{"a 110,", "a 130,2"},
		}, {
			name: "record timestamps follow event time", query: join,
			input: []string{"v a 1,100 105", "e a 200 205", "v a - 305", "e a 400 405", "v a 2,500 505", "e a 600 605"},
			want:  []string{"a 200,1", "a 400,", "a 600,2"},
		}, {
			name: "a key returns with an earlier event time", query: "CREATE TABLE out AS SELECT k, n FROM v;",
			input: []string{"v a 1,100 9000000", "v a - 9000000", "v a 2,50 9000000"},
			want:  []string{"a 1", "a -", "a 2"},
		}} {
			c.name, c.repartition = fmt.Sprint(c.name, ", repartitioned: ", repartition), repartition
			c.check(t)
		}
	}
}

func TestStreamJoinsEarlierRowsOfDerivedTable(t *testing.T) {
	for _, c := range []struct{ from, table string }{
		{"r", "SELECT g, COUNT(*) AS n FROM r GROUP BY g"},
		{"r", "SELECT g, COUNT(DISTINCT n) AS n FROM r GROUP BY g"},
		{"r", "SELECT g, COUNT(*) AS n FROM (SELECT DISTINCT g, n FROM r) GROUP BY g"},
		{"r", "SELECT g, n FROM (SELECT g, n, ROW_NUMBER() OVER (PARTITION BY g ORDER BY n DESC) AS i FROM r) WHERE i = 1"},
		{"r", "SELECT g, SUM(n) AS n FROM (SELECT k, g, COUNT(*) AS n FROM r GROUP BY k, g) GROUP BY g"},
		{"t", "SELECT g, MAX(n) AS n FROM t GROUP BY g"},
		{"t", "SELECT g, n FROM (SELECT g, n, ROW_NUMBER() OVER (PARTITION BY g ORDER BY n DESC) AS i FROM t) WHERE i = 1"},
	} {
		x := replayCase{name: c.table, query: "CREATE STREAM out AS SELECT s.g, s.n AS i, c.n FROM s LEFT JOIN (" + c.table + ") c ON s.g = c.g;"}
		for i := 1; i <= 12; i++ {
			x.input = append(x.input, fmt.Sprintf("%s k%d x,%d %d", c.from, i%7, i, 20*i), fmt.Sprintf("s k%d x,%[1]d %d", i, 20*i+10))
			x.want = append(x.want, fmt.Sprintf("x %d,%[1]d", i))
		}
		x.check(t)
	}
}

func TestStreamJoinsEarlierRowsOfForeignKeyJoin(t *testing.T) {
	c := replayCase{name: "moving", query: "CREATE STREAM out AS SELECT s.g, s.n AS i, c.n FROM s LEFT JOIN (SELECT t.k AS k, u.n AS n FROM t JOIN u ON t.g = u.k) c ON s.g = c.k;"}
	for i := 1; i <= 12; i++ {
		c.input = append(c.input, fmt.Sprintf("u f%d g,%d %d", i/2, i, 20*i), fmt.Sprintf("t x f%d,0 %d", i/2, 20*i+1), fmt.Sprintf("s k%d x,%[1]d %d", i, 20*i+10))
		c.want = append(c.want, fmt.Sprintf("x %d,%[1]d", i))
	}
	c.check(t)
}

func TestStreamJoinsEarlierRowsOfRepartitionedJoin(t *testing.T) {
	c := replayCase{name: "many keys", query: `CREATE STREAM out AS SELECT s.k, s.n AS i, c.n FROM s
LEFT JOIN (SELECT t.k AS k, x.n AS n FROM t JOIN (SELECT g, MAX(n) AS n FROM r GROUP BY g) x ON t.k = x.g) c ON s.k = c.k;`}
	for i := range 30 {
		key := fmt.Sprint("k", i%9)
		c.input = append(c.input, fmt.Sprintf("t %s g,0 %d", key, 20*i), fmt.Sprintf("r a %s,%d %d", key, i, 20*i+1), fmt.Sprintf("s %s g,%d %d", key, i, 20*i+10))
		c.want = append(c.want, fmt.Sprintf("%s %d,%[2]d", key, i))
	}
	c.check(t)
}

// TestJoinedAggregateOfUnorderedTable fails if sorting removes a row from its group before it adds it.
func TestJoinedAggregateOfUnorderedTable(t *testing.T) {
	replayCase{
		name: "MAX", query: "CREATE STREAM out AS SELECT s.g, c.n FROM s LEFT JOIN (SELECT g, MAX(n) AS n FROM (SELECT * FROM t) GROUP BY g) c ON s.g = c.g;",
		input: []string{"t a x,9 30", "t a x,8 20", "t a x,1 10", "s a x,0 40"}, want: []string{"x 1"},
	}.check(t)
}

func TestWindowOverDistinct(t *testing.T) {
	c := replayCase{name: "tumbling", query: `CREATE TABLE out AS SELECT g, COUNT(*) AS n FROM (SELECT DISTINCT g, n FROM s)
WINDOW TUMBLING (SIZE 10 MILLISECONDS, GRACE PERIOD 0 SECONDS) GROUP BY g EMIT FINAL;`}
	for i := range 6 {
		for j := range i + 1 {
			c.input = append(c.input, fmt.Sprintf("s k%d x,%d %d", i+j, j, 10*i))
		}
		c.want = append(c.want, fmt.Sprintf("x@%d 1", 10*i))
	}
	c.input = append(c.input, "s k x,0 1000")
	c.check(t)
}

func TestWithoutHistory(t *testing.T) {
	for table, want := range map[string]string{
		"SELECT t.k AS k, u.n AS n FROM t JOIN u ON t.g = u.k":                                        "",
		"SELECT s.k AS k, COUNT(*) AS n FROM s LEFT JOIN r WITHIN 1 SECOND ON s.k = r.k GROUP BY s.k": "an outer join of streams",
		"SELECT g AS k, COUNT(*) AS n FROM r GROUP BY g":                                              "",
		"SELECT k, MAX(p) AS n FROM (SELECT k, LAG(n) OVER (PARTITION BY g) AS p FROM r) GROUP BY k":  "OVER across partitions",
		"SELECT k, n FROM timed": "a TIMESTAMP column, which a tombstone lacks",
	} {
		s := newSession(t)
		s.line("CREATE TABLE timed (k STRING PRIMARY KEY, n BIGINT) WITH (kafka_topic='timed', format='DELIMITED', timestamp='n');")
		stmt, err := parser.Parse("SELECT s.k, x.n FROM s JOIN ("+table+") x ON s.k = x.k EMIT CHANGES;", parser.Options{})
		s.must(err)
		q, err := plan.Select(s.env, stmt.(*ast.Query))
		s.must(err)
		if got, _ := exec.WithoutHistory(q); got != want {
			t.Errorf("%s: got %q, want %q", table, got, want)
		}
	}
}
