package streams

import (
	"bytes"
	"slices"

	"github.com/moldau/moldau/streams/internal/engine"
)

// A diamond is a join of two tables that one store's changes both reach, such as a table and a view
// of it. The store is written before its change is passed on. So when the change arrives on one
// side, the other side shows it already, and the usual way to find the join's old row is wrong.
//
// Instead, the stores note which change is on its way. The first time that the join hears of one,
// it works out its old row without that change and its new row with it. The second time it does
// nothing.

// feeds tells whether records of one of the operators reach n within a task.
func feeds(from []*node, n *node) bool {
	seen := map[*node]bool{}
	var walk func(*node) bool
	walk = func(n *node) bool {
		if seen[n] {
			return false
		}
		seen[n] = true
		return slices.Contains(from, n) || slices.ContainsFunc(n.parents, walk)
	}
	return walk(n)
}

// flight is the record that a port is passing on in a task.
type flight[K, V any] struct {
	r      rec[K, V]
	active bool
	heard  []*node // the joins that have taken it in
}

func (p *port[K, V]) flight(t *engine.Task) *flight[K, V] {
	f, ok := t.Opened[p.n.id].(*flight[K, V])
	if !ok {
		f = &flight[K, V]{}
		t.Opened[p.n.id] = f
	}
	return f
}

func (f *flight[K, V]) watch(out func(rec[K, V])) func(rec[K, V]) {
	return func(r rec[K, V]) {
		f.r, f.active, f.heard = r, true, f.heard[:0]
		defer func() { f.active = false }() // also if the record fails
		out(r)
	}
}

// past is the view of a join that has not taken in the changes on their way.
type past struct {
	join   *node
	missed []*[]*node // flight.heard of each change that the last look-up left out
}

// stored returns the table with its getter, for an operator that keeps it in a store.
func (t Table[K, V]) stored(open func(*engine.Task) getter[K, V]) Table[K, V] {
	t.keepers = []*node{t.p.n}
	t.read = func(task *engine.Task, p *past) getter[K, V] {
		get := open(task)
		if p == nil {
			return get
		}
		f := t.p.flight(task)
		return func(key K, at int64) (V, int64, bool) {
			if !f.active || slices.Contains(f.heard, p.join) || !bytes.Equal(encode(task, t.key, key), encode(task, t.key, f.r.key)) {
				return get(key, at)
			}
			p.missed = append(p.missed, &f.heard)
			return f.r.value.old, f.r.time, f.r.value.had
		}
	}
	return t
}

// diamondSide connects one side of a diamond with the join.
func diamondSide[K, V, O any](side Table[K, V], join Table[K, O]) {
	then(side.p, join.p, func(task *engine.Task, out func(rec[K, change[O]])) func(rec[K, change[V]]) {
		p := &past{join: join.p.n}
		before, now := join.read(task, p), join.get(task)
		return func(r rec[K, change[V]]) {
			var c change[O]
			var at int64
			p.missed = p.missed[:0]
			if c.old, _, c.had = before(r.key, latest); len(p.missed) == 0 {
				return
			}
			if c.new, at, c.has = now(r.key, latest); c.had || c.has {
				out(rec[K, change[O]]{key: r.key, value: c, time: max(at, r.time)})
			}
			for _, heard := range p.missed {
				*heard = append(*heard, p.join)
			}
		}
	})
}
