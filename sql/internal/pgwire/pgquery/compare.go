package pgquery

import (
	"slices"

	"github.com/moldau/moldau/sql/internal/pgwire/pgsyntax"
	pg "github.com/moldau/moldau/sql/internal/pgwire/pgvalue"
)

// outcomes returns whether a comparison is true for the results -1, 0 and 1 of Compare.
func outcomes(operator string) (holds [3]bool, ok bool) {
	holds, ok = map[string][3]bool{
		"=": {1: true}, "<>": {0: true, 2: true}, "<": {0: true}, "<=": {0: true, 1: true}, ">": {2: true}, ">=": {1: true, 2: true},
	}[operator]
	return holds, ok
}

// comparedAs returns the type in which two types are compared.
func comparedAs(operator string, a, b pg.Type) pg.Type {
	t, ok := pg.Common(a, b)
	switch {
	case !ok || t == pg.JSON:
		pg.Failf(pg.CodeNoFunction, "operator does not exist: %s %s %s", a, operator, b)
	case t == pg.Unknown:
		return pg.Text
	case t == pg.Float4 && a != pg.Unknown && b != pg.Unknown:
		return pg.Float8
	}
	return t
}

// ordered rejects a value that cannot be sorted or grouped.
func ordered(v value) value {
	comparedAs("=", v.Type, v.Type)
	return v
}

func (m *machine) align(operator string, a, b value) (value, value) {
	t := comparedAs(operator, a.Type, b.Type)
	return m.convert(a, t), m.convert(b, t)
}

// compare compiles a comparison, or another operator that returns a boolean.
func (m *machine) compare(operator string, a, b value) value {
	holds, ok := outcomes(operator)
	if !ok {
		return m.coerce(m.apply(operator, a, b), pg.Bool, "the operator of ANY or ALL")
	}
	a, b = m.align(operator, a, b)
	return value{Type: pg.Bool, eval: func(f *frame) any {
		x, y := a.eval(f), b.eval(f)
		if x == nil || y == nil {
			return nil
		}
		return holds[pg.Compare(x, y)+1]
	}}
}

// fields compiles the fields of a row, or else one expression.
func (m *machine) fields(e *pgsyntax.Expr, sc *scope) []value {
	if e.Op == pgsyntax.Row {
		return m.exprs(e.Args, sc)
	}
	return []value{m.expr(e, sc)}
}

func checkWidths(a, b int) {
	if a != b {
		pg.Failf(pg.CodeSyntax, "both sides must have the same number of columns, but have %d and %d", a, b)
	}
}

// compareRows compares two lists of fields. The first pair that is not equal decides an inequality.
func (m *machine) compareRows(operator string, a, b []value) value {
	checkWidths(len(a), len(b))
	if len(a) == 1 {
		return m.compare(operator, a[0], b[0])
	}
	var equal, decisive []value
	for i := range a {
		equal, decisive = append(equal, m.compare("=", a[i], b[i])), append(decisive, m.compare(operator, a[i], b[i]))
	}
	if operator == "=" || operator == "<>" {
		return logic(operator == "<>", decisive...)
	}
	return value{Type: pg.Bool, eval: func(f *frame) any {
		i := slices.IndexFunc(equal, func(v value) bool { return v.eval(f) != true })
		return decisive[max(i, 0)].eval(f)
	}}
}

// rowSet holds the right side of IN.
type rowSet struct {
	keys map[string]int
	// partial holds the rows with a NULL, and complete the others if they have several columns.
	partial, complete [][]any
	account           *account
}

func (m *machine) newRowSet() *rowSet {
	return &rowSet{keys: map[string]int{}, account: m.account()}
}

func (s *rowSet) add(row []any) bool {
	switch {
	case !s.account.note(s.keys, row...):
	case slices.Contains(row, nil):
		s.partial = append(s.partial, s.account.keep(row))
	case len(row) > 1 || s.complete == nil:
		s.complete = append(s.complete, s.account.keep(row))
	}
	return true
}

// contains returns true, false or NULL.
func (s *rowSet) contains(row []any) any {
	hasNull := slices.Contains(row, nil)
	if !hasNull && s.keys[string(pg.AppendKey(nil, row...))] > 0 {
		return true
	}
	mayEqual := func(other []any) bool {
		return slices.EqualFunc(row, other, func(a, b any) bool { return a == nil || b == nil || pg.Compare(a, b) == 0 })
	}
	if slices.ContainsFunc(s.partial, mayEqual) || hasNull && slices.ContainsFunc(s.complete, mayEqual) {
		return nil
	}
	return false
}

func (m *machine) in(e *pgsyntax.Expr, sc *scope) value {
	left := m.fields(e.Args[0], sc)
	if len(left) > 1 {
		var tests []value
		for _, item := range e.Args[1:] {
			tests = append(tests, m.compareRows("=", left, m.fields(item, sc)))
		}
		return logic(true, tests...)
	}
	all := append(left, m.exprs(e.Args[1:], sc)...)
	if len(all) == 2 {
		return m.compare("=", all[0], all[1])
	}
	m.unify("IN", all)
	subject, compute := shared(ordered(all[0]))
	constants := m.newRowSet()
	tests := []value{{eval: func(f *frame) any {
		compute(f)
		return constants.contains([]any{subject.eval(f)})
	}}}
	for _, item := range all[1:] {
		if item.constant {
			constants.add([]any{item.eval(nil)})
		} else {
			tests = append(tests, m.compare("=", subject, item))
		}
	}
	return logic(true, tests...)
}

// quantified compiles ANY and ALL.
func (m *machine) quantified(e *pgsyntax.Expr, sc *scope) value {
	if e.Query != nil && (e.Op == pgsyntax.Any && e.Name == "=" || e.Op == pgsyntax.All && e.Name == "<>") {
		member := m.member(e, sc)
		if e.Op == pgsyntax.All {
			return m.apply("not", member)
		}
		return member
	}
	left, compute := shared(m.expr(e.Args[0], sc))
	var array value
	if e.Query != nil {
		array = m.subquery(&pgsyntax.Expr{Op: pgsyntax.Array, Query: e.Query}, sc)
	} else {
		array = m.expr(e.Args[1], sc)
	}
	if array.Type == pg.Unknown {
		array = m.convert(array, arrayType(left.Type))
	}
	if !array.IsArray() {
		pg.Failf(pg.CodeMismatch, "ANY and ALL need an array or a subquery, not %s", array.Type)
	}
	var element any
	test, decisive := m.compare(e.Name, left, value{Type: array.Elem(), eval: func(*frame) any { return element }}), e.Op == pgsyntax.Any
	return value{Type: pg.Bool, eval: func(f *frame) any {
		compute(f)
		elements, ok := array.eval(f).([]any)
		if !ok {
			return nil
		}
		var result any = !decisive
		for _, element = range elements {
			m.step()
			switch test.eval(f) {
			case decisive:
				return decisive
			case nil:
				result = nil
			}
		}
		return result
	}}
}
