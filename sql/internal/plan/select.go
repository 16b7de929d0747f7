package plan

import (
	"slices"
	"strconv"

	"github.com/moldau/moldau/sql/internal/ast"
	"github.com/moldau/moldau/sql/internal/catalog"
	"github.com/moldau/moldau/sql/internal/expr"
	"github.com/moldau/moldau/sql/internal/function"
	"github.com/moldau/moldau/sql/internal/sqlerr"
	"github.com/moldau/moldau/sql/internal/types"
)

// block is one SELECT, without its UNION ALL.
type block struct {
	q      *ast.Query
	ctes   []*ast.CTE // the WITH queries that it can read, innermost last
	outer  *block     // the block whose FROM clause holds this block, or nil
	alias  string     // the name of this block in that FROM clause
	final  bool       // EMIT FINAL
	branch bool       // part of a UNION ALL
}

// result is a planned SELECT. The rows of its operator have the prefix and then the items.
type result struct {
	*relation
	items []item
	// hidden is the number of trailing items that only ORDER BY uses.
	hidden int
	// keyless reports that a sink may omit the key if the items do not include it.
	keyless bool
}

// at returns the position of an item in the rows.
func (r *result) at(item int) int { return r.node.Out().Prefix() + item }

// selecting returns the positions of the items whose text is the first of texts to be selected.
func (r *result) selecting(texts []string) (positions []int) {
	for _, text := range texts {
		for i, it := range r.items[:len(r.items)-r.hidden] {
			if it.text == text {
				positions = append(positions, i)
			}
		}
		if len(positions) > 0 {
			break
		}
	}
	return positions
}

// query plans a SELECT with its WITH clause and its UNION ALL.
func (p *planner) query(q *ast.Query, ctes []*ast.CTE, outer *block, alias string) *result {
	for i, cte := range q.With {
		if slices.ContainsFunc(q.With[:i], func(other *ast.CTE) bool { return other.Name == cte.Name }) {
			rejectf(sqlerr.AlreadyExists, cte, "the WITH clause defines %s twice", cte.Name)
		}
	}
	b := block{q: q, ctes: slices.Concat(ctes, q.With), outer: outer, alias: alias, final: q.Emit == ast.EmitFinal && p.mode != PullStream}
	if len(q.UnionAll) > 0 {
		return p.union(b)
	}
	return p.block(&b)
}

func (p *planner) block(b *block) *result {
	q := b.q
	if q.From == nil {
		rejectf(sqlerr.Unsupported, q, "this query needs a FROM clause")
	}
	r := p.from(b, q.From, nil)
	if scan, ok := r.node.(*Scan); ok && scan.Table && p.mode == Persistent {
		p.materialize(r)
		r.node.(*Materialize).Complete = true
	}
	r.windowed = q.Window != nil
	where, partitionBy := p.qualify(r, q.Where), p.qualifyAll(r, q.PartitionBy)
	groupBy, having := p.qualifyAll(r, p.groupedItems(r, q)), p.qualify(r, q.Having)
	res := &result{relation: r, items: p.items(r, q, partitionBy), keyless: r.derived}
	for i, it := range res.items {
		res.items[i].clock = clockOutline(r.withClocks(it.expr))
	}
	if b.outer == nil && !b.branch {
		p.addOrderItems(res, q)
	}
	for _, c := range mentioned(where) {
		if r.windowed && isBound(c.Name) && r.node.Out().Window.Type == catalog.NoWindow {
			reject(sqlerr.New(sqlerr.UnknownColumn, c, "column %s does not exist before the rows are grouped", c.Name).Suggest("compare ROWTIME"))
		}
	}
	if where != nil {
		p.filter(r, "WHERE", where)
	}
	if len(partitionBy) > 0 {
		p.partitionBy(r, q, partitionBy)
		res.keyless = false
	}
	g := grouping{by: groupBy, where: where, having: having, calls: p.aggregateCalls(res.items, having)}
	p.expand(r, res.items, g.wanted())
	if g.wanted() {
		p.aggregate(b, res, g)
		res.keyless = false
	} else {
		p.checkUngrouped(b, res)
	}
	p.over(b, res)
	p.project(res)
	if q.Distinct {
		p.distinct(res)
	}
	return res
}

func (p *planner) checkUngrouped(b *block, res *result) {
	switch q := b.q; {
	case q.Window != nil:
		rejectf(sqlerr.Window, q.Window, "a WINDOW clause needs a GROUP BY clause")
	case q.Having != nil:
		rejectf(sqlerr.Aggregate, q.Having, "a HAVING clause needs a GROUP BY clause")
	case b.final && !res.derived:
		rejectf(sqlerr.Window, q, "EMIT FINAL needs an aggregation with a WINDOW clause")
	}
}

func (p *planner) filter(r *relation, clause string, e ast.Expr) {
	cond := p.condition(r, clause, e)
	p.checkClock(r, e)
	if p.mode != PullTable {
		p.materialize(r)
	}
	r.node = &Filter{above(r.node), cond}
}

func (p *planner) partitionBy(r *relation, q *ast.Query, list []ast.Expr) {
	out := r.node.Out()
	switch {
	case len(q.GroupBy) > 0:
		rejectf(sqlerr.PartitionBy, list[0], "a query cannot have both GROUP BY and PARTITION BY")
	case len(list) > 1 && slices.ContainsFunc(list, isNull):
		rejectf(sqlerr.PartitionBy, list[0], "NULL must be the only expression in PARTITION BY")
	case r.keyedBy(list) && (!r.isJoin() || out.Table):
		r.keys = keysOf(list)
		return
	case out.Table:
		reject(sqlerr.New(sqlerr.PartitionBy, list[0], "PARTITION BY cannot change the key of a table").Suggest("use GROUP BY"))
	case out.Window.Type != catalog.NoWindow:
		rejectf(sqlerr.Window, list[0], "a windowed stream cannot be repartitioned")
	case isNull(list[0]):
		p.rekey(r, nil, nil)
		return
	}
	checkRepeated("PARTITION BY", list)
	exprs := p.typedAll(r, list)
	checkKeyTypes(list[0], schemaOf(exprs))
	p.rekey(r, exprs, keysOf(list))
	for i, e := range list {
		if _, isColumn := e.(*ast.Column); !isColumn {
			r.remember(ast.Format(e), i)
		}
	}
}

func checkRepeated(clause string, list []ast.Expr) {
	seen := map[string]bool{}
	for _, e := range list {
		text := ast.Format(e)
		if seen[text] {
			rejectf(sqlerr.DuplicateColumn, e, "%s lists %s twice", clause, text)
		}
		seen[text] = true
	}
}

// calls returns the distinct outermost calls in an expression for which match returns true,
// appended to list.
func calls(list []*ast.Call, e ast.Expr, match func(*ast.Call) bool) []*ast.Call {
	ast.Inspect(e, func(e ast.Expr) bool {
		c, ok := e.(*ast.Call)
		if !ok || !match(c) {
			return true
		}
		if !slices.ContainsFunc(list, func(other *ast.Call) bool { return ast.Equal(c, other) }) {
			list = append(list, c)
		}
		return false
	})
	return list
}

func (p *planner) isTableCall(c *ast.Call) bool { return p.Functions.KindOf(c.Name) == function.Table }

// expand plans the table functions in the SELECT list.
func (p *planner) expand(r *relation, items []item, aggregated bool) {
	var list []*ast.Call
	for _, it := range items {
		list = calls(list, it.expr, p.isTableCall)
		ast.Inspect(it.expr, func(e ast.Expr) bool {
			if _, ok := e.(*ast.Case); ok && len(calls(nil, e, p.isTableCall)) > 0 {
				rejectf(sqlerr.TableFunction, e, "a CASE expression cannot contain a table function")
			}
			return true
		})
	}
	switch {
	case len(list) == 0:
		return
	case aggregated:
		rejectf(sqlerr.TableFunction, list[0], "a query cannot have both a table function and an aggregation")
	case r.node.Out().Table:
		rejectf(sqlerr.TableFunction, list[0], "a table function needs a stream, not a table")
	}
	var arrays []Expr
	var added types.Schema
	for _, c := range list {
		for _, arg := range c.Args {
			if nested := calls(nil, arg, p.isTableCall); len(nested) > 0 {
				rejectf(sqlerr.TableFunction, nested[0], "table functions cannot be nested")
			}
		}
		checked, err := expr.CheckTable(c, p.scope(r))
		check(c, err)
		arrays = append(arrays, Expr{checked.Rows, r.text(c)})
		added = append(added, types.Column{Name: r.text(c), Type: checked.Type})
	}
	for i, c := range list {
		r.remember(ast.Format(c), len(r.node.Out().Columns)+i)
	}
	r.node = &Expand{above(r.node, added...), arrays}
}

// project computes the items.
func (p *planner) project(res *result) {
	n := &Project{Unary: above(res.node), Exprs: columns(res.node, 0, res.node.Out().Prefix())}
	n.Columns = schemaOf(n.Exprs)
	for _, it := range res.items {
		e := p.typed(res.relation, it.expr)
		n.Exprs, n.Columns = append(n.Exprs, e), append(n.Columns, types.Column{Name: it.name, Type: e.Type})
	}
	res.node, res.fields, res.computed = n, nil, nil
}

// addOrderItems appends a hidden item for each item of ORDER BY. An item of ORDER BY is the
// position or the name of a result column, or else an expression over the input.
func (p *planner) addOrderItems(res *result, q *ast.Query) {
	visible := res.items
	for _, o := range q.OrderBy {
		var it item
		if i := orderPosition(visible, o.Expr); i >= 0 {
			it = visible[i]
		} else {
			it.expr = p.qualify(res.relation, o.Expr)
			it.text = ast.Format(it.expr)
			it.name = res.text(it.expr)
			if q.Distinct && !slices.ContainsFunc(visible, func(other item) bool { return other.text == it.text }) {
				rejectf(sqlerr.NotGrouped, o.Expr, "with SELECT DISTINCT, the expressions of ORDER BY must be selected")
			}
		}
		res.items, res.hidden = append(res.items, it), res.hidden+1
	}
}

// orderPosition returns the index of the item that e names by position or name, or -1.
func orderPosition(items []item, e ast.Expr) int {
	switch e := e.(type) {
	case *ast.Literal:
		n, err := strconv.Atoi(e.Text)
		if e.Kind != ast.IntLiteral || err != nil || n < 1 || n > len(items) {
			rejectf(sqlerr.UnknownColumn, e, "a constant in ORDER BY must be a position between 1 and %d", len(items))
		}
		return n - 1
	case *ast.Column:
		return slices.IndexFunc(items, func(it item) bool { return e.Source == "" && it.name == e.Name })
	}
	return -1
}

// orderOf applies the defaults of an item of ORDER BY. As in PostgreSQL, NULL is the largest value.
func orderOf(e Expr, o ast.OrderItem) Order {
	if e.Type.IsContainer() {
		rejectf(sqlerr.TypeMismatch, o.Expr, "values of the type %s cannot be ordered", e.Type)
	}
	return Order{e, o.Desc, o.Nulls == ast.NullsFirst || o.Nulls == ast.NullsDefault && o.Desc}
}
