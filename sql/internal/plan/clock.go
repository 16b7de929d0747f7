package plan

import (
	"slices"

	"github.com/moldau/moldau/sql/internal/ast"
	"github.com/moldau/moldau/sql/internal/catalog"
	"github.com/moldau/moldau/sql/internal/sqlerr"
)

// clockFunctions lists the functions that return the current time if they have no argument.
var clockFunctions = []string{
	"UNIX_TIMESTAMP", "UNIX_DATE", "NOW", "CURRENT_TIMESTAMP", "CURRENT_DATE", "LOCALTIMESTAMP", "LOCALTIME",
	"TRANSACTION_TIMESTAMP", "STATEMENT_TIMESTAMP",
}

func readsClock(e ast.Expr) bool {
	return len(calls(nil, e, func(c *ast.Call) bool {
		return (len(c.Args) == 0 && slices.Contains(clockFunctions, c.Name)) || (len(c.Args) == 1 && c.Name == "AGE")
	})) > 0
}

// checkClock notes a filter that only the passing of time would make true or false. A query that does not end
// evaluates its filters only when a record arrives. That suits a stream that drops its outdated or future rows.
func (p *planner) checkClock(r *relation, cond ast.Expr) {
	resolved := r.withClocks(cond)
	if (p.mode != Persistent && p.mode != Push) || !readsClock(resolved) {
		return
	}
	if !r.node.Out().Table && !waitsForClock(resolved) {
		return
	}
	const (
		problem = "the filter %s is evaluated only when a record arrives, not when the time passes"
		remedy  = "to alert on silence, use WINDOW SESSION (…) with EMIT FINAL and the property WINDOW_IDLE; " +
			"to filter by the current time, use a pull query"
	)
	p.hazard = sqlerr.New(sqlerr.Unsupported, cond, problem, r.text(cond)).Suggest(remedy)
}

// withClocks replaces each column of a qualified expression that was computed from the clock by its outline.
func (r *relation) withClocks(e ast.Expr) ast.Expr {
	return ast.Rewrite(e, func(e ast.Expr) ast.Expr {
		c, isColumn := e.(*ast.Column)
		if !isColumn {
			return nil
		}
		for _, f := range r.fields {
			if f.source == c.Source && f.name == c.Name {
				return f.clock
			}
		}
		return nil
	})
}

// clockOutline returns a small expression that the checks in this file treat like e, or nil if e does not read the
// clock. The expression itself could double in size with each subquery.
func clockOutline(e ast.Expr) ast.Expr {
	if !readsClock(e) {
		return nil
	}
	now := &ast.Call{Name: "NOW"}
	var outline ast.Expr = now
	if len(mentioned(e)) > 0 {
		outline = &ast.Binary{Op: ast.Mul, Left: now, Right: &ast.Column{}}
	}
	if !waitsForClock(e) {
		return &ast.Binary{Op: ast.Lt, Left: outline, Right: now}
	}
	if subtracts(e) {
		outline = &ast.Binary{Op: ast.Sub, Left: outline, Right: now}
	}
	if adds(e) {
		outline = &ast.Binary{Op: ast.Add, Left: outline, Right: now}
	}
	return outline
}

// writtenClocks returns the outlines of the result columns that combine the clock with a row, such as an age.
// A column with only the current time records when the row was processed, which stays true.
func writtenClocks(items []item) map[string]ast.Expr {
	clocks := map[string]ast.Expr{}
	for _, it := range items {
		if it.clock != nil && len(mentioned(it.clock)) > 0 {
			clocks[it.name] = it.clock
		}
	}
	return clocks
}

// writtenClock returns the outline of a source's column if a query computes the column from the clock, or nil.
func (p *planner) writtenClock(s *catalog.Source, column string) ast.Expr {
	if p.mode != Persistent && p.mode != Push {
		return nil
	}
	for _, writer := range p.Catalog.Writers(s.Name) {
		outline := Of(writer).clocks[column]
		if outline != nil {
			return outline
		}
	}
	return nil
}

// waitsForClock reports whether a condition may be meant to become true when a row is old enough. It excludes only
// the limits on the age of a row, and those on times in the future.
func waitsForClock(e ast.Expr) bool {
	if !readsClock(e) {
		return false
	}
	switch e := e.(type) {
	case *ast.Between:
		return e.Not || waitsAbove(e.X, e.High) || waitsAbove(e.Low, e.X)
	case *ast.Binary:
		switch e.Op {
		case ast.And, ast.Or:
			return waitsForClock(e.Left) || waitsForClock(e.Right)
		case ast.Lt, ast.Le:
			return waitsAbove(e.Left, e.Right)
		case ast.Gt, ast.Ge:
			return waitsAbove(e.Right, e.Left)
		}
	}
	return true
}

// waitsAbove is waitsForClock for the condition that greater is above lesser.
func waitsAbove(lesser, greater ast.Expr) bool {
	return readsClock(greater) && (subtracts(greater) || adds(lesser))
}

func subtracts(e ast.Expr) bool { return applies(e, ast.Sub, "TIMESTAMPSUB", "DATESUB", "AGE") }

func adds(e ast.Expr) bool { return applies(e, ast.Add, "TIMESTAMPADD", "DATEADD") }

// applies reports whether e contains an operator or one of the functions.
func applies(e ast.Expr, op ast.Op, functions ...string) (does bool) {
	ast.Inspect(e, func(e ast.Expr) bool {
		switch e := e.(type) {
		case *ast.Binary:
			does = does || e.Op == op
		case *ast.Call:
			does = does || slices.Contains(functions, e.Name)
		}
		return !does
	})
	return does
}
