package streams

import (
	"encoding/binary"
	"slices"

	"github.com/moldau/moldau/streams/internal/engine"
)

// This file holds the stream-table join for watermarks. A task processes its input topics
// in timestamp order, but a repartition topic delivers records in any order and at any time. The join
// therefore holds back each record of the stream until both sides have reached its time. If the table
// is ahead, the join finds the earlier row among the rows that the table has replaced since.
//
// An upstream operator that holds back records, such as an outer join, releases them by the firm
// watermark. The join then waits only for the table, and keeps the replaced rows until that watermark.
//
// The join keeps them for Watermarks.JoinGrace longer. A join whose sides are already in order
// also keeps them, but holds back no records.

// needsOrder reports whether a stream-table join must order its sides itself.
func (b *Builder) needsOrder(n *node) bool {
	if b.idleMs == 0 || b.frozen {
		return false
	}
	return n.delayed || readsInternal(n)
}

// orderSides makes a task process the table of a stream-table join before the stream, if their records have the
// same time. It rejects a table that has no defined rows for an earlier time.
func (b *Builder) orderSides(n *node, writers []*node) {
	if b.idleMs == 0 || b.frozen || n.parents == nil {
		return
	}
	stream, table := n.parents[0], n.parents[1]
	for _, from := range sourcesOf(table) {
		if !slices.Contains(sourcesOf(stream), from) {
			from.source.Precedence++
		}
	}
	if b.inexactJoins {
		return
	}
	const inexact = "its table depends on %s, which %s in their order of arrival, so the results could differ " +
		"after a backlog: %s, or set Watermarks.InexactJoins"
	join := b.upstream(table, joinsByArrival, map[*node]bool{})
	aggregate := slices.IndexFunc(writers, writesByArrival)
	switch {
	case join != nil:
		b.fail(n, inexact, join, "combines its sides", "join the stream with each table in turn")
	case aggregate >= 0:
		b.fail(n, inexact, writers[aggregate], "receives repartitioned records",
			"call Grouped.InOrder before an aggregation, or Repartition and InOrder before ToTable")
	}
}

// writesByArrival reports whether an operator writes a table from records that are not in timestamp order.
func writesByArrival(n *node) bool {
	from := orderedBy(n)
	switch {
	case !readsInternal(n), from != nil && from.ordered:
		return false
	case from != nil && from.keepsKeys: // each key keeps its order, and so each row its history
		return n.op != "ToTable"
	}
	return true
}

// joinsByArrival reports whether an operator joins tables whose updates do not arrive in timestamp order.
func joinsByArrival(n *node) bool {
	if n.op != "JoinTables" {
		return n.op == "JoinForeign"
	}
	return readsInternal(n) && orderedBy(n) == nil
}

// orderedBy returns the one source or InOrder from which all records reach an operator, or nil.
func orderedBy(n *node) (only *node) {
	if n.source != nil || n.ordered {
		return n
	}
	for i, parent := range n.parents {
		from := orderedBy(parent)
		if i > 0 && from != only {
			return nil
		}
		only = from
	}
	return only
}

// readsInternal reports whether an internal topic feeds an operator within its task.
func readsInternal(n *node) bool {
	return slices.ContainsFunc(sourcesOf(n), func(from *node) bool { return from.source.Internal })
}

// holdsBack reports whether an operator, or one upstream of it, can hold back records until the firm
// watermark passes them.
func (b *Builder) holdsBack(n *node) bool {
	switch {
	case n.lookup:
		return n.delayed
	case n.source != nil:
		return n.source.Internal && slices.ContainsFunc(b.nodes, func(writer *node) bool { return writer.sink == n.source.Topic && b.holdsBack(writer) })
	}
	return n.lagMs > 0 || n.sequences || slices.ContainsFunc(n.parents, b.holdsBack)
}

// orderedLookup is the state of such a join in a task. The keys of replaced end with a time and a sequence
// number.
type orderedLookup struct {
	task                  *engine.Task
	clock, sequence       *int64
	forgotten             *int64 // no record needs the rows that were replaced until this time
	waiting               waitingRecords
	replaced              *engine.Store
	changedUntil          int64 // no row in replaced has a later time; see unread
	releasing, forgetting *engine.Job
	join                  func(held engine.Message)
}

// unread is the value of orderedLookup.changedUntil until the task has read the store.
const unread = latest

func joinInOrder[K, L, R, O any](s Stream[K, L], n *node, t Table[K, R], j Joiner[L, R, O]) Stream[K, O] {
	b, waiting, replaced := s.b, n.name+"-waiting", n.name+"-replaced"
	b.checkFunc(n, !j.given)
	graceMs := b.graceMs(t.versioned)
	n.timed, n.ordered, n.stores = true, b.needsOrder(n), slices.Clone(n.stores)
	if n.ordered {
		b.store(n, waiting, engine.Window, 0)
	}
	b.store(n, replaced, engine.Window, 0)
	key, right := requireCodec(b, n, "keys", s.key), requireCodec(b, n, "table values", t.value)
	var left Codec[L]
	if n.ordered {
		left = requireCodec(b, n, "values", s.value)
		addFormats(b, waiting, key, left)
	}
	if n.ordered && b.segmented {
		b.addLayout(waiting, "segments")
	}
	addFormats(b, replaced, key, right)
	p, null, detachLeft, detachRight := &port[K, O]{n: n}, nullable[O](), detach(left), detach(right)
	type side struct {
		*orderedLookup
		lookUp func(r rec[K, L], encoded []byte)
	}
	open := func(task *engine.Task, out func(rec[K, O])) side {
		if x, ok := task.Opened[n]; ok {
			return x.(side)
		}
		x, get := &orderedLookup{task: task, sequence: task.Clock(waiting + "-sequence"), replaced: task.Store(replaced), changedUntil: unread}, t.get(task)
		lookUp := func(r rec[K, L], encoded []byte) {
			var row R
			var found bool
			if !r.nokey {
				old, changed := x.firstChange(encoded, r.time+1)
				var version int64
				if !changed || t.versioned {
					row, version, found = get(r.key, r.time)
				}
				// A versioned table knows best, because it has the updates that were out of order. Its history may
				// have ended, though.
				known := found || version > 0
				if changed && !known && old.Value != nil {
					row, found = decode(task, right, detachRight(old.Value)), true
				}
				unchanged := (!changed || t.versioned) && found && version <= r.time
				if graceMs > 0 && r.time < *x.forgotten && !unchanged {
					task.Late()
					found = false
				}
			}
			if o, ok := j.of(r.value, true, row, found); ok {
				out(rec[K, O]{key: r.key, value: o, time: r.time, nokey: r.nokey, null: null(o)})
			}
		}
		x.join = func(held engine.Message) {
			r := rec[K, L]{value: decode(task, left, detachLeft(held.Value)), time: held.Time, nokey: held.Key == nil}
			if !r.nokey {
				r.key = decode(task, key, held.Key)
			}
			lookUp(r, held.Key)
		}
		if n.ordered {
			x.holdRecords(b, n, waiting)
		}
		x.forgetting = task.NewJob(n.id, replaced, x.deleteReplaced)
		x.forgotten = task.Clock(replaced)
		task.OnWatermark(n.id, n.keeps, func(now int64) { x.forget(now - graceMs) })
		task.Opened[n] = side{x, lookUp}
		return side{x, lookUp}
	}
	then(s.p, p, func(task *engine.Task, out func(rec[K, O])) func(rec[K, L]) {
		x := open(task, out)
		return func(r rec[K, L]) {
			if r.null {
				task.Stats.Dropped++
				return
			}
			var encoded []byte
			if !r.nokey {
				encoded = encode(task, key, r.key)
			}
			if !n.ordered || r.time <= *x.clock {
				x.lookUp(r, encoded)
				return
			}
			x.waiting.hold(engine.Message{Key: encoded, Value: encodeBriefly(task, left, r.value), Time: r.time, Headers: b.heldHeaders(task)})
		}
	})
	then(t.p, p, func(task *engine.Task, out func(rec[K, O])) func(rec[K, change[R]]) {
		x := open(task, out)
		return func(c rec[K, change[R]]) {
			if c.time <= *x.forgotten {
				return
			}
			var old []byte
			if c.value.had {
				old = encode(task, right, c.value.old)
			}
			x.replace(encode(task, key, c.key), old, c.time)
		}
	})
	return Stream[K, O]{b: b, p: p, key: s.key, rekeyed: s.rekeyed}
}

// holdRecords opens the store of the waiting records, and releases them by the watermark.
func (x *orderedLookup) holdRecords(b *Builder, n *node, waiting string) {
	task := x.task
	x.waiting = &waitingEntries{task.Store(waiting), x.keyOf}
	if b.segmented {
		x.waiting = newWaitingSegments(task, waiting)
	}
	x.releasing = task.NewJob(n.id, waiting, x.release)
	x.clock = b.clock(task, n, waiting, func(before int64) { x.releasing.Start(before, *x.clock) }).now
	task.AtEnd(n.id, func() { x.release(*x.clock, latest-1) })
}

func (x *orderedLookup) keyOf(prefix []byte, at int64) []byte {
	*x.sequence++
	return binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint64(prefix, uint64(at)), uint32(*x.sequence))
}

// replace remembers the row that a key had before an update. A nil row is a missing one. Only the first update with
// a time counts. After an interrupted commit without a transaction, the table can already have a later row when that
// update is repeated.
func (x *orderedLookup) replace(key, row []byte, at int64) {
	next, changed := x.firstChange(key, at)
	if changed && next.Time == at {
		return
	}
	x.changedUntil = max(x.changedUntil, at)
	x.replaced.Insert(x.keyOf(frame(key, nil), at), pack(engine.Message{Time: at, Value: row}))
}

// firstChange returns the time of the first update of a key at or after from, and the row that it has replaced.
func (x *orderedLookup) firstChange(key []byte, from int64) (old engine.Message, changed bool) {
	if x.changedUntil == unread {
		x.changedUntil = x.lastChange()
	}
	if from > x.changedUntil {
		return old, false
	}
	prefix := frame(key, nil)
	for _, value := range x.replaced.Range(versionKey(prefix, from), after(prefix)) {
		return unpack(value), true
	}
	return old, false
}

// lastChange returns the latest time in replaced, or -1.
func (x *orderedLookup) lastChange() int64 {
	last := int64(-1)
	for full := range x.replaced.Until(0, latest) {
		last = timeAt(full[len(full)-12:])
	}
	return last
}

// release joins the records with before < time <= now.
func (x *orderedLookup) release(before, now int64) {
	x.waiting.release(x.releasing, before, now, func(held engine.Message) {
		x.task.Release(held, func() { x.join(held) })
	})
}

// forget deletes the rows that were replaced until now.
func (x *orderedLookup) forget(now int64) {
	before := *x.forgotten
	*x.forgotten = max(before, now)
	x.forgetting.Start(before, now)
}

func (x *orderedLookup) deleteReplaced(before, now int64) {
	for full := range x.forgetting.Consume(0, x.replaced, before+1, now+1) {
		x.replaced.Expire(full)
	}
}
