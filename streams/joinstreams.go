package streams

import (
	"encoding/binary"

	"github.com/moldau/moldau/streams/internal/engine"
)

// JoinStreams performs a windowed stream-stream join of the records that have the same key. In a
// left or outer join, the result for an unmatched record is emitted once its window has closed. It
// has the headers of that record.
func JoinStreams[K, L, R, O any](l Stream[K, L], r Stream[K, R], name string, w JoinWindow, j Joiner[L, R, O]) Stream[K, O] {
	return JoinStreamsIf(l, r, name, w, j, func(L, R) bool { return true })
}

// JoinStreamsIf is like JoinStreams, but two records match only if the function matches also
// returns true for their values.
func JoinStreamsIf[K, L, R, O any](l Stream[K, L], r Stream[K, R], name string, w JoinWindow, j Joiner[L, R, O], matches func(L, R) bool) Stream[K, O] {
	l, r = l.partitioned("JoinStreams", name+"-left", j.left), r.partitioned("JoinStreams", name+"-right", j.right)
	b := l.b
	n := b.node("JoinStreams", name, l.p.n, r.p.n)
	if w.before < 0 || w.after < 0 {
		b.fail(n, "the durations of a join window must not be negative")
	}
	b.checkFunc(n, !j.given || matches == nil)
	b.copartition(n)
	b.useTime(n, w.lag(j.left || j.right, b.likeKafka), w.idle)
	sides := [2]string{name + "-left", name + "-right"}
	w.segmented = w.segmented && b.likeKafka && !j.left && !j.right
	for i, outer := range [2]bool{j.left, j.right} {
		b.store(n, sides[i], engine.Window, 0)
		if w.segmented {
			b.addLayout(sides[i], "segments")
		}
		if outer && !w.eager {
			b.store(n, sides[i]+"-alone", engine.Window, 0)
			if b.likeKafka {
				b.addLayout(sides[i]+"-alone", "with values")
			}
		}
	}
	key, left, right := requireCodec(b, n, "keys", l.key), requireCodec(b, n, "left values", l.value), requireCodec(b, n, "right values", r.value)
	addFormats(b, sides[0], key, left)
	addFormats(b, sides[1], key, right)
	p := &port[K, O]{n: n}
	null, detachLeft, detachRight := nullable[O](), detach(left), detach(right)
	encodeLeft, encodeRight := encode[L], encode[R]
	if w.segmented { // a segment copies a record before the join probes, and the search then uses that copy
		encodeLeft, encodeRight = encodeBriefly[L], encodeBriefly[R]
	}
	emit := func(out func(rec[K, O]), k K, at int64, o O, ok bool) {
		if ok {
			out(rec[K, O]{key: k, value: o, time: at, null: null(o)})
		}
	}
	matchLeft := func(task *engine.Task, out func(rec[K, O]), r rec[K, L], at int64, v []byte) bool {
		partner := decode(task, right, detachRight(v))
		if !matches(r.value, partner) {
			return false
		}
		o, ok := j.of(r.value, true, partner, true)
		emit(out, r.key, max(at, r.time), o, ok)
		return true
	}
	matchRight := func(task *engine.Task, out func(rec[K, O]), r rec[K, R], at int64, v []byte) bool {
		partner := decode(task, left, detachLeft(v))
		if !matches(partner, r.value) {
			return false
		}
		o, ok := j.of(partner, true, r.value, true)
		emit(out, r.key, max(at, r.time), o, ok)
		return true
	}
	// Both sides share one clock, so their windows close together.
	open := func(task *engine.Task, out func(rec[K, O])) *joinState {
		if x, ok := task.Opened[n]; ok {
			return x.(*joinState)
		}
		x := &joinState{b: b, task: task, clock: task.Clock(name), closed: task.Clock(name + "/closed"), sequence: task.Clock(name + "-sequence"), wait: max(w.before, w.after) + w.grace}
		task.Opened[n] = x
		x.init(n, sides, w)
		x.sides[0].outer, x.sides[1].outer = j.left, j.right
		x.sides[0].matcher = func(k []byte, at int64, v []byte) matcher {
			r := rec[K, L]{key: decode(task, key, k), value: decode(task, left, detachLeft(v)), time: at}
			return func(at int64, v []byte) bool { return matchLeft(task, out, r, at, v) }
		}
		x.sides[1].matcher = func(k []byte, at int64, v []byte) matcher {
			r := rec[K, R]{key: decode(task, key, k), value: decode(task, right, detachRight(v)), time: at}
			return func(at int64, v []byte) bool { return matchRight(task, out, r, at, v) }
		}
		x.sides[0].end = func(k []byte, at int64, v []byte) {
			var none R
			o, ok := j.of(decode(task, left, detachLeft(v)), true, none, false)
			emit(out, decode(task, key, k), at, o, ok)
		}
		x.sides[1].end = func(k []byte, at int64, v []byte) {
			var none L
			o, ok := j.of(none, false, decode(task, right, detachRight(v)), true)
			emit(out, decode(task, key, k), at, o, ok)
		}
		return x
	}
	then(l.p, p, func(task *engine.Task, out func(rec[K, O])) func(rec[K, L]) {
		x := open(task, out)
		return func(r rec[K, L]) {
			if r.null || r.nokey {
				var none R
				o, ok := j.of(r.value, !r.null, none, false)
				x.keyless(ok, func() { out(rec[K, O]{value: o, time: r.time, nokey: true, null: null(o)}) })
				return
			}
			s := search{side: 0, key: encode(task, key, r.key), value: encodeLeft(task, left, r.value), at: r.time}
			x.add(&s, func(at int64, v []byte) bool { return matchLeft(task, out, r, at, v) })
		}
	})
	then(r.p, p, func(task *engine.Task, out func(rec[K, O])) func(rec[K, R]) {
		x := open(task, out)
		return func(r rec[K, R]) {
			if r.null || r.nokey {
				var none L
				o, ok := j.of(none, false, r.value, !r.null)
				x.keyless(ok, func() { out(rec[K, O]{value: o, time: r.time, nokey: true, null: null(o)}) })
				return
			}
			s := search{side: 1, key: encode(task, key, r.key), value: encodeRight(task, right, r.value), at: r.time}
			x.add(&s, func(at int64, v []byte) bool { return matchRight(task, out, r, at, v) })
		}
	})
	return Stream[K, O]{b: b, p: p, key: l.key}
}

// joinState is the state that both sides of a stream-stream join share in a task.
type joinState struct {
	b                *Builder
	task             *engine.Task
	clock, sequence  *int64
	closed           *int64 // earlier timestamps are late, even if the grace period has grown since
	wait             int64  // a record is late if its timestamp is this far behind the clock
	sides            [2]side
	sweep            sweep
	job              *engine.Job // runs close or release
	searching        *engine.Job // runs resume
	byRecords        bool        // see eventClock
	newest           int64       // the latest timestamp since the task was opened
	active           func()      // see engine.Task.WhenIdle
	prompt           bool        // see joinprompt.go
	grace, retention int64       // only if prompt is set
}

// matcher joins the current record with a stored record, and reports whether the two match.
type matcher func(at int64, value []byte) bool

// lag returns how far the timestamp of a result can be behind the clock of the join.
func (w JoinWindow) lag(outer, prompt bool) int64 {
	switch {
	case !outer || w.eager:
		return 0
	case prompt:
		return max(w.before, w.after) + w.grace
	}
	return 2*max(w.before, w.after) + w.grace
}

func (x *joinState) init(n *node, stores [2]string, w JoinWindow) {
	run, prompt := x.close, x.b.likeKafka || w.eager
	if prompt {
		x.prompt, x.grace, x.retention, run = true, w.grace, w.before+w.after+max(w.grace, w.retention), x.release
	}
	x.job = x.task.NewJob(n.id, n.name, run)
	x.searching = x.task.NewJob(n.id, n.name+"/partners", x.resume)
	advanced := func(before int64) { x.job.Start(before, *x.clock) }
	x.active = x.task.WhenIdle(n.name, w.idle, advanced)
	x.byRecords = x.b.clock(x.task, n, n.name, func(before int64) {
		x.active()
		advanced(before)
	}).byRecords
	x.task.AtEnd(n.id, func() {
		before := *x.clock
		*x.clock = max(before, x.newest) + 2*x.wait + 1 // past the window of every stored record
		advanced(before)
	})
	for i, reach := range [2]int64{w.after, w.before} {
		x.sides[i] = side{store: x.task.Store(stores[i]), unmatched: x.task.Store(stores[i] + "-alone"), reach: reach, spanMs: 1}
		if prompt {
			x.sides[i].clock = x.task.Clock(stores[i])
		}
		if s := &x.sides[i]; w.segmented {
			s.spanMs += (w.before + w.after) / spansPerWindow
			s.segments = newSegments(x.task, s.store, s.spanMs, x.sequence)
		}
	}
}

// side stores the records of one stream that can still be matched.
type side struct {
	store     *engine.Store // keyed by key, timestamp and sequence
	unmatched *engine.Store // keys and headers of unmatched records; nil if the join type does not need them
	reach     int64         // how much later the timestamp of a match may be
	end       func(key []byte, at int64, value []byte)
	matcher   func(key []byte, at int64, value []byte) matcher // for a record in a bookmark
	outer     bool                                             // an unmatched record has a result
	clock     *int64                                           // the latest timestamp of this side; only for a prompt join
	sweep     sweep
	segments  *segments // nil unless the store has that format
	spanMs    int64     // the times in the keys of the store are multiples of it
}

func (x *joinState) keyless(ok bool, emit func()) {
	if ok {
		emit()
	} else {
		x.task.Stats.Dropped++
	}
}

// add stores a record and matches it with the records of the other side.
func (x *joinState) add(s *search, match matcher) {
	if x.searching.Pending() {
		x.enqueue(s)
		return
	}
	x.newest = max(x.newest, s.at)
	x.active()
	if x.prompt {
		x.addPrompt(s, match)
		return
	}
	before := eventClock{x.clock, x.byRecords}.see(s.at)
	*x.closed = max(*x.closed, *x.clock-x.wait)
	if s.at < *x.closed {
		x.task.Late()
		return
	}
	s.entry = x.entryOf(s)
	x.sides[s.side].store.Insert(s.entry, stamped(s.at, s.value))
	x.find(s, match)
	if *x.clock > before {
		x.job.Start(before, *x.clock)
	}
}

// entryOf returns a new key for a record in the store of its side.
func (x *joinState) entryOf(s *search) []byte {
	*x.sequence++
	full := binary.BigEndian.AppendUint64(append(make([]byte, 0, len(s.key)+12), s.key...), uint64(s.at))
	return binary.BigEndian.AppendUint32(full, uint32(*x.sequence))
}

// close removes the records that can no longer be matched.
func (x *joinState) close(before, now int64) {
	*x.closed = max(*x.closed, now-x.wait)
	if x.sweep.first(before, now) {
		before = 0
	}
	for i := range x.sides {
		s := &x.sides[i]
		behind := s.reach + x.wait
		for full := range x.job.Consume(int64(i), s.store, before-behind, now-behind) {
			if s.unmatched != nil && s.unmatched.Get(full) != nil {
				v, headers := s.store.Get(full), engine.DecodeHeaders(s.unmatched.Get(full)[8:])
				s.unmatched.Expire(full)
				held := engine.Message{Key: full[:len(full)-12], Value: v[8:], Time: timeAt(v), Headers: headers}
				x.task.Release(held, func() { s.end(held.Key, held.Time, held.Value) })
			}
			s.store.Expire(full)
		}
	}
}
