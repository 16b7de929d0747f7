package plan

import (
	"slices"

	"github.com/moldau/moldau/sql/internal/ast"
)

// joinSide is one input of a join.
type joinSide struct {
	*ast.Join
	side int
}

// blocksFilters reports whether a filter on the input could change more than the rows that contain it.
// That includes the time at which an outer join of streams emits its other unmatched rows.
func (j joinSide) blocksFilters() bool {
	return j.Kind != ast.InnerJoin && (j.Kind != ast.LeftJoin || j.side != leftSide || j.Within != nil)
}

// joinInput plans an input of a join. For a stream, it applies the conditions of WHERE that read only that
// stream, so that the rejected rows are neither repartitioned nor stored.
//
// WHERE still applies all its conditions afterwards. The stored columns, and with them the layout of the
// state, are therefore the same with and without this step. The statements of earlier releases do not have
// the setting, and keep their plans.
func (p *planner) joinInput(b *block, from ast.Relation, path []joinSide) *relation {
	r := p.from(b, from, path)
	on := p.flag(from, settingPushDown)
	if on == nil || !*on || p.Strict || r.isJoin() || r.node.Out().Table || slices.ContainsFunc(path, joinSide.blocksFilters) {
		return r
	}
	for _, e := range operands(b.q.Where, ast.And) {
		columns := mentioned(e)
		foreign := func(c *ast.Column) bool { return !r.has(c) || isBound(c.Name) }
		if len(columns) > 0 && !slices.ContainsFunc(columns, foreign) && cannotFail(e) {
			p.filter(r, "WHERE", p.qualify(r, e))
		}
	}
	return r
}

// cannotFail reports whether a condition only compares columns and literals. Any other condition could
// report a failure for a row that the join would have dropped.
func cannotFail(e ast.Expr) bool {
	plain := func(list ...ast.Expr) bool {
		return !slices.ContainsFunc(list, func(e ast.Expr) bool {
			_, isColumn := e.(*ast.Column)
			_, isLiteral := e.(*ast.Literal)
			return !isColumn && !isLiteral
		})
	}
	switch e := e.(type) {
	case *ast.Binary:
		if e.Op == ast.And || e.Op == ast.Or {
			return cannotFail(e.Left) && cannotFail(e.Right)
		}
		return e.Op.IsComparison() && plain(e.Left, e.Right)
	case *ast.Unary:
		return e.Op == ast.Not && cannotFail(e.X)
	case *ast.Between:
		return plain(e.X, e.Low, e.High)
	case *ast.In:
		return plain(e.X) && plain(e.List...)
	case *ast.IsNull:
		return plain(e.X)
	}
	return false
}
