package streams

import (
	"slices"
	"time"

	"github.com/moldau/moldau/streams/internal/engine"
)

// Joiner combines the two values of a join and determines the join type. Create one with Inner,
// Left or Outer.
type Joiner[L, R, O any] struct {
	join        func(*L, *R) O
	inner       func(L, R) O // replaces join, whose arguments need allocations
	left, right bool         // the side produces a result without a match
	given       bool         // its function is not nil
}

// Inner returns the Joiner for an inner join, which produces a result only if both sides have a
// value.
func Inner[L, R, O any](f func(L, R) O) Joiner[L, R, O] {
	return Joiner[L, R, O]{inner: f, given: f != nil}
}

// Left returns the Joiner for a left join. The right value is nil if there is no match.
func Left[L, R, O any](f func(L, *R) O) Joiner[L, R, O] {
	return Joiner[L, R, O]{join: func(l *L, r *R) O { return f(*l, r) }, left: true, given: f != nil}
}

// Outer returns the Joiner for an outer join. Either value is nil if its side has no match.
func Outer[L, R, O any](f func(*L, *R) O) Joiner[L, R, O] {
	return Joiner[L, R, O]{join: f, left: true, right: true, given: f != nil}
}

// of joins the values that are present. ok is false if the join type requires a value that is
// missing.
func (j Joiner[L, R, O]) of(l L, hasLeft bool, r R, hasRight bool) (o O, ok bool) {
	if j.left || j.right {
		return j.outer(l, hasLeft, r, hasRight)
	}
	if hasLeft && hasRight {
		return j.inner(l, r), true
	}
	return o, false
}

func (j Joiner[L, R, O]) outer(l L, hasLeft bool, r R, hasRight bool) (o O, ok bool) {
	switch {
	case hasLeft && hasRight:
		return j.join(&l, &r), true
	case hasLeft && j.left:
		return j.join(&l, nil), true
	case hasRight && j.right:
		return j.join(nil, &r), true
	}
	return o, false
}

// JoinTable performs a stream-table join: it looks up the key of each record in the table. Only
// records of the stream produce results. In a versioned table, the lookup uses the timestamp of the
// record. With watermarks, a record sees the updates that have its own timestamp.
func JoinTable[K, L, R, O any](s Stream[K, L], name string, t Table[K, R], j Joiner[L, R, O]) Stream[K, O] {
	s = s.partitioned("JoinTable", name, j.left)
	n := s.b.node("JoinTable", name, s.p.n, t.p.n)
	n.stores = t.stores
	if j.right {
		s.b.fail(n, "an outer join of a stream with a table is not supported: use Inner or Left")
	}
	s.b.copartition(n)
	n.lookup, n.delayed = true, s.b.idleMs > 0 && s.b.holdsBack(s.p.n)
	s.b.orderSides(n, t.writers)
	if s.b.needsOrder(n) {
		return joinInOrder(s, n, t, j)
	}
	for _, from := range sourcesOf(n) {
		from.source.Joined = s.b.idleMs > 0 && !s.b.frozen // see siblings.go
	}
	if s.b.graceMs(t.versioned) > 0 {
		return joinInOrder(s, n, t, j)
	}
	return lookup(s, n, j, func(task *engine.Task) func(rec[K, L]) (R, bool) {
		get := t.get(task)
		return func(r rec[K, L]) (v R, ok bool) {
			if !r.nokey {
				v, _, ok = get(r.key, r.time)
			}
			return v, ok
		}
	})
}

// JoinGlobal joins a stream with a global table. The function key returns the table key to look up
// for each record. A nil pointer, slice or map matches no row.
func JoinGlobal[K, L, G, R, O any](s Stream[K, L], g Global[G, R], key func(K, L) G, j Joiner[L, R, O]) Stream[K, O] {
	n := s.b.node("JoinGlobal", g.name, s.p.n)
	s.b.checkFunc(n, key == nil)
	if !slices.ContainsFunc(s.b.globals, func(spec *engine.StoreSpec) bool { return spec.Name == g.name }) {
		s.b.fail(n, "its global table belongs to another Builder: use one streams.New for both")
	}
	if j.right {
		s.b.fail(n, "an outer join of a stream with a table is not supported: use Inner or Left")
	}
	nokey, detached := nullable[G](), detach(g.value)
	return lookup(s, n, j, func(task *engine.Task) func(rec[K, L]) (R, bool) {
		kv := task.Global(g.name)
		return func(r rec[K, L]) (v R, ok bool) {
			k := key(r.key, r.value)
			if nokey(k) {
				return v, false
			}
			b, err := kv.Get(append([]byte{'d'}, encode(task, g.key, k)...))
			if err != nil {
				task.Fail("process", err)
			}
			if b == nil {
				return v, false
			}
			return decode(task, g.value, detached(b[8:])), true
		}
	})
}

func lookup[K, L, R, O any](s Stream[K, L], n *node, j Joiner[L, R, O], open func(*engine.Task) func(rec[K, L]) (R, bool)) Stream[K, O] {
	s.b.checkFunc(n, !j.given)
	p := &port[K, O]{n: n}
	null := nullable[O]()
	then(s.p, p, func(task *engine.Task, out func(rec[K, O])) func(rec[K, L]) {
		find := open(task)
		return func(r rec[K, L]) {
			if r.null {
				task.Stats.Dropped++
				return
			}
			found, ok := find(r)
			if o, ok := j.of(r.value, true, found, ok); ok {
				out(rec[K, O]{key: r.key, value: o, time: r.time, nokey: r.nokey, null: null(o)})
			}
		}
	})
	return Stream[K, O]{b: s.b, p: p, key: s.key, rekeyed: s.rekeyed}
}

// JoinTables performs a table-table join on the keys of the two tables.
func JoinTables[K, L, R, O any](l Table[K, L], r Table[K, R], j Joiner[L, R, O]) Table[K, O] {
	n := l.b.node("JoinTables", "", l.p.n, r.p.n)
	n.stores = append(append([]string(nil), l.stores...), r.stores...)
	l.b.checkFunc(n, !j.given)
	l.b.copartition(n)
	q := Table[K, O]{b: l.b, p: &port[K, change[O]]{n: n}, key: l.key, stores: n.stores, writers: slices.Concat(l.writers, r.writers)}
	q.versioned = l.versioned && r.versioned
	q.read = func(task *engine.Task, p *priorView) getter[K, O] {
		left, right := l.read(task, p), r.read(task, p)
		return func(key K, at int64) (O, int64, bool) {
			lv, lt, lok := left(key, at)
			rv, rt, rok := right(key, at)
			o, ok := j.of(lv, lok, rv, rok)
			if !ok {
				return o, 0, false
			}
			return o, max(lt, rt), true
		}
	}
	if feeds(l.writers, r.p.n) || feeds(r.writers, l.p.n) {
		for _, keeper := range q.writers {
			keeper.watched = true
		}
		diamondSide(l, q)
		diamondSide(r, q)
		return q
	}
	send := func(out func(rec[K, change[O]]), key K, at int64, old O, had bool, now O, has, partner bool) {
		if had || has || partner && l.b.likeKafka {
			out(rec[K, change[O]]{key: key, value: change[O]{old, now, had, has}, time: at})
		}
	}
	then(l.p, q.p, func(task *engine.Task, out func(rec[K, change[O]])) func(rec[K, change[L]]) {
		right, again := r.get(task), mutable[R]()
		return func(c rec[K, change[L]]) {
			other, at, ok := right(c.key, latest)
			old, had := j.of(c.value.old, c.value.had, other, ok)
			if again && had && ok { // the joiner may have modified the row and returned it
				other, _, _ = right(c.key, latest)
			}
			now, has := j.of(c.value.new, c.value.has, other, ok)
			send(out, c.key, max(at, c.time), old, had, now, has, ok)
		}
	})
	then(r.p, q.p, func(task *engine.Task, out func(rec[K, change[O]])) func(rec[K, change[R]]) {
		left, again := l.get(task), mutable[L]()
		return func(c rec[K, change[R]]) {
			other, at, ok := left(c.key, latest)
			old, had := j.of(other, ok, c.value.old, c.value.had)
			if again && had && ok {
				other, _, _ = left(c.key, latest)
			}
			now, has := j.of(other, ok, c.value.new, c.value.has)
			send(out, c.key, max(at, c.time), old, had, now, has, ok)
		}
	})
	return q
}

// JoinWindow is the maximum time difference between two records that JoinStreams joins.
type JoinWindow struct {
	before, after, grace, idle int64
	retention                  int64
	eager, segmented           bool
}

// Within returns a window that joins records whose timestamps differ by at most d.
func Within(d time.Duration) JoinWindow {
	return JoinWindow{before: d.Milliseconds(), after: d.Milliseconds()}
}

// Between returns a window in which the right record may be up to before earlier, and up to after
// later, than the left record.
func Between(before, after time.Duration) JoinWindow {
	return JoinWindow{before: before.Milliseconds(), after: after.Milliseconds()}
}

// Grace sets the grace period, which is how long the join waits for out-of-order records.
func (w JoinWindow) Grace(d time.Duration) JoinWindow { w.grace = max(0, d.Milliseconds()); return w }

// CloseWhenIdle lets the wall clock close the window when both inputs stop, so that a left or outer
// join emits its unmatched records. See Windows.CloseWhenIdle.
func (w JoinWindow) CloseWhenIdle(d time.Duration) JoinWindow { w.idle = idleMs(d); return w }
