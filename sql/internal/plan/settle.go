package plan

import (
	"slices"

	"github.com/moldau/moldau/sql/internal/ast"
	"github.com/moldau/moldau/sql/internal/expr"
	"github.com/moldau/moldau/sql/internal/sqlerr"
	"github.com/moldau/moldau/sql/internal/types"
)

// A Filter or a Project over a stored table is a view. To retract a row, a view evaluates its expressions
// again. That gives other values if the query has been replaced, or if an expression varies. From Revision05
// on, the store therefore follows the expressions, and holds what the next operator has received:
//
//	Scan ─► Materialize ─► Filter ─► Project ─► Aggregate    as it is planned
//	Scan ─► Filter ─► Project ─► Materialize ─► Aggregate    after settle
//
// A view remains if its expressions cannot change, or if a store would never expire. Query.recomputed
// lists the expressions of these views, and a replacement must keep them.

// settle moves and adds the stores of a query.
func (p *planner) settle(q *Query) {
	Walk(q.Root, func(n Node) {
		switch n := n.(type) {
		case *Aggregate:
			n.Input = p.retractable(n.Input, operandsOf(n))
		case *Rank:
			n.Input = p.retractable(n.Input, operandsOf(n))
		case *Join:
			if n.Table {
				n.Left, n.Right = p.retractable(n.Left, nil), p.retractable(n.Right, nil)
			}
		case *Repartition:
			n.Input = p.forwarded(n.Input)
		case *Materialize:
			n.Input = p.forwarded(n.Input)
		}
	})
	switch q.Mode {
	case Push:
		q.Root = p.retractable(q.Root, nil)
	case PullStream: // only the last update of each row counts
		q.Root = updates(q.Root)
		q.readDirectly()
	}
}

// readDirectly sets Direct, and removes a repartition topic that only brings equal keys together.
func (q *Query) readDirectly() {
	last := &Unary{} // the lowest filter or projection
	n := q.Root
	for view := true; view; {
		switch v := n.(type) {
		case *Filter:
			last, n = &v.Unary, v.Input
		case *Project:
			last, n = &v.Unary, v.Input
		default:
			view = false
		}
	}
	if r, ok := n.(*Repartition); ok && r.Winner == LastRecord {
		last.Input, q.Scattered = r.Input, true
	}
	_, scans := last.Input.(*Scan)
	q.Direct = scans && q.Table
}

// operand is an expression that an operator applies to the rows of its input.
type operand struct {
	expr **expr.Expr
	text string
}

func operandsOf(n Node) (list []operand) {
	add := func(exprs []Expr) {
		for i := range exprs {
			list = append(list, operand{&exprs[i].Expr, exprs[i].Text})
		}
	}
	switch n := n.(type) {
	case *Aggregate:
		add(n.GroupBy)
		for i, c := range n.Calls {
			for k := range c.Args {
				list = append(list, operand{&c.Args[k], "argument of " + c.Text})
			}
			if c.Filter != nil {
				list = append(list, operand{&n.Calls[i].Filter, "filter of " + c.Text})
			}
		}
	case *Rank:
		add(n.PartitionBy)
		for i, o := range n.OrderBy {
			list = append(list, operand{&n.OrderBy[i].Expr.Expr, o.Text})
		}
	case *Join:
		if add(n.Foreign); n.Cond != nil {
			list = append(list, operand{&n.Cond.Expr, n.Cond.Text})
		}
	}
	return list
}

func computes(e Expr) bool {
	_, isColumn := e.ColumnIndex()
	_, isConstant := e.Constant()
	return !isColumn && !isConstant
}

// ownExprs returns the expressions of a Filter or a Project. After prune, it omits those of unused columns.
func ownExprs(n Node) (list []Expr, ok bool) {
	switch n := n.(type) {
	case *Filter:
		return []Expr{n.Cond}, true
	case *Project:
		for i, e := range n.Exprs {
			if n.Used == nil || n.Used[i] {
				list = append(list, e)
			}
		}
		return list, true
	}
	return nil, false
}

// viewExprs returns the expressions of the filters and projections from n downward, and the operator below
// them.
func viewExprs(n Node) (list []Expr, base Node) {
	for {
		own, ok := ownExprs(n)
		if !ok {
			return list, n
		}
		list, n = append(list, own...), n.Inputs()[0]
	}
}

// updates turns the views from n downward into operators that see only new rows, and removes their stores.
func updates(n Node) Node {
	switch n := n.(type) {
	case *Filter:
		n.Input, n.Stored = updates(n.Input), false
	case *Project:
		n.Input, n.Stored = updates(n.Input), false
	case *Materialize:
		return updates(n.Input)
	}
	return n
}

// forwarded returns the input of an operator that needs every deletion, but no replaced rows.
func (p *planner) forwarded(input Node) Node {
	if exprs, _ := viewExprs(input); p.mode == Persistent || slices.ContainsFunc(exprs, Expr.Varies) {
		return updates(input)
	}
	return input
}

// retractable returns the input of an operator that needs the replaced rows of a table.
func (p *planner) retractable(input Node, operands []operand) Node {
	if !input.Out().Table {
		return input
	}
	exprs, base := viewExprs(input)
	varies, changes := slices.ContainsFunc(exprs, Expr.Varies), slices.ContainsFunc(exprs, computes)
	for _, o := range operands {
		varies, changes = varies || (*o.expr).Varies(), changes || (*o.expr).UserFunctions() != nil
	}
	store, moves := base.(*Materialize)
	windowed, _ := base.(*Aggregate)
	switch {
	case moves && (varies || p.mode == Persistent):
		return stored(precomputed(updates(input), operands), store.Name)
	case varies, p.mode == Persistent && changes && (windowed == nil || windowed.Windows == nil):
		return stored(precomputed(updates(input), operands), p.stateName("table"))
	}
	return input
}

// precomputed appends a column for each operand that computes a value, and replaces the operand by it.
func precomputed(input Node, operands []operand) Node {
	var exprs []Expr
	var added types.Schema
	width := len(input.Out().Columns)
	for _, o := range operands {
		if e := (Expr{*o.expr, o.text}); computes(e) {
			*o.expr = expr.Column(width+len(added), e.Type)
			exprs, added = append(exprs, e), append(added, types.Column{Name: e.Text, Type: e.Type})
		}
	}
	if added == nil {
		return input
	}
	n := &Project{Unary: above(input, added...), Exprs: append(columns(input, 0, width), exprs...)}
	n.Stored = false
	return n
}

// versioned reports whether the results of q are a view of an aggregation whose entries name the version of
// the query that wrote them.
func (q *Query) versioned() bool {
	if q.State == nil || q.Revision < Revision05 {
		return false
	}
	_, aggregated := q.State.Node.(*Aggregate)
	return aggregated
}

// recomputed returns the expressions that a query evaluates again for the rows that it has processed.
func (q *Query) recomputed() (list []Expr) {
	var visit func(n Node, again bool)
	visit = func(n Node, again bool) {
		inputs := n.Inputs()
		switch n := n.(type) {
		case *Sink:
			again = q.State != nil
		case *Filter:
			again = n.Stored
		case *Project:
			again = again && n.Stored
		case *Aggregate, *Rank:
			again = inputs[0].Out().Table
		case *Join:
			if again = n.Table; n.Method == StreamTable { // a lookup retracts nothing
				_, inputs[1] = viewExprs(n.Right)
			}
		default:
			again = false
		}
		if own, _ := ownExprs(n); again {
			list = append(list, own...)
			for _, o := range operandsOf(n) {
				list = append(list, Expr{*o.expr, o.text})
			}
		}
		for _, input := range inputs {
			visit(input, again)
		}
	}
	if q.versioned() {
		visit(q.State.Node, false)
	} else {
		visit(q.Root, false)
	}
	return list
}

// checkVarying sets the hazard of a query that cannot repeat an expression for a row that it retracts.
func (p *planner) checkVarying(at ast.Node, q *Query) {
	list := q.recomputed()
	i := slices.IndexFunc(list, Expr.Varies)
	if i < 0 {
		return
	}
	remedy := "compute it in a subquery, and compare that column"
	if p.Revision < Revision05 {
		remedy = "drop or terminate the query, and create it again"
	}
	q.Hazard = sqlerr.New(sqlerr.Unsupported, at, "%s depends on the clock or on chance, so it has another value when a row of a table is read again, updated or deleted", list[i].Text).
		Suggest("%s", remedy)
}
