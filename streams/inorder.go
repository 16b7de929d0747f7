package streams

import (
	"slices"

	"github.com/moldau/moldau/streams/internal/engine"
)

// A stream-table join finds an earlier row among the rows that the table has replaced (see
// joinordered.go). An aggregate has had the right rows only if it has seen its input in timestamp order.
// This file restores that order behind a repartition topic.

// InOrder forwards the records of each task in timestamp order, for an operator whose table a stream
// joins. Unlike Sequence, it does not wait for records that have not been produced, and no record is late.
// It has no effect without watermarks, or unless the stream comes from a repartition topic.
func (s Stream[K, V]) InOrder(name string) Stream[K, V] {
	b, from := s.b, s.p
	if !b.needsOrder(&node{parents: []*node{from.n}}) {
		return s
	}
	n := b.node("InOrder", name, from.n)
	n.timed, n.ordered = true, true
	b.store(n, name, engine.Window, 0)
	key, value := requireCodec(b, n, "keys", s.key), requireCodec(b, n, "values", s.value)
	addFormats(b, name, key, value)
	detachKey, detachValue := detach(key), detach(value)
	s.p = &port[K, V]{n: n}
	then(from, s.p, func(task *engine.Task, out func(rec[K, V])) func(rec[K, V]) {
		x := newSequencer(task, n, 1)
		x.forward = func(held engine.Message) {
			kind := held.Value[0]
			r := rec[K, V]{time: held.Time, nokey: held.Key == nil, null: kind == heldNull, remove: kind == heldRemoval}
			if !r.nokey {
				r.key = decode(task, key, detachKey(held.Key))
			}
			if !r.null {
				r.value = decode(task, value, detachValue(held.Value[1:]))
			}
			out(r)
		}
		x.now = b.clock(task, n, name, x.advanced).now
		task.AtEnd(n.id, func() { x.release(*x.now, latest) })
		hold := func(r rec[K, V], kind byte, v V) {
			m := engine.Message{Value: []byte{kind}, Time: r.time, Headers: b.heldHeaders(task)}
			if kind != heldNull {
				m.Value = slices.Concat(m.Value, encode(task, value, v))
			}
			if !r.nokey {
				m.Key = encode(task, key, r.key)
			}
			x.hold(r.time, nil, m)
		}
		return func(r rec[K, V]) {
			switch {
			case r.time <= *x.now:
				out(r)
			case r.null:
				hold(r, heldNull, r.value)
			case r.remove:
				hold(r, heldRemoval, r.value)
			case r.replaced != nil:
				hold(r, heldRemoval, *r.replaced)
				hold(r, heldValue, r.value)
			default:
				hold(r, heldValue, r.value)
			}
		}
	})
	return s
}

// What the first byte of a value in InOrder's store says about the record.
const (
	heldValue = iota
	heldNull
	heldRemoval
)

// InOrder is like the method of Stream. It first repartitions the group if that is necessary. A grouped
// table must be Ascending, or else a row could be removed before it is added.
func (g Grouped[K, V]) InOrder(name string) Grouped[K, V] {
	g.s = g.partitioned("InOrder", name).InOrder(name + "-waiting")
	return g
}

// Ascending raises the timestamp of each update to that of the previous update in its task. InOrder then
// keeps the order of these updates.
func (t Table[K, V]) Ascending(name string) Table[K, V] {
	from := t.p
	t.p = &port[K, change[V]]{n: t.b.node("Ascending", name, from.n)}
	then(from, t.p, func(task *engine.Task, out func(rec[K, change[V]])) func(rec[K, change[V]]) {
		newest := task.Clock(name)
		return func(r rec[K, change[V]]) {
			*newest = max(*newest, r.time)
			r.time = *newest
			out(r)
		}
	})
	return t
}
