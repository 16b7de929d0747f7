package pgtest

import (
	"strings"
	"testing"

	"github.com/moldau/moldau/sql/internal/function"
	"github.com/moldau/moldau/sql/internal/pgwire/pgfunc"
)

// TestFallbacksHaveNoMeaningInPostgres checks the signatures for which a streaming query under the standard
// rules uses ksqlDB's function, although PostgreSQL has a function of that name. PostgreSQL must reject them.
func TestFallbacksHaveNoMeaningInPostgres(t *testing.T) {
	p := newPair(t)
	names := strings.NewReplacer("ARRAY<STRING>", "text[]", "ARRAY<T>", "int4[]", "INTEGER", "int4", "BIGINT", "int8", "DOUBLE", "float8", "DECIMAL", "numeric",
		"STRING", "text", "BYTES", "bytea", "BOOLEAN", "bool", "TIMESTAMP", "timestamp", "DATE", "date", "TIME", "time", "T", "int4")
	checked := 0
	for _, f := range function.Builtin().All() {
		if f.Kind != function.Scalar || pgfunc.Builtin()[strings.ToLower(f.Name)] == nil {
			continue
		}
		for _, o := range f.Overloads {
			var args []string
			for _, param := range o.Params {
				args = append(args, "NULL::"+names.Replace(param.Type.String()))
			}
			query := "SELECT " + f.Name + "(" + strings.Join(args, ", ") + ")"
			_, ours := p.run(p.ours, query)
			if _, theirs := p.run(p.theirs, query); theirs == nil && ours != nil {
				t.Errorf("%s: %v", query, ours)
			} else if theirs == nil {
				checked++
			}
		}
	}
	if checked < 40 {
		t.Errorf("PostgreSQL accepts only %d of the signatures, so the comparison shows too little", checked)
	}
}
