package exec_test

import (
	"fmt"
	"runtime"
	"strings"
	"testing"

	"github.com/moldau/moldau/sql/internal/exec"
)

// TestCostFollowsTheInput compares the number and the size of each operator's allocations for two sizes of
// input. All rows are in one group, and an operator that handles a whole group for each row allocates for
// that. With -v, it prints the ratios.
func TestCostFollowsTheInput(t *testing.T) {
	const small, factor = 150, 10
	for _, c := range [][2]string{
		{"filter and projection", "CREATE STREAM out AS SELECT k, n + 1 FROM s WHERE n % 2 = 0"},
		{"table function", "CREATE STREAM out AS SELECT k, EXPLODE(ARRAY[n, n]) FROM s"},
		{"PARTITION BY", "CREATE STREAM out AS SELECT * FROM s PARTITION BY g"},
		{"UNION ALL", "CREATE STREAM out AS SELECT * FROM s UNION ALL SELECT * FROM r"},
		{"DISTINCT", "CREATE STREAM out AS SELECT DISTINCT g, n FROM s"},
		{"table: filter and projection", "CREATE TABLE out AS SELECT k, n + 1 FROM t WHERE n % 2 = 0"},
		{"table: DISTINCT", "CREATE TABLE out AS SELECT g, n, 1 AS one FROM (SELECT DISTINCT g, n FROM t)"},
		{"table: sums", "CREATE TABLE out AS SELECT g, SUM(n), AVG(n) FROM t GROUP BY g"},
		{"table: MIN and MAX", "CREATE TABLE out AS SELECT g, MAX(n), MIN(k) FROM t GROUP BY g"},
		{"table: TOPK", "CREATE TABLE out AS SELECT g, TOPK(n, 3)[1], TOPKDISTINCT(n, 3)[1] FROM t GROUP BY g"},
		{"table: DISTINCT aggregates", "CREATE TABLE out AS SELECT g, COUNT(DISTINCT n), SUM(DISTINCT n), COUNT_DISTINCT(k) FROM t GROUP BY g"},
		{"table: ATTR", "CREATE TABLE out AS SELECT g, ATTR(n) FROM t GROUP BY g"},
		{"table: top N", "CREATE TABLE out AS SELECT g, i, k FROM (SELECT *, ROW_NUMBER() OVER (PARTITION BY g ORDER BY n DESC) AS i FROM t) WHERE i <= 3"},
		{"table join", "CREATE TABLE out AS SELECT t.k, u.n FROM t JOIN u ON t.k = u.k"},
		{"foreign-key join", "CREATE TABLE out AS SELECT t.k, u.n FROM t JOIN u ON 'k' + CAST(t.n AS STRING) = u.k"},
		{"aggregates", "CREATE TABLE out AS SELECT g, MAX(n), COUNT(DISTINCT n), LATEST_BY_OFFSET(n), TOPK(n, 3)[1] FROM s GROUP BY g"},
		{"ATTR", "CREATE TABLE out AS SELECT g, ATTR(n) FROM s GROUP BY g"},
		{"collections with a limit", "CREATE TABLE out AS SELECT g, COLLECT_LIST(n)[1], COLLECT_SET(n)[1] FROM s GROUP BY g"},
		{"HISTOGRAM of 10 values", "CREATE TABLE out AS SELECT g, HISTOGRAM(CAST(n % 10 AS STRING))['1'] FROM s GROUP BY g"},
		{"top N", "CREATE TABLE out AS SELECT g, i, k FROM (SELECT *, ROW_NUMBER() OVER (PARTITION BY g ORDER BY n DESC) AS i FROM s) WHERE i <= 3"},
		{"tumbling: DISTINCT aggregates", "CREATE TABLE out AS SELECT g, COUNT(DISTINCT n) FROM s WINDOW TUMBLING (SIZE 1 HOUR) GROUP BY g"},
		{"tumbling: EMIT FINAL", "CREATE TABLE out AS SELECT k, COUNT(*) FROM s WINDOW TUMBLING (SIZE 100 MILLISECONDS) GROUP BY k EMIT FINAL"},
		{"hopping", "CREATE TABLE out AS SELECT g, COUNT(*) FROM s WINDOW HOPPING (SIZE 1 SECOND, ADVANCE BY 500 MILLISECONDS) GROUP BY g"},
		{"hopping: DISTINCT aggregates", "CREATE TABLE out AS SELECT g, COUNT(DISTINCT n) FROM s WINDOW HOPPING (SIZE 1 HOUR, ADVANCE BY 30 MINUTES) GROUP BY g"},
		{"sessions", "CREATE TABLE out AS SELECT g, COUNT(*) FROM s WINDOW SESSION (1 MILLISECOND) GROUP BY g"},
		{"sessions: DISTINCT aggregates", "CREATE TABLE out AS SELECT g, COUNT(DISTINCT n) FROM s WINDOW SESSION (1 SECOND) GROUP BY g"},
		{"OVER", "CREATE STREAM out AS SELECT k, LAG(n) OVER (PARTITION BY g), SUM(n) OVER (PARTITION BY g), MAX(n) OVER (PARTITION BY g ROWS 5 PRECEDING) FROM s"},
		{"OVER: DISTINCT and ATTR", "CREATE STREAM out AS SELECT k, COUNT(DISTINCT n) OVER (PARTITION BY g), ATTR(n) OVER (PARTITION BY g) FROM s"},
		{"stream join", "CREATE STREAM out AS SELECT s.g, r.n FROM s LEFT JOIN r WITHIN 10 MILLISECONDS GRACE PERIOD 1 HOUR ON s.g = r.g"},
		{"stream-table join", "CREATE STREAM out AS SELECT s.g, t.n FROM s LEFT JOIN t ON s.g = t.k"},
		{"query that ends: ORDER BY", "SELECT k, n FROM s ORDER BY n DESC"},
		{"query that ends: join and GROUP BY", "SELECT s.n, COUNT(*) FROM s LEFT JOIN t ON s.k = t.k GROUP BY s.n"},
	} {
		a, b := costOf(t, c[1], small), costOf(t, c[1], factor*small)
		count, size := b.allocations/a.allocations, b.bytes/a.bytes
		t.Logf("%-36s %5.1f times the allocations, %5.1f times the bytes", c[0], count, size)
		if count > 1.5*factor || size > 2*factor { // slices and maps grow in leaps
			t.Errorf("%s costs too much for %d times the input", c[1], factor)
		}
	}
}

type cost struct{ allocations, bytes float64 }

// costOf inserts n rows into each source, and deletes the largest rows first.
func costOf(t *testing.T, statement string, n int) cost {
	s := newSession(t)
	s.rules = exec.Rules{Watermarks: true, Multisets: true, Ordered: true}
	s.env.Settings = map[string]string{"ksql.functions.collect_list.limit": "10", "ksql.functions.collect_set.limit": "10"}
	for i := range 2 * n {
		for _, topic := range []string{"s", "r", "t", "u"} {
			line := fmt.Sprintf("%s k%d g,%[2]d %d", topic, i, 10*i)
			if i >= n {
				line = fmt.Sprintf("%s k%d - %d", topic, 2*n-1-i, 10*i)
			}
			s.line(line)
		}
	}
	var before, after runtime.MemStats
	if strings.HasPrefix(statement, "SELECT") {
		runtime.ReadMemStats(&before)
		s.line(statement + ";")
	} else {
		s.line(statement + ";")
		runtime.ReadMemStats(&before)
		s.driver.Backlog(func() {
			for _, line := range s.inputs {
				send(s.driver, s.query, line)
			}
		})
	}
	runtime.ReadMemStats(&after)
	return cost{float64(after.Mallocs - before.Mallocs), float64(after.TotalAlloc - before.TotalAlloc)}
}
