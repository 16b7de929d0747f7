package streams

import (
	"slices"
	"time"

	"github.com/moldau/moldau/streams/internal/engine"
)

// Windows defines how the records of a key are divided into time windows. Windows use record
// timestamps. Only CloseWhenIdle involves the wall clock.
type Windows struct {
	kind             windowKind
	span, advance    int64 // span is the difference for sliding windows and the gap for sessions
	grace, retention int64
	idle             int64
	suppress, sliced bool
	err              string
}

type windowKind int

const (
	kindHopping windowKind = iota
	kindSliding
	kindSession
)

// Tumbling returns fixed-size windows that do not overlap. Each record belongs to exactly one
// window.
func Tumbling(size time.Duration) Windows { return Hopping(size, size) }

// Hopping returns fixed-size windows that start at intervals of advance, and so may overlap.
func Hopping(size, advance time.Duration) Windows {
	w := Windows{span: size.Milliseconds(), advance: advance.Milliseconds()}
	if w.span <= 0 || w.advance <= 0 || w.advance > w.span {
		w.err = "windows need a size of at least one millisecond, and a positive advance of at most the size"
	}
	return w
}

// Sliding returns windows whose records are at most difference apart. There is one window for each
// distinct set of such records.
func Sliding(difference time.Duration) Windows {
	w := Windows{kind: kindSliding, span: difference.Milliseconds()}
	if w.span < 0 {
		w.err = "the difference of sliding windows must not be negative"
	}
	return w
}

// Sessions returns session windows. A session ends after a period of inactivity that is longer than
// gap.
func Sessions(gap time.Duration) Windows {
	w := Windows{kind: kindSession, span: gap.Milliseconds()}
	if w.span < 0 {
		w.err = "the gap of session windows must not be negative"
	}
	return w
}

// Grace sets the grace period, during which a window stays open for out-of-order records. By
// default, a window closes as soon as the watermark passes its end.
func (w Windows) Grace(d time.Duration) Windows { w.grace = max(0, d.Milliseconds()); return w }

// Retention sets how long the result of a window stays in the store for queries after the window
// has closed. Unlike retention in Kafka Streams, d does not include the window size or the grace
// period.
func (w Windows) Retention(d time.Duration) Windows { w.retention = max(0, d.Milliseconds()); return w }

// Suppress emits only the final result of each window, when the window closes. By default, every
// record emits an updated result. It corresponds to suppress(Suppressed.untilWindowCloses) in Kafka
// Streams. The result has the headers of the last record that changed the window.
func (w Windows) Suppress() Windows { w.suppress = true; return w }

// CloseWhenIdle lets the wall clock close windows when the input stops. Whenever a partition has
// delivered no record to the windows for d, their event time advances by the time that has elapsed.
// Input that the application has not yet processed is never idle. Records that are produced
// afterwards for a closed window are late, so the results depend on when the records are produced.
// By default, and if d is not positive, only newer records close a window.
func (w Windows) CloseWhenIdle(d time.Duration) Windows { w.idle = idleMs(d); return w }

// idleMs converts an idle period to milliseconds, where 0 means never.
func idleMs(d time.Duration) int64 {
	if d <= 0 {
		return 0
	}
	return max(1, d.Milliseconds())
}

// reach returns the time from the timestamp in a window's key until the window closes, excluding
// the grace period.
func (w Windows) reach() int64 {
	if w.kind == kindHopping {
		return w.span
	}
	return w.span + 1 // the end is inclusive
}

// lag returns how far the timestamp of a result can be behind the clock.
func (w Windows) lag() int64 {
	if w.suppress {
		return w.reach() + w.grace
	}
	return 0
}

func (w Windows) storeKind() engine.Kind {
	if w.kind == kindSession {
		return engine.Session
	}
	return engine.Window
}

// WindowedGroup is a grouped stream that is divided into windows.
type WindowedGroup[K, V any] struct {
	g    Grouped[K, V]
	w    Windows
	late *port[K, V]
}

// Windowed divides the group into windows, like windowedBy in Kafka Streams.
func (g Grouped[K, V]) Windowed(w Windows) WindowedGroup[K, V] {
	n := g.s.b.node("Windowed", "", g.s.p.n)
	if w.err == "" && w.kind == kindHopping && w.advance == 0 {
		w.err = "create the windows with Tumbling, Hopping, Sliding or Sessions"
	}
	if w.err != "" {
		g.s.b.fail(n, "%s", w.err)
	}
	if g.table {
		g.s.b.fail(n, "a table cannot be windowed, because it holds only current values: group its ToStream instead")
	}
	return WindowedGroup[K, V]{g, w, &port[K, V]{n: n}}
}

// Late returns the stream of records that arrived after their windows had closed. These records are
// also counted as late.
func (g WindowedGroup[K, V]) Late() Stream[K, V] {
	return Stream[K, V]{b: g.g.s.b, p: g.late, key: g.g.s.key, value: g.g.s.value}
}

// idleWindows records an error for windows whose Late stream is used although they have no
// aggregation.
func (b *Builder) idleWindows() {
	for _, n := range b.nodes {
		for _, p := range n.parents {
			if p.op == "Windowed" && p.colocated == nil {
				b.fail(p, "nothing is aggregated in these windows, so Late would never have a record: add CountWindows, ReduceWindows or AggregateWindows")
			}
		}
	}
}

// CountWindows counts the records of each key and window.
func CountWindows[K, V any](g WindowedGroup[K, V], name string) Table[Windowed[K], int64] {
	return aggregateWindows("CountWindows", g, name, countFold[K, V](), nil)
}

// ReduceWindows combines the values of each key and window with f.
func ReduceWindows[K, V any](g WindowedGroup[K, V], name string, f func(total, next V) V) Table[Windowed[K], V] {
	return aggregateWindows("ReduceWindows", g, name, reduceFold[K](f), g.g.s.value)
}

// AggregateWindows aggregates the values of each key and window.
func AggregateWindows[K, V, A any](g WindowedGroup[K, V], name string, fold Fold[K, V, A]) Table[Windowed[K], A] {
	return aggregateWindows("AggregateWindows", g, name, fold, nil)
}

func aggregateWindows[K, V, A any](op string, g WindowedGroup[K, V], name string, fold Fold[K, V, A], codec Codec[A]) Table[Windowed[K], A] {
	if g.w.kind == kindSliding && g.g.parts != nil && fold.first == nil { // reduced steps could not be stored either
		g, fold := pieces(g, fold)
		return aggregateWindows(op, g, name, fold, codec)
	}
	s := g.g.partitioned(op, name)
	b, w := s.b, g.w
	n := b.node(op, name, s.p.n)
	late := g.late.n // late records come from the aggregation, which may follow a repartition topic
	if late.colocated == nil {
		late.colocated, late.parents = g.g.s.p.n, nil
	}
	late.parents = append(late.parents, n)
	b.checkFunc(n, fold.isNil)
	if fold.Add == nil {
		b.fail(n, "the Fold needs Add")
	}
	if w.kind == kindSession && fold.Merge == nil {
		b.fail(n, "an out-of-order record can merge two sessions, so the Fold needs Merge")
	}
	if w.sliced && (w.kind != kindHopping || w.span%max(1, w.advance) != 0 || !w.suppress || fold.Merge == nil || fold.Close != nil || len(g.g.stores) > 0) {
		b.fail(n, "Sliced needs hopping windows whose size is a multiple of their advance, Suppress, and a Fold with Merge and without Close or stores")
	}
	b.store(n, name, w.storeKind(), 0)
	b.rawStores(n, g.g.stores)
	if slices.ContainsFunc(g.g.stores, func(s RawStore) bool { return w.kind == kindSliding || s.Expiring != (w.kind == kindHopping) }) {
		b.fail(n, "Using needs tumbling or hopping windows with expiring stores, or sessions with other stores")
	}
	if w.kind == kindSliding {
		b.store(n, name+"-buffer", engine.Window, 0)
	}
	key := requireCodec(b, n, "keys", s.key)
	t := Table[Windowed[K], A]{
		b: b, p: &port[Windowed[K], change[A]]{n: n}, value: requireCodec(b, n, "aggregates", codec), stores: []string{name},
		key: windowedCodec[K]{key: key, span: w.span, session: w.kind == kindSession},
	}
	b.addLayout(name, w.layout())
	b.useTime(n, w.lag(), w.idle)
	b.stores[name].Headers = w.suppress
	makeQueryable(b, name, key, t.key, t.value)
	t = t.stored(func(task *engine.Task) getter[Windowed[K], A] { return windowStore(task, t, w.kind, name).get })
	value := s.value
	if w.kind == kindSliding {
		value = requireCodec(b, n, "values", s.value)
		addFormats(b, name+"-buffer", key, value)
	}
	then(s.p, t.p, func(task *engine.Task, out func(rec[Windowed[K], change[A]])) func(rec[K, V]) {
		x := &windower[K, V, A]{
			task: task, w: w, fold: fold, out: out, late: g.late.open(task), clock: task.Clock(name), closed: task.Clock(name + "/closed"),
			store: windowStore(task, t, w.kind, name), key: key, value: value, null: nullable[A](), detach: detach(value), likeKafka: b.likeKafka,
			own: g.g.stores, keyCodec: t.key,
		}
		add := x.hop
		if w.sliced {
			add = x.slice
		}
		switch w.kind {
		case kindSliding:
			x.buffer, x.sequence = task.Store(name+"-buffer"), task.Clock(name+"-sequence")
			add = x.slide
		case kindSession:
			add = x.session
		}
		x.job = task.NewJob(n.id, name, x.closeWindows)
		active := task.WhenIdle(name, w.idle, x.close)
		clock := b.clock(task, n, name, func(before int64) {
			active()
			x.close(before)
		})
		x.newest, x.byRecords = x.clock, clock.byRecords
		if !clock.byRecords && w.kind == kindSession {
			x.newest = task.Clock(name + "/newest")
		}
		return func(r rec[K, V]) {
			if r.nokey || r.null {
				task.Stats.Dropped++
				return
			}
			active()
			before := clock.see(r.time)
			if !add(r) {
				if fold.Records != nil {
					task.Stats.Late += fold.Records(r.value) - 1
				}
				task.Late()
				x.late(r)
			}
			if *x.clock > before {
				x.close(before)
			}
		}
	})
	return t
}

// windowStore returns the store of a windowed table. Its keys have the Kafka Streams format.
func windowStore[K, A any](task *engine.Task, t Table[Windowed[K], A], kind windowKind, name string) typedStore[Windowed[K], A] {
	k := t.openStore(task, name, 0)
	if kind != kindSession {
		encoded := k.key
		k.key = func(w Windowed[K]) []byte { return append(encoded(w), 0, 0, 0, 0) }
	}
	return k
}
