package pgquery

import (
	"context"
	"runtime"
	"slices"
	"testing"

	"github.com/moldau/moldau/sql/internal/pgwire/pgsyntax"
	"github.com/moldau/moldau/sql/internal/pgwire/pgtoken"
	pg "github.com/moldau/moldau/sql/internal/pgwire/pgvalue"
)

// TestCostFollowsTheInput compares the rows that each operator visits, and the memory that it allocates,
// for two sizes of input. With -v, it prints the ratios.
func TestCostFollowsTheInput(t *testing.T) {
	const small, factor = 300, 10
	const rest = " OVER (ORDER BY n ROWS BETWEEN CURRENT ROW AND UNBOUNDED FOLLOWING)"
	for _, c := range [][2]string{
		{"filter and projection", "SELECT n + 1 FROM t WHERE n % 2 = 0"},
		{"ORDER BY", "SELECT n FROM t ORDER BY n % 7, n DESC"},
		{"DISTINCT", "SELECT DISTINCT n FROM t"},
		{"GROUP BY", "SELECT n, count(*) FROM t GROUP BY ROLLUP (n)"},
		{"aggregates", "SELECT max(n), count(DISTINCT n), array_agg(n), percentile_disc(0.5) WITHIN GROUP (ORDER BY n) FROM t"},
		{"join", "SELECT a.n FROM t a FULL JOIN t b ON a.n = b.n + 1"},
		{"joins in any order", "SELECT count(*) FROM t a, t b, t c, t f WHERE f.n = a.n AND f.n = b.n AND f.n = c.n"},
		{"join by rows", "SELECT a.n FROM t a, t b WHERE (a.n, 1) = (b.n, 1)"},
		{"join by a key in each branch", "SELECT a.n FROM t a, t b WHERE a.n = b.n AND a.n < 5 OR a.n = b.n AND b.n > 7"},
		{"join by alternative keys", "SELECT a.n FROM t a LEFT JOIN t b ON a.n = b.n OR a.n = b.n + 1"},
		{"join by IN", "SELECT a.n FROM t a, (SELECT n, n + 1 AS m FROM t) b WHERE a.n IN (b.n, b.m)"},
		{"join by NULL too", "SELECT a.n FROM t a JOIN t b ON a.n IS NOT DISTINCT FROM b.n"},
		{"set operations", "SELECT n FROM t UNION SELECT n + 1 FROM t EXCEPT SELECT 2 * n FROM t"},
		{"IN with a subquery", "SELECT n FROM t WHERE n IN (SELECT 2 * n FROM t)"},
		{"correlated EXISTS", "SELECT n FROM t a WHERE EXISTS (SELECT 1 FROM t b WHERE b.n = a.n + 1)"},
		{"ranks and neighbors", "SELECT rank() OVER w, lag(n) OVER w, last_value(n) OVER w FROM t WINDOW w AS (ORDER BY n)"},
		{"frame with a fixed start", "SELECT sum(n::float8) OVER (ORDER BY n) FROM t"},
		{"frame with a moving start", "SELECT count(*)" + rest + ", sum(n)" + rest + ", avg(n)" + rest + ", min(n)" + rest + ", stddev(n)" + rest + " FROM t"},
		{"frame with a range", "SELECT max(n) OVER (ORDER BY n RANGE 1000 PRECEDING) FROM t"},
	} {
		a, b := costOf(t, c[1], small), costOf(t, c[1], factor*small)
		steps, size := b.steps/a.steps, b.bytes/a.bytes
		t.Logf("%-26s %5.1f times the steps, %5.1f times the bytes", c[0], steps, size)
		if steps > 1.5*factor || size > 2*factor { // slices and maps grow in leaps
			t.Errorf("%s costs too much for %d times the input", c[1], factor)
		}
	}
}

func TestExistsReadsOnlyItsConditions(t *testing.T) {
	const text = "SELECT EXISTS (SELECT * FROM t WHERE a = 1)"
	var used []bool
	table := &Table{Columns: []Column{{Name: "a", Type: pg.Int8}, {Name: "b", Type: pg.Int8}}, Scan: func(_ context.Context, r Request, _ func([]any) bool) error {
		used = r.Used
		return nil
	}}
	run(t, compile(t, text, table))
	if !slices.Equal(used, []bool{true, false}) {
		t.Errorf("the query reads the columns %v", used)
	}
}

func compile(t *testing.T, text string, table *Table) *Query {
	tree, err := pgsyntax.Parse(text, pgtoken.Scan(text))
	if err != nil {
		t.Fatal(err)
	}
	q, err := Compile(tree, Session{Env: &pg.Env{}, Table: func(*pgsyntax.Source) (*Table, error) { return table, nil }})
	if err != nil {
		t.Fatal(err)
	}
	return q
}

func run(t *testing.T, q *Query) {
	if err := q.Run(t.Context(), func([]any) bool { return true }); err != nil {
		t.Fatal(err)
	}
}

type cost struct{ steps, bytes float64 }

// costOf runs a query on a table with n rows.
func costOf(t *testing.T, text string, n int64) cost {
	table := &Table{Columns: []Column{{Name: "n", Type: pg.Int8}}, Scan: func(_ context.Context, _ Request, yield func([]any) bool) error {
		for i := range n {
			if !yield([]any{1000 + i}) {
				break
			}
		}
		return nil
	}}
	q := compile(t, text, table)
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	run(t, q)
	runtime.ReadMemStats(&after)
	return cost{float64(q.machine.steps), float64(after.TotalAlloc - before.TotalAlloc)}
}
