package plan

import (
	"slices"

	"github.com/moldau/moldau/sql/internal/ast"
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
	if (p.mode != Persistent && p.mode != Push) || !readsClock(cond) {
		return
	}
	if !r.node.Out().Table && !waitsForClock(cond) {
		return
	}
	const (
		problem = "the filter %s is evaluated only when a record arrives, not when the time passes"
		remedy  = "to alert on silence, use WINDOW SESSION (…) with EMIT FINAL and the property WINDOW_IDLE; " +
			"to filter by the current time, use a pull query"
	)
	p.hazard = sqlerr.New(sqlerr.Unsupported, cond, problem, r.text(cond)).Suggest(remedy)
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
