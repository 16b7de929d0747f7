package pgquery

import (
	"strings"
	"testing"

	"github.com/cockroachdb/datadriven"

	"github.com/moldau/moldau/sql/internal/pgwire/pgsyntax"
	"github.com/moldau/moldau/sql/internal/pgwire/pgtoken"
	pg "github.com/moldau/moldau/sql/internal/pgwire/pgvalue"
)

// TestExplain prints the plans of the queries in testdata/plans. Each table has the columns a, b and c.
func TestExplain(t *testing.T) {
	sizes := map[string]int64{"items": 600_000, "orders": 150_000, "customers": 15_000, "suppliers": 1000, "nations": 25}
	table := func(from *pgsyntax.Source) (*Table, error) {
		columns := []Column{{Name: "a", Type: pg.Int8}, {Name: "b", Type: pg.Int8}, {Name: "c", Type: pg.Int8}}
		return &Table{Columns: columns, Rows: func() int64 { return sizes[from.Table] }}, nil
	}
	datadriven.RunTest(t, "testdata/plans", func(t *testing.T, d *datadriven.TestData) string {
		tree, err := pgsyntax.Parse(d.Input, pgtoken.Scan(d.Input))
		if err != nil {
			return err.Error()
		}
		q, err := Compile(tree, Session{Env: &pg.Env{}, Table: table})
		if err != nil {
			return err.Error()
		}
		return strings.Join(q.Explain(), "\n")
	})
}
