package pgcatalog

import (
	"context"
	"errors"
	"math/rand/v2"
	"runtime/debug"
	"slices"
	"testing"

	"github.com/moldau/moldau/sql/internal/pgwire/pgtoken"
)

type oneTable struct{}

func (oneTable) Tables(context.Context) ([]Table, error) {
	columns := []Column{{Name: "id", Type: 20, Modifier: -1, PrimaryKey: true}, {Name: "Total", Type: 1700, Modifier: 655366}}
	return []Table{{Name: "orders", Comment: "a table", Columns: columns}}, nil
}
func (oneTable) Setting(string) (string, error) { return "1", nil }
func (oneTable) Set(string, string) error       { return nil }

func sampleQueries() []string {
	return []string{
		`select c.relname, n.* from pg_catalog.pg_class c left join pg_namespace n on n.oid = c.relnamespace order by 1 desc`,
		`select attname, format_type(atttypid, atttypmod) from pg_attribute where attrelid = 'orders'::regclass limit 1`,
		`select count(*), string_agg(attname, ','), max(attnum) from pg_attribute group by attrelid order by 2`,
		`select distinct * from (select 1 as a, true as b) t union all select 2, null order by a`,
		`select case when 1 between 0 and 2 then 'a' else E'\n' end, case 1 when 2 then 3 end, cast('1' as int) % -2`,
		`select row_number() over (partition by x order by x), x from generate_series(1, 3) as s(x) where x in (1, 2)`,
		`select (information_schema._pg_expandarray(indkey)).n, unnest(array[1, 2]), indkey[1] from pg_index`,
		`select array(select attname from pg_attribute a where a.attrelid = c.oid), exists(select 1) from pg_class c`,
		`select relname !~ '^pg_' and relname not like 'o%' or oid = any('{1,2}'), oid is not null from pg_class`,
		`select substring(current_user, 1, 2) || coalesce(null, nullif('a', 'b')), (select current_setting('a', true))`,
		`select * from (select "column_name" from information_schema.columns) q, unnest(current_schemas(true)) s -- end`,
	}
}

// checkQuery checks that a query either fails with a SQLSTATE or returns rows that match its fields.
func checkQuery(t *testing.T, text string) error {
	defer func() {
		if p := recover(); p != nil {
			t.Errorf("%s: panic: %v\n%s", text, p, debug.Stack())
		}
	}()
	Handles(pgtoken.Scan(text))
	var rows [][]any
	q, err := Compile(text, oneTable{})
	if err == nil {
		q.machine.steps = stepsMax - 1_000_000 // an expensive query fails early
		rows, err = q.Run(t.Context())
	}
	if e, ok := errors.AsType[*Error](err); err != nil && (!ok || len(e.Code) != 5) {
		t.Errorf("%s: the error has no SQLSTATE: %v", text, err)
	}
	for _, row := range rows {
		if err == nil && !slices.EqualFunc(row, q.Fields, func(v any, f Field) bool { return v == convert(v, f.Kind) }) {
			t.Errorf("%s: the row %v does not match %v", text, row, q.Fields)
		}
	}
	return err
}

func TestSampleQueriesRun(t *testing.T) {
	for _, text := range sampleQueries() {
		if err := checkQuery(t, text); err != nil {
			t.Errorf("%s: %v", text, err)
		}
	}
}

func FuzzQuery(f *testing.F) {
	for _, text := range sampleQueries() {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) { _ = checkQuery(t, text) })
}

// FuzzSplicedQueries replaces tokens of a query with tokens of another. Unlike most changes of single
// bytes, that often gives a query that reaches the interpreter.
func FuzzSplicedQueries(f *testing.F) {
	f.Add(uint64(1))
	queries := sampleQueries()
	f.Fuzz(func(t *testing.T, seed uint64) {
		rng := rand.New(rand.NewPCG(seed, 0))
		cut := func(text string) (before, middle, after string) {
			tokens := pgtoken.Scan(text)
			first := rng.IntN(len(tokens))
			last := min(first+rng.IntN(1+rng.IntN(16)), len(tokens)-1)
			from, to := tokens[first].Start, tokens[last].End
			return text[:from], text[from:to], text[to:]
		}
		text := queries[rng.IntN(len(queries))]
		for i := 0; i < 200 && !t.Failed(); i++ {
			before, _, after := cut(text)
			_, middle, _ := cut(queries[rng.IntN(len(queries))])
			if next := before + " " + middle + " " + after; checkQuery(t, next) == nil {
				text = next
			}
		}
	})
}
