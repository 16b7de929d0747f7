package plan

import (
	"slices"

	"github.com/moldau/moldau/sql/internal/ast"
	"github.com/moldau/moldau/sql/internal/catalog"
	"github.com/moldau/moldau/sql/internal/expr"
	"github.com/moldau/moldau/sql/internal/format"
	"github.com/moldau/moldau/sql/internal/function"
	"github.com/moldau/moldau/sql/internal/row"
	"github.com/moldau/moldau/sql/internal/sqlerr"
	"github.com/moldau/moldau/sql/internal/types"
)

const (
	// dayMs is how long a window without GRACE PERIOD accepts records, counted from its start.
	dayMs = 24 * 60 * 60 * 1000
	// overlapMax is the maximum number of hopping windows that contain one record.
	overlapMax = 100_000
)

// grouping holds the qualified clauses that make up an aggregation.
type grouping struct {
	by            []ast.Expr
	where, having ast.Expr
	calls         []*ast.Call
}

func (g grouping) wanted() bool { return len(g.by)+len(g.calls) > 0 }

func (p *planner) isAggregateCall(c *ast.Call) bool {
	return c.Over == nil && p.Functions.KindOf(c.Name) == function.Aggregating
}

func (p *planner) aggregateCalls(items []item, having ast.Expr) []*ast.Call {
	var list []*ast.Call
	for _, it := range items {
		list = calls(list, it.expr, p.isAggregateCall)
	}
	return calls(list, having, p.isAggregateCall)
}

// groupedItems returns the expressions of GROUP BY. By the standard rules, a number is a position in the
// SELECT list, and a name that no column has is an alias.
func (p *planner) groupedItems(r *relation, q *ast.Query) []ast.Expr {
	if !p.standard {
		return q.GroupBy
	}
	list := slices.Clone(q.GroupBy)
	for i, e := range list {
		switch e := e.(type) {
		case *ast.Literal:
			n := intLiteral(e)
			if n < 1 || n > len(q.Items) || slices.ContainsFunc(q.Items[:n], func(it *ast.SelectItem) bool { return it.Star }) {
				rejectf(sqlerr.UnknownColumn, e, "a constant in GROUP BY must be the position of an expression in the SELECT list")
			}
			list[i] = q.Items[n-1].Expr
		case *ast.Column:
			n := slices.IndexFunc(q.Items, func(it *ast.SelectItem) bool { return it.Alias == e.Name })
			if e.Source == "" && n >= 0 && !r.has(e) {
				list[i] = q.Items[n].Expr
			}
		}
	}
	return list
}

// constantKey is the key of rows that all belong to one group.
func constantKey() ([]Expr, []key) {
	return []Expr{{expr.Const(row.Int(0), types.Int), "0"}}, []key{{constant: true}}
}

// keepsNulls reports whether NULL forms a group.
func (p *planner) keepsNulls(r *relation, by []ast.Expr) bool {
	if p.mode != Persistent {
		return p.mode == PullStream || (p.standard && p.mode == Push)
	}
	if !p.followsDatabase() {
		if len(by) > 0 {
			p.noteDifference(nullGroup)
		}
		return false
	}
	// Records without a key are in any partition, so their group needs the topic that the user has declined.
	repartitions := p.flag(nil, settingRepartition)
	declined := repartitions != nil && !*repartitions
	return !declined || r.node.Out().Table || !r.partitionedBy(by, false)
}

// aggregate plans GROUP BY, WINDOW and HAVING.
func (p *planner) aggregate(b *block, res *result, g grouping) {
	r, table := res.relation, res.node.Out().Table
	p.checkGrouping(b, res, g)
	p.materialize(r)
	n := &Aggregate{Name: p.stateName("aggregate"), GroupBy: p.typedAll(r, g.by), KeepNulls: p.keepsNulls(r, g.by)}
	n.Repartition = table || !r.partitionedBy(g.by, n.KeepNulls)
	n.DropEmpty = table && len(g.by) > 0 && (r.derived || b.outer != nil || p.mode == PullStream || p.standard)
	n.mentions, n.query = p.mentions(res.items, g), b.q
	keys := keysOf(g.by)
	if len(g.by) == 0 {
		n.GroupBy, keys = constantKey()
		n.Always = p.mode == PullStream && b.q.Window == nil
	}
	shape := Shape{Columns: schemaOf(n.GroupBy), KeyLen: len(n.GroupBy), Table: true, Stored: true}
	checkKeyTypes(b.q, shape.Columns)
	computed := map[string]int{}
	for i, e := range g.by {
		computed[ast.Format(e)] = i
	}
	if w := b.q.Window; w != nil {
		n.Windows = p.windows(w, b.final)
		shape.Window = n.Windows.inKey()
		shape.Columns = append(shape.Columns, boundColumns()...)
		computed[WindowStart], computed[WindowEnd] = shape.KeyLen, shape.KeyLen+1
	}
	for _, c := range g.calls {
		call := p.aggregateCall(r, c, !table && (n.Windows == nil || n.Windows.Type == catalog.Tumbling))
		computed[ast.Format(c)] = len(shape.Columns)
		n.Calls, shape.Columns = append(n.Calls, call), append(shape.Columns, types.Column{Name: call.Text, Type: call.Type})
	}
	if table {
		p.checkRetractable(g.calls, n.Calls)
	}
	if b.final && (b.outer != nil || b.branch) { // each window has one result, so the results are a stream
		shape.Table, shape.Stored = false, false
	}
	n.Unary = Unary{shape, r.node}
	r.node, r.computed, r.keys, r.grouped = n, computed, keys, true
	if n.Repartition {
		r.place = placement{keyed: true}
	}
	r.place.strays = false
	if n.Always { // any task may add the row for an empty input
		n.Stored, r.place = false, placement{}
	}
	if g.having != nil {
		p.filter(r, "HAVING", g.having)
	}
}

func (p *planner) checkGrouping(b *block, res *result, g grouping) {
	q := b.q
	for _, e := range g.by {
		if found := calls(nil, e, p.isAggregateCall); len(found) > 0 {
			rejectf(sqlerr.Aggregate, found[0], "GROUP BY cannot contain the aggregate function %s", found[0].Name)
		}
	}
	checkRepeated("GROUP BY", g.by)
	if len(g.calls) == 0 {
		p.extension(sqlerr.Aggregate, g.by[0], "GROUP BY without an aggregate function")
	}
	if len(g.by) == 0 && p.Strict && p.mode == Persistent {
		for _, it := range res.items { // the columns of the SELECT list are the first problem
			ast.Inspect(it.expr, func(e ast.Expr) bool {
				if c, ok := e.(*ast.Column); ok {
					rejectf(sqlerr.NotGrouped, c, "column %s is neither grouped nor aggregated", c.Name)
				}
				c, ok := e.(*ast.Call)
				return !ok || !p.isAggregateCall(c)
			})
		}
		p.extension(sqlerr.Aggregate, g.calls[0], "an aggregate function without GROUP BY")
	}
	for _, c := range mentioned(g.having) {
		if res.windowed && isBound(c.Name) {
			p.extension(sqlerr.WindowBounds, c, c.Name+" in HAVING")
		}
	}
	switch {
	case q.Window != nil && res.node.Out().Table:
		rejectf(sqlerr.Window, q.Window, "a WINDOW clause needs a stream, not a table")
	case q.Window == nil && b.final:
		rejectf(sqlerr.Window, q, "EMIT FINAL needs an aggregation with a WINDOW clause")
	case res.first.Value.Name == format.Kafka && len(g.by) > 0:
		p.extension(sqlerr.FormatSchema, q, "GROUP BY on a source with the value format KAFKA")
	}
}

// aggregateCall checks a call. If marks is set, the operator can remember the arguments of a
// DISTINCT call in a store, which is cheaper than a set in the state of the function.
func (p *planner) aggregateCall(r *relation, c *ast.Call, marks bool) Call {
	for _, arg := range c.Args {
		if nested := calls(nil, arg, p.isAggregateCall); len(nested) > 0 {
			rejectf(sqlerr.Aggregate, nested[0], "aggregate functions cannot be nested")
		}
	}
	plain := *c
	plain.Filter, plain.Over, plain.Distinct = nil, nil, c.Distinct && !marks
	scope := p.scope(r)
	if p.Revision >= Revision05 {
		if scope.Functions = scope.Functions.Bounded(); r.node.Out().Table {
			scope.Functions = scope.Functions.Reversible()
		}
	}
	checked, err := expr.CheckAggregate(&plain, scope)
	check(c, err)
	if r.first.Value.Name == format.Delimited && !slices.Contains([]string{"COUNT", "SUM", "SUM_LIST", "MIN", "MAX"}, c.Name) {
		p.extension(sqlerr.FormatSchema, c, c.Name+" on a source with the value format DELIMITED")
	}
	call := Call{Aggregate: checked.Aggregate, Name: c.Name, Text: r.text(c), Args: checked.Args, Distinct: c.Distinct && marks}
	if c.Filter != nil {
		call.Filter = p.condition(r, "FILTER", c.Filter).Expr
	}
	return call
}

// checkRetractable rejects the functions whose result cannot be computed when a row of a table
// changes. For a function without Undo, the operator keeps the arguments of all rows of the group.
func (p *planner) checkRetractable(written []*ast.Call, list []Call) {
	for i, call := range list {
		name := written[i].Name
		if call.Undo == nil && (p.Strict || name == "EARLIEST_BY_OFFSET" || name == "LATEST_BY_OFFSET") {
			rejectf(sqlerr.Aggregate, written[i], "%s can aggregate only a stream, not a table", name)
		}
	}
}

// mentions returns the distinct columns of an aggregation in the order of its clauses.
func (p *planner) mentions(items []item, g grouping) []string {
	var names []string
	visit := func(e ast.Expr) bool {
		name := ""
		switch e := e.(type) {
		case *ast.Column:
			name = e.Name
		case *ast.Call:
			if len(e.Args) == 0 && p.isAggregateCall(e) {
				name = RowTime
			}
		}
		if name != "" && !slices.Contains(names, name) {
			names = append(names, name)
		}
		return true
	}
	for _, it := range items {
		ast.Inspect(it.expr, visit)
	}
	for _, e := range slices.Concat([]ast.Expr{g.where}, g.by, []ast.Expr{g.having}) {
		ast.Inspect(e, visit)
	}
	return names
}

func (p *planner) windows(w *ast.Window, final bool) *Windows {
	size := w.Size.Millis()
	out := &Windows{Type: catalog.Tumbling, SizeMs: size, AdvanceMs: size, IdleMs: p.idleMs, Final: final}
	switch w.Kind {
	case ast.Hopping:
		out.Type, out.AdvanceMs = catalog.Hopping, w.Advance.Millis()
	case ast.Session:
		out.Type = catalog.Session
	}
	switch {
	case size <= 0:
		rejectf(sqlerr.Window, w, "the size of a window must be positive")
	case out.AdvanceMs <= 0 || out.AdvanceMs > size:
		rejectf(sqlerr.Window, w, "ADVANCE BY must be positive and at most the size of the window")
	case size/out.AdvanceMs > overlapMax:
		rejectf(sqlerr.TooLarge, w, "each record would belong to more than %d windows: increase ADVANCE BY", overlapMax)
	case w.Grace != nil:
		out.GraceMs = w.Grace.Millis()
	case p.mode == PullStream: // the result covers everything in the topic, in any order
		out.GraceMs = foreverMs
	case !final:
		out.GraceMs = max(0, dayMs-size)
	}
	if w.Retention != nil {
		out.KeepMs = max(0, w.Retention.Millis()-size-out.GraceMs)
		if w.Retention.Millis() < size || w.Grace != nil && w.Retention.Millis() < size+out.GraceMs {
			rejectf(sqlerr.Window, w, "RETENTION must be at least the size of the window plus its grace period")
		}
	}
	return out
}

// foreverMs is a duration of 50 years. Three times this duration still fits in a time.Duration.
const foreverMs = 50 * 365 * dayMs

// inKey returns the window in the keys of the results.
func (w *Windows) inKey() catalog.Window {
	if w.Type == catalog.Session {
		return catalog.Window{Type: w.Type}
	}
	return catalog.Window{Type: w.Type, SizeMs: w.SizeMs}
}
