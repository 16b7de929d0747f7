package exec_test

import (
	"fmt"
	"runtime"
	"testing"

	"github.com/moldau/moldau/sql/internal/exec"
)

// TestCostFollowsTheInput compares the memory that each operator allocates for two sizes of input. All
// rows are in one group, and an operator that handles a whole group for each row allocates for that.
func TestCostFollowsTheInput(t *testing.T) {
	const small, factor = 150, 10
	for _, query := range []string{
		"TABLE out AS SELECT g, SUM(n), AVG(n) FROM t GROUP BY g",
		"TABLE out AS SELECT g, MAX(n), MIN(k) FROM t GROUP BY g",
		"TABLE out AS SELECT g, TOPK(n, 3)[1], TOPKDISTINCT(n, 3)[1] FROM t GROUP BY g",
		"TABLE out AS SELECT g, COUNT(DISTINCT n), SUM(DISTINCT n), COUNT_DISTINCT(k) FROM t GROUP BY g",
		"TABLE out AS SELECT g, i, k FROM (SELECT *, ROW_NUMBER() OVER (PARTITION BY g ORDER BY n DESC) AS i FROM t) WHERE i <= 3",
		"TABLE out AS SELECT t.k, u.n FROM t JOIN u ON t.k = u.k",
		"TABLE out AS SELECT t.k, u.n FROM t JOIN u ON 'k' + CAST(t.n AS STRING) = u.k",
		"TABLE out AS SELECT g, MAX(n), COUNT(DISTINCT n), LATEST_BY_OFFSET(n) FROM s GROUP BY g",
		"TABLE out AS SELECT g, COUNT(DISTINCT n) FROM s WINDOW TUMBLING (SIZE 1 HOUR) GROUP BY g",
		"TABLE out AS SELECT g, COUNT(*) FROM s WINDOW HOPPING (SIZE 1 SECOND, ADVANCE BY 500 MILLISECONDS) GROUP BY g",
		"TABLE out AS SELECT g, COUNT(DISTINCT n) FROM s WINDOW HOPPING (SIZE 1 HOUR, ADVANCE BY 30 MINUTES) GROUP BY g",
		"TABLE out AS SELECT g, COUNT(*) FROM s WINDOW SESSION (1 MILLISECOND) GROUP BY g",
		"STREAM out AS SELECT k, LAG(n) OVER (PARTITION BY g), SUM(n) OVER (PARTITION BY g) FROM s",
		"STREAM out AS SELECT s.g, r.n FROM s LEFT JOIN r WITHIN 10 MILLISECONDS GRACE PERIOD 1 HOUR ON s.g = r.g",
		"STREAM out AS SELECT s.g, t.n FROM s LEFT JOIN t ON s.g = t.k",
	} {
		if a, b := allocated(t, query, small), allocated(t, query, factor*small); b > 2*factor*a {
			t.Errorf("%s allocates %d times as much for %d times the input", query, b/a, factor)
		}
	}
}

// allocated inserts n rows into each source, deletes the largest rows first, and returns the bytes that the
// query has allocated.
func allocated(t *testing.T, query string, n int) uint64 {
	s := newSession(t)
	s.rules = exec.Rules{Watermarks: true, Multisets: true}
	s.line("CREATE " + query + ";")
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	s.driver.Backlog(func() {
		for i := range 2 * n {
			for _, source := range s.query.Sources {
				line := fmt.Sprintf("%s k%d g,%[2]d %d", source.Topic, i, 10*i)
				if i >= n {
					line = fmt.Sprintf("%s k%d - %d", source.Topic, 2*n-1-i, 10*i)
				}
				send(s.driver, s.query, line)
			}
		}
	})
	runtime.ReadMemStats(&after)
	return after.TotalAlloc - before.TotalAlloc
}
