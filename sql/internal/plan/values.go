package plan

import (
	"slices"

	"github.com/moldau/moldau/sql/internal/ast"
	"github.com/moldau/moldau/sql/internal/catalog"
	"github.com/moldau/moldau/sql/internal/expr"
	"github.com/moldau/moldau/sql/internal/row"
	"github.com/moldau/moldau/sql/internal/sqlerr"
	"github.com/moldau/moldau/sql/internal/types"
)

// Row is a row to insert. Key and Value hold the key columns and the value columns of Source.
type Row struct {
	Source     *catalog.Source
	Key, Value row.Row
	Time       int64 // the value of ROWTIME, if HasTime is set
	HasTime    bool
	Standard   bool // the standard rules apply, so the format must not alter the row
}

// Values evaluates INSERT INTO … VALUES.
func Values(env Env, stmt *ast.InsertValues) (_ *Row, err error) {
	defer catch(&err)
	p := newPlanner(env)
	s := p.writable(stmt.Target)
	if s.Windowed() {
		rejectf(sqlerr.Window, stmt.Target, "values cannot be inserted into the windowed %s %s", lower(s.Kind), s.Name)
	}
	keys, values := s.Schema.With(types.RoleKey), s.Schema.With(types.RoleValue)
	out := &Row{Source: s, Key: make(row.Row, len(keys)), Value: make(row.Row, len(values)), Standard: p.standard}
	names := insertedColumns(stmt, s)
	for i, name := range names {
		evaluate := func(t *types.Type) row.Value { return p.value(stmt.Values[i], t) }
		switch k, v := keys.Index(name.Name), values.Index(name.Name); {
		case slices.ContainsFunc(names[:i], func(other ast.Ident) bool { return other.Name == name.Name }):
			rejectf(sqlerr.DuplicateColumn, name, "the column %s is listed twice", name.Name)
		case k >= 0:
			out.Key[k] = evaluate(keys[k].Type)
		case v >= 0:
			out.Value[v] = evaluate(values[v].Type)
		case name.Name == RowTime:
			at := evaluate(types.BigInt)
			out.Time, out.HasTime = at.Int(), !at.IsNull()
		case reserved(name.Name):
			rejectf(sqlerr.ReservedColumn, name, "a value cannot be inserted into %s", name.Name)
		case s.Schema.Index(name.Name) >= 0:
			rejectf(sqlerr.Headers, name, "a value cannot be inserted into the header column %s", name.Name)
		default:
			var known []string
			for _, c := range s.Schema {
				known = append(known, c.Name)
			}
			reject(sqlerr.New(sqlerr.UnknownColumn, name, "column %s does not exist", name.Name).DidYouMean(name.Name, known))
		}
	}
	for _, c := range keys {
		if s.Kind == catalog.Table && !slices.ContainsFunc(names, func(name ast.Ident) bool { return name.Name == c.Name }) {
			rejectf(sqlerr.InsertSchema, stmt, "a row of the table %s needs a value for the primary key column %s", s.Name, c.Name)
		}
	}
	return out, nil
}

// insertedColumns returns the columns of the values. By default, these are the key columns and
// then the other columns.
func insertedColumns(stmt *ast.InsertValues, s *catalog.Source) []ast.Ident {
	names := stmt.Columns
	if len(names) == 0 {
		for _, c := range slices.Concat(s.Schema.With(types.RoleKey), s.Schema.With(types.RoleValue, types.RoleHeaders, types.RoleHeader)) {
			if c.Role == types.RoleHeaders || c.Role == types.RoleHeader {
				reject(sqlerr.New(sqlerr.Headers, stmt, "a value cannot be inserted into the header column %s", c.Name).Suggest("list the other columns"))
			}
			names = append(names, ast.Ident{Pos: stmt.Target.Pos, Name: c.Name})
		}
	}
	if len(names) != len(stmt.Values) {
		rejectf(sqlerr.InsertSchema, stmt, "the statement has %d values for %d columns", len(stmt.Values), len(names))
	}
	return names
}

// value evaluates an expression without columns.
func (p *planner) value(e ast.Expr, t *types.Type) row.Value {
	r := &relation{}
	v, err := expr.Value(p.qualify(r, e), t, p.scope(r))
	check(e, err)
	return v
}
