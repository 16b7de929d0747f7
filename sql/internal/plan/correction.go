package plan

import "slices"

// Correction is the way in which CREATE OR REPLACE can get a query past any expression that fails.
type Correction uint8

// The corrections, from the least to the most that a replacement can do.
const (
	NoCorrection Correction = iota
	AddFilter               // the state depends on an expression, but WHERE precedes that expression
	ChangeExpression
)

// Correction returns what works for all expressions of a persistent query. It follows the rules of planner.replace.
func (q *Query) Correction() Correction {
	if slices.ContainsFunc(q.recomputed(), computes) {
		return NoCorrection
	}
	correction := ChangeExpression
	Walk(q.Root, func(n Node) {
		switch {
		case !hasFixedExpression(n):
		case followsWhere(n):
			correction = min(correction, AddFilter)
		default:
			correction = NoCorrection
		}
	})
	return correction
}

// hasFixedExpression reports whether an operator may compute a value in a way that a replacement must keep.
func hasFixedExpression(n Node) bool {
	switch n := n.(type) {
	case *Project:
		return n.Rekey && slices.ContainsFunc(n.Exprs[:n.KeyLen], computes)
	case *Join:
		return slices.ContainsFunc(n.Foreign, computes)
	case *Over:
		return true
	case *Aggregate, *Rank: // over a table, settle has turned the operands into columns
		isComputed := func(o operand) bool { return computes(Expr{*o.expr, o.text}) }
		return n.Inputs()[0].Out().Table || slices.ContainsFunc(operandsOf(n), isComputed)
	}
	return false
}

// followsWhere reports whether a new filter on a stream would receive a failed record before the operator does.
// A record in a store or an internal topic has already passed the filters.
func followsWhere(n Node) bool {
	switch n.(type) {
	case *Project, *Aggregate:
		_, base := viewExprs(n.Inputs()[0])
		scan, isScan := base.(*Scan)
		return isScan && !scan.Table
	}
	return false
}
