package exec

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/moldau/moldau/sql/internal/catalog"
	"github.com/moldau/moldau/sql/internal/function"
	"github.com/moldau/moldau/sql/internal/plan"
	"github.com/moldau/moldau/sql/internal/row"
	"github.com/moldau/moldau/streams"
)

// aggregator computes the calls of an Aggregate.
//
// Its input is a row with the arguments of each call. If a call has FILTER or DISTINCT, a flag
// precedes its arguments. Its state is a row with the number of rows in the group, followed by the
// state of each call. If the version is not 0, the version that last changed the state follows.
type aggregator struct {
	n       *plan.Aggregate
	arena   *arena
	calls   []call
	width   int // of the input
	failed  func(error)
	version int // the position of the query in plan.Query.Earlier
	// values returns the store of the multisets and session sets, and the start of the current window, or
	// -1. It is nil if no call has either.
	values func() (store streams.RawState, window int64)
}

type call struct {
	*function.Aggregate
	flag     int // the position of the flag in the input, or -1
	from, to int // the positions of the arguments
	multiset *multiset
	session  *sessionSet
}

func newAggregator(n *plan.Aggregate, a *arena, rules Rules, failed func(error)) *aggregator {
	g := &aggregator{n: n, arena: a, failed: failed}
	for i, c := range n.Calls {
		next := call{Aggregate: c.Aggregate, flag: -1}
		if rules.Multisets && (n.Input.Out().Table || c.Inner != nil && n.Windows != nil && n.Windows.Type == catalog.Hopping) {
			next.multiset = newMultiset(c, i)
		}
		switch table := n.Input.Out().Table; {
		case next.multiset != nil:
			next.Aggregate = next.multiset.Aggregate
		case rules.Multisets && c.Inner != nil && g.inSessions():
			next.session = newSessionSet(c, i)
			next.Aggregate = next.session.Aggregate
		case c.Undo == nil && table:
			next.Aggregate = retractable(c)
		case c.Brief != nil && !table:
			next.Aggregate = c.Brief
		}
		if c.Filter != nil || c.Distinct {
			next.flag = g.width
			g.width++
		}
		next.from, next.to = g.width, g.width+len(c.Args)
		g.calls, g.width = append(g.calls, next), next.to
	}
	return g
}

func (g *aggregator) inSessions() bool {
	return g.n.Windows != nil && g.n.Windows.Type == catalog.Session
}

func (g *aggregator) stateCodec() rowCodec { return g.arena.plainCodec(g.stateWidth()) }

func (g *aggregator) stateWidth() int { return 1 + len(g.calls) + min(g.version, 1) }

// versionOf returns the version of the query that wrote a state. A server that has yet to apply a replacement
// can meet a later version than its own.
func (g *aggregator) versionOf(state row.Row) int {
	if g.version == 0 {
		return 0
	}
	return min(g.version, int(state[len(state)-1].Int()))
}

// initial returns the state of a group without rows.
func (g *aggregator) initial() row.Row {
	state := g.arena.row(g.stateWidth())
	for i, c := range g.calls {
		state[1+i] = c.Init
	}
	return state
}

// update returns the state after a row is added (step 1) or removed (step -1). A nil state is the
// initial state.
func (g *aggregator) update(key, state, in row.Row, step int64) row.Row {
	next := g.initial()
	copy(next, state)
	next[0] = row.Int(next[0].Int() + step)
	dropped := next[0].Int() <= 0 && g.n.DropEmpty
	for i := range g.calls {
		c := &g.calls[i]
		if c.flag >= 0 && !in[c.flag].Bool() || dropped && c.multiset == nil {
			continue
		}
		v, err := g.apply(c, key, next[1+i], in[c.from:c.to:c.to], step)
		g.assign(next, i, v, err)
	}
	if dropped {
		return nil
	}
	return g.withVersion(next)
}

// withVersion marks a new state as written by the version of the query.
func (g *aggregator) withVersion(state row.Row) row.Row {
	if g.version > 0 {
		state[len(state)-1] = row.Int(int64(g.version))
	}
	return state
}

func (g *aggregator) apply(c *call, key row.Row, state row.Value, args []row.Value, step int64) (row.Value, error) {
	switch {
	case c.multiset != nil:
		store, window := g.values()
		return c.multiset.update(store, key, window, state, args, step)
	case c.session != nil:
		store, start := g.values()
		return c.session.add(store, key, start, state, args)
	case step < 0:
		return c.Undo(state, args)
	}
	return c.Add(state, args)
}

func (g *aggregator) merge(key, earlier, later row.Row) row.Row {
	next := g.arena.row(len(earlier))
	copy(next, earlier)
	next[0] = row.Int(earlier[0].Int() + later[0].Int())
	for i, c := range g.calls {
		v, err := g.combine(c, key, earlier[1+i], later[1+i])
		g.assign(next, i, v, err)
	}
	return next
}

func (g *aggregator) combine(c call, key row.Row, earlier, later row.Value) (row.Value, error) {
	if c.session == nil {
		return c.Merge(earlier, later)
	}
	store, _ := g.values()
	return c.session.merge(store, key, earlier, later)
}

// closeSession deletes what the calls have stored for a session.
func (g *aggregator) closeSession(key, state row.Row) {
	store, _ := g.values()
	for i, c := range g.calls {
		if c.session != nil {
			c.session.drain(store, key, state[1+i], func([]byte) {})
		}
	}
}

// result fills the columns after the prefix of a row.
func (g *aggregator) result(into, state row.Row) row.Row {
	first := g.n.Prefix()
	for i, c := range g.calls {
		if g.n.Used[first+i] {
			into[first+i] = c.Result(state[1+i])
		}
	}
	return into
}

// aggregated is the store of an aggregation.
type aggregated interface {
	table() table
	flow() flow
	results() flow                   // see versions.go
	as(n *plan.Aggregate) aggregated // for an operator whose Same has the store
}

// sharedAggregate identifies the aggregations that have one store.
type sharedAggregate struct {
	n       *plan.Aggregate
	history bool // see need
}

type aggregatedBy[K any] struct {
	b      *builder
	g      *aggregator
	states streams.Table[K, row.Row]
	prefix func(into row.Row, key K)
}

func (a aggregatedBy[K]) as(n *plan.Aggregate) aggregated {
	g := *a.g
	g.n, a.g = n, &g
	return a
}

func (a aggregatedBy[K]) table() table {
	width := len(a.g.n.Columns)
	withKey := func(key K) row.Row {
		r := a.b.arena.row(width)
		a.prefix(r, key)
		return r
	}
	results := streams.MapRows(a.states, func(key K, state row.Row) row.Row { return a.g.result(withKey(key), state) })
	return tableOf[K]{a.b, results, width, withKey}
}

// flow is like table().flow(), but does not compute the replaced rows.
func (a aggregatedBy[K]) flow() flow {
	emitted := false // by any task
	return start(a.b, a.states.ToStream(), func(task streams.Task, next func(record)) func(streams.Item[K, row.Row]) {
		out := make(row.Row, len(a.g.n.Columns))
		if a.g.n.Always {
			task.AtEnd(func() {
				if !emitted {
					emitted, out[0] = true, row.Int(0)
					next(record{row: a.g.result(out, a.g.initial())})
				}
			})
		}
		return func(it streams.Item[K, row.Row]) {
			emitted = true
			if a.prefix(out, it.Key); it.Null {
				clear(out[a.g.n.Prefix():])
			} else {
				a.g.result(out, it.Value)
			}
			next(record{row: out, time: it.Time, null: it.Null})
		}
	})
}

func (b *builder) aggregate(n *plan.Aggregate) aggregated {
	id := sharedAggregate{cmp.Or(n.Same, n), b.needs[n].history}
	if b.shared[id] == nil {
		b.shared[id] = b.newAggregate(n)
	}
	return b.shared[id].as(n)
}

func (b *builder) newAggregate(n *plan.Aggregate) aggregated {
	g := newAggregator(n, b.arena, b.env.Rules, b.aggregateFailed)
	if b.q.State != nil && b.q.State.Node == n {
		g.version = len(b.q.Earlier)
	}
	fold := streams.Fold[row.Row, row.Row, row.Row]{
		Add:    func(key, in, state row.Row) row.Row { return g.update(key, state, in, 1) },
		Remove: func(key, in, state row.Row) row.Row { return g.update(key, state, in, -1) },
		Merge:  g.merge,
	}
	var grouped streams.Grouped[row.Row, row.Row]
	if n.Input.Out().Table {
		grouped = b.groupTable(g)
	} else {
		grouped, fold.Add = b.groupStream(g)
		fold.Records = func(combined row.Row) int64 { return combined[0].Int() }
	}
	if slices.ContainsFunc(g.calls, func(c call) bool { return c.multiset != nil || c.session != nil }) {
		store := streams.RawStore{Name: n.Name + "-values", Expiring: n.Windows != nil && !g.inSessions()}
		grouped, g.values = grouped.Using(store), func() (streams.RawState, int64) {
			task, _ := b.task() // a task calls the fold
			if n.Windows == nil {
				return task.Open(store), -1
			}
			return task.Open(store), task.WindowStart()
		}
	}
	if g.values != nil && g.inSessions() {
		fold.Close = g.closeSession
	}
	streams.Use[row.Row](b.b, g.stateCodec())
	if n.Windows == nil {
		return aggregatedBy[row.Row]{b, g, streams.Aggregate(grouped, n.Name, fold), func(into, key row.Row) { copy(into, key) }}
	}
	windows := windowsOf(n.Windows)
	if b.env.Rules.Batches && g.sliced() {
		windows = windows.Sliced()
	}
	states := streams.AggregateWindows(grouped.Windowed(windows), n.Name, fold)
	return aggregatedBy[streams.Windowed[row.Row]]{b, g, states, func(into row.Row, key streams.Windowed[row.Row]) {
		i := copy(into, key.Key)
		into[i], into[i+1] = row.Int(key.Start.UnixMilli()), row.Int(key.End.UnixMilli())
	}}
}

func (b *builder) aggregateFailed(err error) {
	inKsqlDB := !errors.As(err, new(function.TooManyError)) // its collections have no default limit
	if b.q.StopOnAggregateError && inKsqlDB || b.q.Mode != plan.Persistent && errors.Is(err, function.ErrOverflow) {
		panic(stopError{err})
	}
	b.problem(err)
}

func windowsOf(w *plan.Windows) streams.Windows {
	out := streams.Hopping(millis(w.SizeMs), millis(w.AdvanceMs))
	if w.Type == catalog.Session {
		out = streams.Sessions(millis(w.SizeMs))
	}
	out = out.Grace(millis(w.GraceMs)).Retention(millis(w.KeepMs)).CloseWhenIdle(millis(w.IdleMs))
	if w.Final {
		return out.Suppress()
	}
	return out
}

// groupTable returns the input of an aggregator over a table, partitioned by group.
func (b *builder) groupTable(g *aggregator) streams.Grouped[row.Row, row.Row] {
	n, split := g.n, b.splitter(g)
	grouped := b.inputTable(n, n.Name).group(func(r row.Row) (key, in row.Row) {
		key, in = b.arena.row(n.KeyLen), b.arena.row(g.width)
		if !split(key, in, r) {
			return nil, in
		}
		return key, in
	}).With(b.arena.keyCodec(n.KeyLen), b.arena.plainCodec(g.width))
	if b.env.Rules.Batches {
		grouped = grouped.Packed()
	}
	if b.needs[n].history {
		return grouped.InOrder(n.Name)
	}
	return grouped
}

// groupStream returns the partial states or the batches for an aggregator over a stream, partitioned by group,
// and the function that adds one of them to a state.
func (b *builder) groupStream(g *aggregator) (_ streams.Grouped[row.Row, row.Row], add func(key, in, state row.Row) row.Row) {
	n, split, keyCodec := g.n, b.splitter(g), b.arena.keyCodec(g.n.KeyLen)
	s := b.flow(n.Input)(func(task streams.Task, emit func(item)) func(record) {
		key, in := make(row.Row, n.KeyLen), make(row.Row, g.width)
		return func(r record) {
			if r.null || !split(key, in, r.row) {
				task.Drop()
				return
			}
			emit(item{Key: key, Value: in, Time: r.time})
			releaseRow(key)
			releaseRow(in)
		}
	}).With(keyCodec, b.arena.plainCodec(g.width))
	if b.env.Rules.Batches && n.Repartition && g.associative() {
		s = b.partials(s, g).With(keyCodec, b.arena.plainCodec(1+len(g.calls)))
		return b.inOrder(n, n.Name, b.repartition(s, n.Name)).Group(), g.addPartial
	}
	if n.Repartition {
		s = b.repartition(s, n.Name)
	}
	s = b.batches(b.inOrder(n, n.Name, s), g)
	if slices.ContainsFunc(n.Calls, func(c plan.Call) bool { return c.Distinct }) {
		s = markDistinct(s, g, b.env.Rules)
	}
	return s.With(keyCodec, nil).Group(), g.addBatch // no topic or store holds a batch
}

// splitter returns a function that computes the group and the arguments of a row. The function
// reports whether the row belongs to a group.
func (b *builder) splitter(g *aggregator) func(key, in, r row.Row) bool {
	keys := b.compile(g.n.GroupBy)
	var inputs []evaluator
	for i, c := range g.n.Calls {
		if c.Filter != nil {
			inputs = append(inputs, b.memos.Compile(c.Filter, b.problem))
		} else if g.calls[i].flag >= 0 {
			inputs = append(inputs, func(row.Row) row.Value { return row.Bool(true) })
		}
		inputs = append(inputs, b.compileArgs(c.Args)...)
	}
	return func(key, in, r row.Row) bool {
		evaluate(key, keys, r)
		if i := slices.IndexFunc(key, row.Value.IsNull); i >= 0 && !g.n.KeepNulls {
			b.problem(fmt.Errorf("the grouping expression %s is NULL, so the row belongs to no group", g.n.GroupBy[i].Text))
			return false
		}
		evaluate(in, inputs, r)
		return true
	}
}

func appendKey(dst []byte, r row.Row) []byte {
	for _, v := range r {
		dst = row.AppendKey(dst, v)
	}
	return dst
}
