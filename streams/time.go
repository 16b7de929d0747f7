package streams

import (
	"slices"
	"time"

	"github.com/moldau/moldau/streams/internal/engine"
)

// ExtractTimestamp sets the timestamp of each record from its key and value, like a
// TimestampExtractor in Kafka Streams. The result replaces the producer's timestamp. Call it
// directly after From, so that a task that reads several topics also orders their records by the
// extracted timestamps.
//
// For a tombstone, the function of receives the zero value. If it then panics, or returns a time
// that is not after the Unix epoch, the record gets the time that Task.EstimatedTime describes.
// Without watermarks, it keeps its timestamp.
func (s Stream[K, V]) ExtractTimestamp(of func(K, V) time.Time) Stream[K, V] {
	b := s.b
	estimates := func() bool { return b.idleMs > 0 && !b.frozen } // Build can turn off the watermarks
	if n, peek := s.p.n, s.p.peek; peek != nil && n.source.TimeOf == nil {
		n.source.TimeOf = func(m *engine.Message) (at int64) {
			defer func() {
				r := recover()
				if err, ok := r.(error); ok && engine.Blameless(err) {
					panic(engine.Failure{Err: err}) // the record has a timestamp, but it is not known yet
				}
				if r != nil {
					at = -1 // the record is processed first, and fails there
				}
			}()
			k, v := peek(m)
			if m.Value == nil && estimates() {
				return timeOfNull(of, k, Untimed)
			}
			if m.Value == nil {
				return timeOfNull(of, k, m.Time)
			}
			return of(k, v).UnixMilli()
		}
	}
	s = s.same("ExtractTimestamp", func(t *engine.Task, out func(rec[K, V])) func(rec[K, V]) {
		return func(r rec[K, V]) {
			switch {
			case r.null && estimates():
				r.time = timeOfNull(of, r.key, t.EstimatedTime())
			case r.null:
				r.time = timeOfNull(of, r.key, r.time)
			default:
				r.time = of(r.key, r.value).UnixMilli()
			}
			t.Observe(checked(t, r.time))
			out(r)
		}
	})
	s.b.checkFunc(s.p.n, of == nil)
	return s
}

// timeOfNull returns the timestamp for a tombstone: the time that of extracts from the key, or else
// the given timestamp.
func timeOfNull[K, V any](of func(K, V) time.Time, key K, timestamp int64) (at int64) {
	defer func() {
		r := recover()
		if err, ok := r.(error); ok && engine.Blameless(err) {
			panic(err)
		}
		if r != nil || at <= 0 {
			at = timestamp
		}
	}()
	var none V
	return of(key, none).UnixMilli()
}

// checked returns a timestamp that a user function chose. It fails the record if the timestamp is
// invalid.
func checked(t *engine.Task, at int64) int64 {
	if !engine.ValidTime(at) {
		t.Fail("process", engine.TimeError(at))
	}
	return at
}

// retimed reports whether all records that leave n pass through ExtractTimestamp before any
// operator uses their timestamps.
func (b *Builder) retimed(n *node) bool {
	timeless := []string{"Filter", "Present", "Keyed", "Peek", "Branch", "Merge", "Map", "MapValues", "SelectKey"}
	found := false
	for _, next := range b.nodes {
		if !slices.Contains(next.parents, n) {
			continue
		}
		if found = next.op == "ExtractTimestamp" || slices.Contains(timeless, next.op) && b.retimed(next); !found {
			break
		}
	}
	return found
}
