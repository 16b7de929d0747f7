package plan

import (
	"slices"

	"github.com/moldau/moldau/sql/internal/ast"
	"github.com/moldau/moldau/sql/internal/catalog"
	"github.com/moldau/moldau/sql/internal/format"
	"github.com/moldau/moldau/sql/internal/sqlerr"
	"github.com/moldau/moldau/sql/internal/types"
)

// joining is a join that is being planned.
type joining struct {
	*ast.Join
	left, right *relation
	both        *relation  // the names of both sides
	on          []equality // the equalities that form the key, after chooseKey
	rest        []ast.Expr // the other conditions
	node        *Join
}

func (p *planner) join(written *ast.Join, left, right *relation) *relation {
	if slices.Contains(left.aliases, right.aliases[0]) {
		reject(sqlerr.New(sqlerr.JoinKind, written.Right, "the name %s is used twice in FROM", right.aliases[0]).Suggest("give each source its own alias"))
	}
	left.fields = slices.DeleteFunc(left.fields, func(f field) bool { return f.source == "" }) // the key of an earlier join
	j := &joining{Join: written, left: left, right: right, node: &Join{Name: p.stateName("join"), Kind: written.Kind}}
	j.both = &relation{aliases: slices.Concat(left.aliases, right.aliases), first: left.first, derived: left.derived || right.derived}
	j.both.fields = slices.Concat(left.fields, right.fields)
	p.splitCondition(j)
	p.checkWindows(j)
	p.chooseMethod(j)
	if p.Strict && (left.first.Value.Name == format.Kafka || right.first.Value.Name == format.Kafka) {
		p.extension(sqlerr.FormatSchema, written, "joining a source with the value format KAFKA")
	}
	keys := left.keys
	if j.node.Method == ForeignKey {
		p.alignForeign(j)
	} else {
		keys = j.keys()
		p.checkReusedKey(j)
		p.align(j)
	}
	p.materialize(left)
	p.materialize(right)
	return p.finishJoin(j, keys)
}

// chooseMethod decides how the sides are joined, and which equalities form the key.
func (p *planner) chooseMethod(j *joining) {
	leftTable, rightTable := j.left.node.Out().Table, j.right.node.Out().Table
	switch {
	case leftTable && !rightTable:
		reject(sqlerr.New(sqlerr.JoinKind, j.Join, "a table cannot be joined with a stream in this order").Suggest("put the stream first"))
	case !rightTable:
		j.node.Method, j.node.Within = StreamStream, p.within(j)
		if !j.useKeyOf(j.left, leftSide) {
			j.useKeyOf(j.right, rightSide)
		}
		return
	case !leftTable && (j.Kind == ast.FullJoin || j.Kind == ast.RightJoin):
		rejectf(sqlerr.JoinKind, j.Join, "a stream and a table can be joined only with INNER JOIN or LEFT JOIN")
	case !j.useKeyOf(j.right, rightSide):
		reject(sqlerr.New(sqlerr.JoinCondition, j.On, "the condition must compare the whole primary key of the table %s", j.right.aliases[0]))
	case j.Within != nil:
		rejectf(sqlerr.Window, j.Within, "WITHIN is allowed only in a join of two streams")
	case !leftTable:
		j.node.Method = StreamTable
	case j.left.keyedBy(j.side(leftSide)):
		j.node.Method = TableTable
	case j.Kind == ast.FullJoin || j.Kind == ast.RightJoin:
		rejectf(sqlerr.JoinKind, j.Join, "a foreign-key join must be an INNER JOIN or a LEFT JOIN")
	default:
		j.node.Method = ForeignKey
		if j.left.isJoin() {
			p.extension(sqlerr.JoinCondition, j.On, "a foreign-key join after another join")
		}
	}
	if len(j.rest) > 0 && j.Kind == ast.FullJoin {
		rejectf(sqlerr.JoinCondition, j.rest[0], "a FULL JOIN of tables can compare only their primary keys")
	}
}

func (p *planner) within(j *joining) JoinWindow {
	if j.Within == nil {
		if p.mode == PullStream {
			return JoinWindow{BeforeMs: foreverMs, AfterMs: foreverMs, GraceMs: foreverMs}
		}
		reject(sqlerr.New(sqlerr.Window, j.Join, "a join of two streams needs a WITHIN clause").Suggest("write, for example, WITHIN 1 HOUR before ON"))
	}
	w := JoinWindow{BeforeMs: j.Within.Before.Millis(), AfterMs: j.Within.After.Millis(), IdleMs: p.idleMs}
	switch {
	case j.Within.Grace != nil:
		w.GraceMs = j.Within.Grace.Millis()
	case p.mode == PullStream:
		w.GraceMs = foreverMs
	default:
		w.GraceMs, w.Eager = max(0, dayMs-2*w.BeforeMs), true
	}
	return w
}

// checkWindows rejects sides whose keys have incompatible windows.
func (p *planner) checkWindows(j *joining) {
	l, r := j.left.node.Out().Window.Type, j.right.node.Out().Window.Type
	switch {
	case (l == catalog.NoWindow) != (r == catalog.NoWindow):
		rejectf(sqlerr.Window, j.Join, "a windowed source cannot be joined with a source that has no windows")
	case (l == catalog.Session) != (r == catalog.Session):
		rejectf(sqlerr.Window, j.Join, "session windows can be joined only with session windows")
	}
}

// align gives both sides the join key, and partitions them in the same way. It leaves one side in
// place if it can.
func (p *planner) align(j *joining) {
	sides := [2]*relation{j.left, j.right}
	exprs := p.keyExprs(j)
	if p.Strict && j.left.sourcePartitions != j.right.sourcePartitions {
		reject(sqlerr.New(sqlerr.JoinPartitions, j.Join, "the sources have %d and %d partitions, but a join needs equal numbers", j.left.sourcePartitions, j.right.sourcePartitions).
			Suggest("copy one source with CREATE … WITH (PARTITIONS=n) AS SELECT"))
	}
	partitions := j.right.sourcePartitions
	for i, r := range sides {
		if r.keyedBy(j.side(i)) && sameTypes(r.node.Out().Columns[:len(exprs[i])], schemaOf(exprs[i])) {
			continue
		}
		if r.node.Out().Window.Type != catalog.NoWindow {
			rejectf(sqlerr.Window, j.On, "a windowed source cannot be repartitioned, so the condition must compare its key")
		}
		p.rekey(r, exprs[i], nil)
	}
	place := placement{keyed: true}
	for _, r := range slices.Backward(sides[:]) {
		if r.place.reusable() {
			place = r.place
		}
	}
	outer := j.Kind != ast.InnerJoin
	if outer && j.node.Method == TableTable && slices.ContainsFunc(sides[:], (*relation).mayHaveNullKey) {
		place = placement{keyed: true} // only the internal format can hold a key with NULL
	}
	windowed := p.Revision >= Revision05 && j.left.node.Out().Window.Type != catalog.NoWindow
	if windowed && (j.left.place.like == nil || j.right.place.like == nil) {
		place = placement{keyed: true} // only the internal format can repartition a key with a window
	}
	for i, r := range sides {
		if r.place.matches(place) {
			continue
		}
		if place.like != nil && r.node.Out().Window.Type != catalog.NoWindow {
			rejectf(sqlerr.Window, j.Join, "a windowed source cannot be repartitioned, so both sources need the same key format and window")
		}
		p.repartition(r, j.node.Name+"-"+[...]string{"left", "right"}[i], place)
		r.node.(*Repartition).WholeWindow = windowed && j.node.Method == StreamTable
	}
	j.node.LeftLike, j.node.RightLike = place.like, place.like
	place.strays = outer && j.node.Method != TableTable
	j.both.place, j.both.sourcePartitions = place, partitions
}

// mayHaveNullKey reports whether a table can have a row whose key the format of another source cannot hold.
func (r *relation) mayHaveNullKey() bool {
	return (r.derived && r.place.like == nil) || r.first.NullKey
}

// alignForeign prepares the sides of a foreign-key join. The join sends messages to the partitions
// of both sides, so it must be able to compute these partitions from the keys.
func (p *planner) alignForeign(j *joining) {
	if j.left.node.Out().Window.Type != catalog.NoWindow {
		rejectf(sqlerr.Window, j.Join, "a foreign-key join of windowed tables is not supported")
	}
	j.node.Foreign = p.keyExprs(j)[leftSide]
	for i, r := range [2]*relation{j.left, j.right} {
		if !r.place.reusable() {
			p.repartition(r, j.node.Name+"-"+[...]string{"left", "right"}[i], placement{})
		}
	}
	j.node.LeftLike, j.node.RightLike = j.left.place.like, j.right.place.like
	j.both.place, j.both.sourcePartitions = j.left.place, j.left.sourcePartitions
}

// reusable reports whether another topic can be partitioned in the same way. A key with a schema id
// is not reusable, because the id is part of the hashed bytes and differs between producers.
func (a placement) reusable() bool {
	return a.keyed && (a.like == nil || !a.like.Key.Name.UsesRegistry())
}

// matches reports whether equal keys are in the same partition in both placements.
func (a placement) matches(b placement) bool {
	switch {
	case !a.reusable() || a.partitions != b.partitions:
		return false
	case a.like == nil || b.like == nil:
		return a.like == b.like
	}
	x, y := a.like, b.like
	return x.Key == y.Key && x.Window == y.Window &&
		(x.Key.Wrapping == format.Unwrapped || x.Key.Name != format.JSON || x.Schema.With(types.RoleKey).Equal(y.Schema.With(types.RoleKey)))
}

func sameTypes(a, b types.Schema) bool {
	return slices.EqualFunc(a, b, func(a, b types.Column) bool { return a.Type.Equal(b.Type) })
}

// finishJoin builds the operator and the names of its columns.
func (p *planner) finishJoin(j *joining, keys []key) *relation {
	n, r, left, right := j.node, j.both, j.left.node.Out(), j.right.node.Out()
	n.Left, n.Right = j.left.node, j.right.node
	n.Shape = Shape{KeyLen: left.KeyLen, Window: left.Window, Table: left.Table, Stored: left.Table}
	n.Columns = slices.Concat(left.Columns[:left.Prefix()], left.Columns, right.Columns)
	j.left.shift(left.Prefix())
	j.right.shift(left.Prefix() + len(left.Columns))
	r.node, r.keys, r.fields = n, keys, slices.Concat(j.left.fields, j.right.fields)
	for _, f := range r.fields {
		n.Columns[f.index].Name = f.source + "." + f.name
	}
	names := newNamer(r.fields)
	var synthetic []field
	for i := range keys {
		if len(keys[i].names) == 0 && n.Method != ForeignKey {
			f := field{name: names.next("ROWKEY"), index: i, role: keyField}
			synthetic, keys[i].names, keys[i].exact = append(synthetic, f), []string{f.name}, append(keys[i].exact, f.name)
			n.Columns[i].Name = f.name
		}
	}
	r.fields = append(synthetic, r.fields...)
	if len(j.rest) > 0 {
		cond := j.rest[0]
		for _, e := range j.rest[1:] {
			cond = &ast.Binary{Pos: j.Pos, Op: ast.And, Left: cond, Right: e}
		}
		n.Cond = new(p.condition(r, "ON", cond))
	}
	return r
}
