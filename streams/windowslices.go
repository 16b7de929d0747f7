package streams

import (
	"slices"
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
	for start := floor(from+step-1, step); start < to; start += step {
		next := to
		for key := range x.store.s.Until(start, to+x.w.span) { // skips the windows without records
			next = timeAt(key[len(key)-12:]) - x.w.span + step
			break
		}
		start = max(start, next)
		if start < to {
			x.emitWindow(start)
		}
	}
}

// emitWindow emits the results of all keys in one window.
func (x *windower[K, V, A]) emitWindow(start int64) {
	type part struct {
		engine.Entry
		previous int // the position of the preceding slice of the key, or -1
		last     bool
	}
	var parts []part
	latest := map[string]int{}
	for full := range x.store.s.Until(start, start+x.w.span) {
		key := unsafe.String(unsafe.SliceData(full), len(full)-12) // the key of an entry never changes
		previous, ok := latest[key]
		if ok {
			parts[previous].last = false
		} else {
			previous = -1
		}
		latest[key] = len(parts)
		parts = append(parts, part{engine.Entry{Key: full, Value: x.store.s.Get(full)}, previous, true})
	}
	var values [][]byte // latest first
	for i, p := range parts {
		if !p.last {
			continue
		}
		values = values[:0]
		for at := i; at >= 0; at = parts[at].previous {
			values = append(values, parts[at].Value)
		}
		key := versionKey(p.Key[:len(p.Key)-12], start)
		x.task.Release(engine.Message{Key: key, Value: p.Value[8:], Time: timeAt(p.Value), Headers: x.store.s.Headers(p.Key)}, func() {
			w := decode(x.task, x.keyCodec, key)
			a, at, _ := x.store.read(values[len(values)-1])
			for _, value := range slices.Backward(values[:len(values)-1]) {
				later, when, _ := x.store.read(value)
				a, at = x.fold.Merge(w.Key, a, later), max(at, when)
			}
			x.out(rec[Windowed[K], change[A]]{key: w, value: change[A]{new: a, has: true}, time: at})
		})
	}
}
