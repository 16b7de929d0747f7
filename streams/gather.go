package streams

import (
	"math"

	"github.com/moldau/moldau/streams/internal/engine"
)

// Runs describes which records Gather may pass together. Times are in milliseconds.
type Runs struct {
	// SliceMs keeps a run from crossing a multiple of it. The default is no limit.
	SliceMs int64
	// BeforeWindows must be set if tumbling or hopping windows follow in the same task. Their size and their
	// advance must be multiples of SliceMs, and GraceMs must be their grace period. It needs
	// watermarks.
	BeforeWindows bool
	GraceMs       int64
}

// Gather is like Transform, but passes several records with the same key in one call. The records of a key
// keep their order. Those of different keys do not. Gather drops records without a key or a value.
//
// A task holds records until its next commit, until they take 8 MiB, or until it expects them to write 16 MiB of
// state. Operators that use event time must therefore not follow in the same task, except as Runs describes. The
// results have the headers of the last record. If a call fails, its effects are rolled back, and each of its
// records is passed alone. Records are also passed alone in a Transient run, and while the application looks for
// a record that the cluster rejects.
func Gather[K, V, K2, V2 any](s Stream[K, V], by Runs, make func(task Task, emit func(Item[K2, V2])) func([]Item[K, V]), stores ...RawStore) Stream[K2, V2] {
	b := s.b
	n := b.node("Gather", "", s.p.n)
	b.checkFunc(n, make == nil)
	b.rawStores(n, stores)
	if n.timed {
		b.fail(n, "its stores must not be expiring")
	}
	if by.BeforeWindows && (b.idleMs == 0 || by.SliceMs <= 0) {
		b.fail(n, "before windows, it needs Runs.SliceMs and watermarks: remove WithoutWatermarks")
	}
	if by.SliceMs <= 0 {
		by.SliceMs = math.MaxInt64
	}
	n.timed = by.BeforeWindows
	key, value := requireCodec(b, n, "keys", s.key), requireCodec(b, n, "values", s.value)
	detachKey, detachValue := detach(key), detach(value)
	p := &port[K2, V2]{n: n}
	then(s.p, p, func(task *engine.Task, out func(rec[K2, V2])) func(rec[K, V]) {
		f := make(Task{task: task, n: n}, emitter(task, out))
		var items []Item[K, V]
		g := task.Gather(n.id, by.SliceMs, func(run []*engine.Gathered) {
			k := decode(task, key, detachKey(run[0].Key))
			items = items[:0]
			for _, r := range run {
				items = append(items, Item[K, V]{Key: k, Value: decode(task, value, detachValue(r.Value)), Time: r.Time})
			}
			f(items)
		})
		g.Precede(n.follows, by.GraceMs)
		task.Opened[n] = g
		return func(r rec[K, V]) {
			switch {
			case r.nokey || r.null:
				task.Stats.Dropped++
			case g.Holds():
				g.Add(detachKey(encode(task, key, r.key)), detachValue(encode(task, value, r.value)), r.time)
			default:
				items = append(items[:0], Item[K, V]{Key: r.key, Value: r.value, Time: r.time})
				f(items)
			}
		}
	})
	if from := s.p.n.source; from != nil && from.Internal && !from.Signed && !s.recoded {
		s.p.intercept = func(task *engine.Task) func(*engine.Message) bool {
			return gatherBytes(task.Opened[n].(*engine.Gatherer))
		}
	}
	return Stream[K2, V2]{b: b, p: p}
}

// gatherBytes holds the records of a repartition topic without decoding and encoding them.
func gatherBytes(g *engine.Gatherer) func(*engine.Message) bool {
	return func(m *engine.Message) bool {
		if m.Key == nil || m.Value == nil || !g.Holds() {
			return false
		}
		g.Add(m.Key, m.Value, m.Time)
		return true
	}
}
