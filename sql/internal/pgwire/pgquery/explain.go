package pgquery

import (
	"cmp"
	"slices"
	"strings"

	"github.com/moldau/moldau/sql/internal/pgwire/pgfunc"
	"github.com/moldau/moldau/sql/internal/pgwire/pgsyntax"
	"github.com/moldau/moldau/sql/internal/pgwire/pgtoken"
	pg "github.com/moldau/moldau/sql/internal/pgwire/pgvalue"
)

// outline records the steps of a query for EXPLAIN and for estimates, because closures cannot be inspected.
type outline struct {
	steps []string // in the order in which they see the rows
	from  *source  // nil unless the query is a SELECT
	parts []*outline
	aside bool    // the query is an operand of an expression
	rows  float64 // 0 unless the number of rows is known
	// grouped reports that the query has one row for each group.
	grouped bool
}

// outlined records what compile compiles as a part of the current outline.
func (m *machine) outlined(compile func()) *outline {
	parent, own := m.outline, &outline{}
	m.outline = own
	defer func() { m.outline = parent }()
	compile()
	parent.parts = append(parent.parts, own)
	return own
}

func (o *outline) add(step string) *outline {
	o.steps = append(o.steps, step)
	return o
}

func (o *outline) last() *outline {
	return o.parts[len(o.parts)-1]
}

func (o *outline) pop() *outline {
	last := o.last()
	o.parts = o.parts[:len(o.parts)-1]
	return last
}

func (o *outline) addGrouping(s *pgsyntax.Select) {
	var sets []string
	for _, set := range s.Groups {
		sets = append(sets, "("+describeList(set, ", ")+")")
	}
	o.grouped = true
	if sets == nil {
		o.rows = 1
	}
	o.add("Aggregate" + when(sets != nil, " by "+strings.Join(sets, ", ")))
	if s.Having != nil {
		o.add("Filter " + describe(s.Having))
	}
}

func (o *outline) addOrder(q *pgsyntax.Query) {
	unique := q.Select != nil && q.Select.DistinctOn != nil
	var items []string
	for _, item := range q.Order {
		items = append(items, describe(item.Expr)+when(item.Desc, " DESC"))
	}
	if items != nil {
		o.add(when(q.Limit != nil && !unique && !q.WithTies, "Top-N ") + "Sort by " + strings.Join(items, ", "))
	}
	if unique {
		o.add("Distinct on " + describeList(q.Select.DistinctOn, ", "))
	}
	if q.Offset != nil {
		o.add("Offset " + describe(q.Offset))
	}
	if q.Limit != nil {
		o.add("Limit " + describe(q.Limit))
	}
}

// estimate estimates the rows of a query. o is nil for the rows that a recursive query has added.
func (o *outline) estimate() (rows float64) {
	switch {
	case o == nil:
		return unknownRows
	case o.rows > 0:
		return o.rows
	case o.from != nil && o.grouped:
		return o.from.estimate() * groupSelectivity
	case o.from != nil:
		return o.from.estimate()
	}
	for _, part := range o.parts {
		if !part.aside {
			rows = max(rows, part.estimate())
		}
	}
	return rows
}

// Explain returns the plan, with one step on each line, above its inputs.
func (q *Query) Explain() []string {
	var p printer
	p.outline(q.machine.outline, 0)
	return p.lines
}

// Explained returns a query whose rows are the lines of Explain.
func (q *Query) Explained() *Query {
	return &Query{Columns: []Column{{Name: "QUERY PLAN", Type: pg.Text}}, machine: q.machine, rows: func(_ *frame, yield func([]any) bool) bool {
		return !slices.ContainsFunc(q.Explain(), func(line string) bool { return !yield([]any{line}) })
	}}
}

type printer struct{ lines []string }

// line prints a step, and returns the depth of its inputs.
func (p *printer) line(text string, depth int) int {
	p.lines = append(p.lines, strings.Repeat("  ", depth)+text)
	return depth + 1
}

func (p *printer) outline(o *outline, depth int) {
	for _, step := range slices.Backward(o.steps) {
		depth = p.line(step, depth)
	}
	if o.from != nil {
		p.source(o.from, depth)
	}
	for _, part := range o.parts {
		p.outline(part, depth)
	}
}

func (p *printer) source(s *source, depth int) {
	if s.filters != nil {
		depth = p.line("Filter "+describeAll(s.filters), depth)
	}
	switch j := s.join; {
	case s.inner != nil:
		p.source(s.inner.ordered(), depth)
	case j != nil:
		depth = p.line(j.describe(), depth)
		p.source(j.left, depth)
		p.source(j.right, depth)
	case s.query != nil:
		p.outline(s.query, p.line(s.label, depth))
	default:
		p.line(s.label, depth)
	}
}

func (j *join) describe() string {
	kind := map[[2]bool]string{{true, false}: "Left ", {false, true}: "Right ", {true, true}: "Full "}[[2]bool{j.keepsLeft, j.keepsRight}]
	var keys []string
	for _, l := range j.lookups() {
		keys = append(keys, describeAll(l.conjuncts))
	}
	text := "Hash " + kind + "Join by " + strings.Join(keys, " or by ")
	if keys[0] == "" {
		text = "Nested Loop " + kind + "Join"
	}
	return text + when(j.right.lateral, ", lateral") + when(j.conditions != nil, ", if "+describeAll(j.conditions))
}

func when(condition bool, text string) string {
	if condition {
		return text
	}
	return ""
}

func aliased(from *pgsyntax.Source) string {
	return from.Table + when(from.Alias != from.Table, " "+from.Alias)
}

func describeAll(conjuncts []conjunct) string {
	and := &pgsyntax.Expr{Op: pgsyntax.And}
	for _, c := range conjuncts {
		and.Args = append(and.Args, c.expr)
	}
	if len(and.Args) == 1 {
		return describe(and.Args[0])
	}
	return describe(and)
}

func describeList(all []*pgsyntax.Expr, separator string) string {
	var texts []string
	for _, e := range all {
		texts = append(texts, describe(e))
	}
	return strings.Join(texts, separator)
}

// describeOperands is like describeList, but puts parentheses around the operands that bind less tightly
// than e.
func describeOperands(e *pgsyntax.Expr, separator string) string {
	var texts []string
	for _, operand := range e.Args {
		text := describe(operand)
		if operand.Op == pgsyntax.And || operand.Op == pgsyntax.Or || e.Op == pgsyntax.Call && isOperation(operand) {
			text = "(" + text + ")"
		}
		texts = append(texts, text)
	}
	return strings.Join(texts, separator)
}

func isOperation(e *pgsyntax.Expr) bool {
	return e.Op == pgsyntax.Call && len(e.Args) == 2 && pgfunc.IsOperator(e.Name) && e.Name != "[]"
}

// describe returns a short text for an expression. It is not always valid SQL.
func describe(e *pgsyntax.Expr) string {
	operands := func(from int) string {
		if e.Query != nil {
			return "subquery"
		}
		return describeList(e.Args[from:], ", ")
	}
	switch e.Op {
	case pgsyntax.String:
		return pgtoken.Quote(e.Name)
	case pgsyntax.Param:
		return "$" + e.Name
	case pgsyntax.Column:
		return when(e.Table != "", e.Table+".") + e.Name
	case pgsyntax.Cast:
		return "cast(" + operands(0) + " AS " + e.Name + ")"
	case pgsyntax.And:
		return describeOperands(e, " AND ")
	case pgsyntax.Or:
		return describeOperands(e, " OR ")
	case pgsyntax.In:
		return describe(e.Args[0]) + " IN (" + operands(1) + ")"
	case pgsyntax.Any, pgsyntax.All:
		return describe(e.Args[0]) + " " + e.Name + when(e.Op == pgsyntax.Any, " ANY") + when(e.Op == pgsyntax.All, " ALL") + " (" + operands(1) + ")"
	case pgsyntax.Null, pgsyntax.Boolean, pgsyntax.Number, pgsyntax.Star:
		return cmp.Or(e.Name, when(e.Op == pgsyntax.Star, "*"), "NULL")
	}
	if isOperation(e) {
		return describeOperands(e, " "+e.Name+" ")
	}
	name := map[pgsyntax.Op]string{pgsyntax.Case: "case", pgsyntax.Switch: "case", pgsyntax.Array: "array", pgsyntax.Exists: "exists"}[e.Op]
	return cmp.Or(name, e.Name) + "(" + operands(0) + ")"
}
