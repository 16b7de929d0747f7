package streams

import (
	"unsafe"

	"github.com/moldau/moldau/streams/internal/engine"
)

// Sliced makes hopping windows with Suppress add each record to one aggregate instead of several. The store
// then holds an aggregate for each slice of time between two window starts, and Fold.Merge combines the slices
// when a window closes. The size must be a multiple of the advance. The resulting table supports only ToStream.
// An application cannot add or remove the option while it has state.
func (w Windows) Sliced() Windows {
	w.sliced = true
	return w
}

// slice is like hop. The slice has the key of the last window that includes it, so it expires with that window.
func (x *windower[K, V, A]) slice(r rec[K, V]) bool {
	last := floor(r.time, x.w.advance)
	if !x.open(last) {
		return false
	}
	x.add(r, encode(x.task, x.key, r.key), last)
	return x.byRecords || x.open(max(0, last-x.w.span+x.w.advance))
}

// emitSliced emits the results of the windows with from <= start < to.
func (x *windower[K, V, A]) emitSliced(from, to int64) {
	step := x.w.advance
	resumed, begun := x.job.Pass()
	for first := floor(min(max(from, resumed), to)+step-1, step); first < to; {
		next := to
		for key := range x.store.s.Until(first, to+x.w.span) { // skips the windows without records
			next = sliceStart(key) - x.w.span + step
			break
		}
		first = max(first, next)
		if first >= to || x.job.StopBefore(first) {
			return
		}
		last := floor(min(to, first+x.w.span)-1, step) // so at most two windows of slices are in memory
		var queues []sliceQueue
		if first != resumed || !begun {
			queues = readSlices(x.store.s, first, last+x.w.span, x.task.ScratchBytes)
		}
		if queues == nil {
			last = first
			x.emitLargeWindow(first)
		}
		for start := first; start <= last && queues != nil; start += step {
			if start > first && x.job.StopBefore(start) { // reading the slices may have spent the allowance
				return
			}
			for i := range queues {
				x.emitWindow(&queues[i], start, start < last)
			}
		}
		if x.job.Pending() {
			return
		}
		first = last + step
	}
}

// emitLargeWindow emits the results of a window whose slices do not fit into memory. It reads the slices of each
// key when the time index reaches the first of them.
func (x *windower[K, V, A]) emitLargeWindow(start int64) {
	end := start + x.w.span
	for full := range x.job.Visit(start, x.store.s, start, end) {
		var q sliceQueue
		for key, value := range windowsOf(x.store.s, full[:len(full)-12], start, end-1) {
			if q.slices == nil && sliceStart(key) < sliceStart(full) {
				break
			}
			q.slices = append(q.slices, storedSlice{Entry: engine.Entry{Key: key, Value: value}})
		}
		x.emitWindow(&q, start, false)
	}
}

func sliceStart(key []byte) int64 { return timeAt(key[len(key)-12:]) }

// sliceQueue holds the slices of one key while consecutive windows close. It reuses merged slices, so that the
// number of merges does not grow with the size of a window.
//
//	first          middle         merged      end
//	| suffixes ... | rest ...     |           |     the window has the slices from first to end
type sliceQueue struct {
	slices                     []storedSlice
	first, middle, merged, end int
	rest                       []byte // the slices from middle to merged as one value, or nil
}

type storedSlice struct {
	engine.Entry
	suffix []byte // the slices from this one to sliceQueue.middle as one value
}

// readSlices returns the slices with from <= start < to, by key. It returns nil if they exceed bytesMax,
// unless that is 0.
func readSlices(s *engine.Store, from, to int64, bytesMax int) []sliceQueue {
	const sliceBytes = 192 // the memory for a slice, excluding its key and value
	bytes := 0
	type part struct {
		engine.Entry
		queue int
	}
	var parts []part
	var lengths []int
	positions := map[string]int{}
	for full := range s.Until(from, to) {
		key := unsafe.String(unsafe.SliceData(full), len(full)-12) // the key of an entry never changes
		queue, ok := positions[key]
		if !ok {
			queue = len(lengths)
			positions[key], lengths = queue, append(lengths, 0)
		}
		lengths[queue]++
		value := s.Get(full)
		parts = append(parts, part{engine.Entry{Key: full, Value: value}, queue})
		bytes += sliceBytes + len(full) + len(value)
		if bytesMax > 0 && bytes > bytesMax {
			return nil
		}
	}
	queues, free := make([]sliceQueue, len(lengths)), make([]storedSlice, len(parts))
	for i, n := range lengths {
		queues[i].slices, free = free[:0:n], free[n:]
	}
	for _, p := range parts {
		queues[p.queue].slices = append(queues[p.queue].slices, storedSlice{Entry: p.Entry})
	}
	return queues
}

// emitWindow emits the result of one key in a window, if it has one. more reports that the next window follows.
func (x *windower[K, V, A]) emitWindow(q *sliceQueue, start int64, more bool) {
	for q.end < len(q.slices) && sliceStart(q.slices[q.end].Key) < start+x.w.span {
		q.end++
	}
	for q.first < q.end && sliceStart(q.slices[q.first].Key) < start {
		q.first++
	}
	if q.first == q.end {
		return
	}
	latest := q.slices[q.end-1]
	key := versionKey(latest.Key[:len(latest.Key)-12], start)
	x.task.Release(engine.Message{Key: key, Value: latest.Value[8:], Time: timeAt(latest.Value), Headers: x.store.s.Headers(latest.Key)}, func() {
		w := decode(x.task, x.keyCodec, key)
		a, at := x.mergeSlices(w.Key, q, more)
		x.out(rec[Windowed[K], change[A]]{key: w, value: change[A]{new: a, has: true}, time: at})
	})
}

// mergeSlices returns the aggregate and the time of a window. The queue stays valid if a merge fails. It holds
// encoded values, because Fold.Merge may modify its arguments.
func (x *windower[K, V, A]) mergeSlices(key K, q *sliceQueue, more bool) (a A, at int64) {
	prepend := func(value []byte) {
		earlier, when, _ := x.store.read(value)
		a, at = x.fold.Merge(key, earlier, a), max(at, when)
	}
	encoded := func() []byte { return stamped(at, encode(x.task, x.store.value, a)) }
	if q.first >= q.middle {
		a, at, _ = x.store.read(q.slices[q.end-1].Value)
		for i := q.end - 1; i >= q.first; i-- {
			if i < q.end-1 {
				prepend(q.slices[i].Value)
			}
			if more {
				q.slices[i].suffix = encoded()
			}
		}
		q.middle, q.merged, q.rest = q.end, q.end, nil
		return a, at
	}
	for ; q.merged < q.end; q.merged++ {
		a, at, _ = x.store.read(q.slices[q.merged].Value)
		if q.rest != nil {
			prepend(q.rest)
		}
		q.rest = encoded()
	}
	if q.rest == nil {
		a, at, _ = x.store.read(q.slices[q.first].suffix)
		return a, at
	}
	a, at, _ = x.store.read(q.rest)
	prepend(q.slices[q.first].suffix)
	return a, at
}
