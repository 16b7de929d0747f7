package streams

import (
	"encoding/binary"
	"iter"
	"math"

	"github.com/moldau/moldau/streams/internal/engine"
)

// windower assigns records to windows for one task.
type windower[K, V, A any] struct {
	task      *engine.Task
	w         Windows
	fold      Fold[K, V, A]
	out       func(rec[Windowed[K], change[A]])
	late      func(rec[K, V])
	clock     *int64 // see eventClock
	byRecords bool
	// newest is a time at which all sessions have ended, unless the clock is later. Without watermarks, it
	// is the clock.
	newest *int64
	// closed is one more than the first time whose windows are open, or at most 0 if that time is
	// unknown. It is committed with the clock, so that no window is skipped or reopened when the
	// grace period changes.
	closed   *int64
	sweep    sweep
	job      *engine.Job // runs closeWindows
	store    typedStore[Windowed[K], A]
	key      Codec[K]
	value    Codec[V]
	keyCodec Codec[Windowed[K]]
	null     func(A) bool
	detach   func([]byte) []byte // for buffered values
	// buffer holds the records of sliding windows. A window is created on demand from the buffered
	// records.
	buffer    *engine.Store
	sequence  *int64
	own       []RawStore // see Grouped.Using
	scratch   []byte     // for keys of the store
	likeKafka bool       // see Builder.LikeKafkaStreams
}

// open reports whether the window with the given key timestamp still accepts records.
func (x *windower[K, V, A]) open(at int64) bool {
	return at+1 >= *x.closed && at+x.w.reach()+x.w.grace > *x.clock
}

// hop adds a record to its open windows. It returns false if there is none, or with watermarks, if any
// of its windows has closed.
func (x *windower[K, V, A]) hop(r rec[K, V]) bool {
	any, key := false, encode(x.task, x.key, r.key)
	first := max(0, r.time-x.w.span+x.w.advance) / x.w.advance * x.w.advance
	for start := first; start <= r.time; start += x.w.advance {
		if x.open(start) {
			any = true
			x.add(r, key, start)
		}
	}
	return any && (x.byRecords || x.open(first))
}

// add adds a value to a window. encoded is the key of the record.
func (x *windower[K, V, A]) add(r rec[K, V], encoded []byte, start int64) {
	key := TimedKey(append(x.scratch[:0], encoded...), start)
	x.scratch, x.task.Window = key, start
	a, c, at := x.store.readForUpdate(x.store.s.Get(key))
	c.new = x.fold.add(r.key, r.value, a, c.had)
	x.set(Windowed[K]{r.key, timeOf(start), timeOf(start + x.w.span)}, key, c, max(at, r.time))
}

// set stores an aggregate, and emits it unless results are suppressed.
func (x *windower[K, V, A]) set(w Windowed[K], key []byte, c change[A], at int64) {
	if c.has = !x.null(c.new); c.has {
		x.store.s.Put(key, stamped(at, encodeBriefly(x.task, x.store.value, c.new)))
	} else {
		x.store.s.Put(key, nil)
	}
	x.emit(w, c, at)
}

func (x *windower[K, V, A]) emit(w Windowed[K], c change[A], at int64) {
	if !x.w.suppress && (c.had || c.has) {
		x.out(rec[Windowed[K], change[A]]{key: w, value: c, time: at})
	}
}

// windowsOf yields in time order the windows of a key with from <= time <= to. The time is the
// first timestamp in the store key.
func windowsOf(s *engine.Store, key []byte, from, to int64) iter.Seq2[[]byte, []byte] {
	return func(yield func(full, value []byte) bool) {
		for full, value := range s.Range(versionKey(key, max(0, from)), versionKey(key, max(0, to+1))) {
			if len(full) == len(key)+s.Spec.Kind.Suffix() && !yield(full, value) {
				return
			}
		}
	}
}

func timeAt(b []byte) int64 { return int64(binary.BigEndian.Uint64(b)) }

// slide adds a record to its sliding windows. It returns false if none of them is open. A window
// exists only where a record of the key starts or ends one.
func (x *windower[K, V, A]) slide(r rec[K, V]) bool {
	d := x.w.span
	left := max(0, r.time-d)
	if !x.open(left) && !x.open(r.time) {
		return false
	}
	key := encode(x.task, x.key, r.key)
	// Update the existing windows. Then create the windows that this record requires: the window
	// that ends at the record, the window that starts after the previous record, and the window
	// that starts after this record if a later record falls into it.
	exists := map[int64]bool{}
	for full := range windowsOf(x.store.s, key, left, r.time) {
		exists[timeAt(full[len(key):])] = true
	}
	taken := x.open(left)
	for start := range sortedKeys(exists) {
		if x.open(start) {
			taken = true
			x.add(r, key, start)
		}
	}
	before, behind := int64(-1), false
	for full := range windowsOf(x.buffer, key, r.time-d-1, r.time+1+d) {
		at := timeAt(full[len(key):])
		if at < r.time {
			before = at
		}
		behind = behind || at > r.time
	}
	if taken = taken || before >= 0 && x.open(before+1); taken {
		*x.sequence++
		at := binary.BigEndian.AppendUint64(append([]byte(nil), key...), uint64(r.time))
		x.buffer.Insert(binary.BigEndian.AppendUint32(at, uint32(*x.sequence)), stamped(r.time, encodeBriefly(x.task, x.value, r.value)))
	}
	for _, window := range [...]struct {
		start int64
		is    bool
	}{{left, true}, {before + 1, before >= 0}, {r.time + 1, behind}} {
		if window.is && !exists[window.start] && x.open(window.start) {
			exists[window.start] = true
			x.make(r.key, key, window.start)
		}
	}
	return taken
}

// make creates a sliding window from the buffered records.
func (x *windower[K, V, A]) make(k K, key []byte, start int64) {
	w := Windowed[K]{k, timeOf(start), timeOf(start + x.w.span)}
	full := x.store.key(w)
	if x.store.s.Get(full) != nil {
		return
	}
	var a A
	at, had := int64(0), false
	for _, value := range windowsOf(x.buffer, key, start, start+x.w.span) {
		at = max(at, timeAt(value))
		a, had = x.fold.add(k, decode(x.task, x.value, x.detach(value[8:])), a, had), true
	}
	x.set(w, full, change[A]{new: a}, at)
}

func (x *windower[K, V, A]) session(r rec[K, V]) bool {
	key := encode(x.task, x.key, r.key)
	start, end, at := r.time, r.time, r.time
	type part struct {
		w      Windowed[K]
		full   []byte
		a, old A
	}
	var parts []part
	*x.newest = max(*x.newest, r.time)
	for full, value := range windowsOf(x.store.s, key, r.time-x.w.span, max(*x.clock, *x.newest)) {
		from, to := timeAt(full[len(key)+8:]), timeAt(full[len(key):])
		if from > r.time+x.w.span { // sessions do not overlap, so all further sessions start later
			break
		}
		if !x.open(to) { // a closed session never changes, even while it is retained for queries
			continue
		}
		a, c, when := x.store.readForUpdate(value)
		parts = append(parts, part{Windowed[K]{r.key, timeOf(from), timeOf(to)}, full, a, c.old})
		start, end, at = min(start, from), max(end, to), max(at, when)
	}
	if !x.open(end) {
		return false
	}
	var a A
	x.task.Window = start
	for i, p := range parts {
		if i == 0 {
			a = p.a
		} else {
			a = x.fold.Merge(r.key, a, p.a)
		}
	}
	w := Windowed[K]{r.key, timeOf(start), timeOf(end)}
	c := change[A]{new: x.fold.add(r.key, r.value, a, len(parts) > 0)}
	for _, p := range parts {
		if p.w.Start.Equal(w.Start) && p.w.End.Equal(w.End) && (!x.likeKafka || start == end) {
			c.old, c.had = p.old, true
			continue
		}
		x.store.s.Expire(p.full)
		x.emit(p.w, change[A]{old: p.old, had: true}, p.w.End.UnixMilli())
	}
	x.set(w, x.store.key(w), c, at)
	return true
}

// The passes of closeWindows. Results come first. With slices, their passes are the starts of the windows.
const (
	passResults = 0
	passClose   = math.MaxInt64 - math.MaxInt32
	passForget  = passClose + 1 // and one more for each further store
)

// close closes the windows that the clock has passed.
func (x *windower[K, V, A]) close(before int64) { x.job.Start(before, *x.clock) }

// closeWindows emits the results of the windows if they were suppressed, and deletes the windows whose retention
// has ended.
func (x *windower[K, V, A]) closeWindows(before, now int64) {
	reach := x.w.reach() + x.w.grace
	from, to := x.passed(before, reach), x.passed(now, reach)
	if *x.closed > 0 {
		from = *x.closed - 1
	}
	if x.w.sliced {
		x.emitSliced(from, to)
	} else if x.w.suppress && from < to {
		for key := range x.job.Visit(passResults, x.store.s, from, to) {
			x.emitFinal(key)
		}
	}
	if x.fold.Close != nil && from < to {
		for key := range x.job.Visit(passClose, x.store.s, from, to) {
			if a, _, ok := x.store.read(x.store.s.Get(key)); ok {
				x.fold.Close(decode(x.task, x.keyCodec, x.plain(key)).Key, a)
			}
		}
	}
	all, pass := x.sweep.first(before, now), int64(passForget)
	forget := func(s *engine.Store, reach int64) {
		from, to := x.passed(before, reach), x.passed(now, reach)
		if all {
			from = 0
		}
		pass++
		if from >= to {
			return
		}
		for key := range x.job.Consume(pass, s, from, to) {
			s.ExpireWindow(key)
		}
	}
	forget(x.store.s, reach+x.w.retention)
	for _, own := range x.own {
		if own.Expiring {
			forget(x.task.Store(own.Name), reach)
		}
	}
	if x.buffer != nil {
		forget(x.buffer, reach+x.w.span+1)
	}
	if !x.job.Pending() {
		*x.closed = max(from, to) + 1
	}
}

// emitFinal emits the suppressed result of a window.
func (x *windower[K, V, A]) emitFinal(key []byte) {
	b := x.store.s.Get(key)
	if b == nil {
		return
	}
	held := engine.Message{Key: x.plain(key), Value: b[8:], Time: timeAt(b), Headers: x.store.s.Headers(key)}
	x.task.Release(held, func() {
		a, at, _ := x.store.read(b)
		w := decode(x.task, x.keyCodec, x.plain(key))
		x.out(rec[Windowed[K], change[A]]{key: w, value: change[A]{new: a, has: true}, time: at})
	})
}

// passed returns the first time that the clock has not yet passed by reach.
func (x *windower[K, V, A]) passed(clock, reach int64) int64 {
	at := clock - reach
	if x.w.kind == kindHopping { // most records do not cross a window start
		at = floor(at, x.w.advance)
	}
	return max(0, at+1)
}

// floor returns the greatest multiple of step that is at most n.
func floor(n, step int64) int64 { return n - (n%step+step)%step }

// plain converts a store key to the topic format by removing the sequence number.
func (x *windower[K, V, A]) plain(key []byte) []byte {
	if x.w.kind == kindSession {
		return key
	}
	return key[:len(key)-4]
}
