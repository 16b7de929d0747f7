package streams

import (
	"encoding/binary"
	"errors"
	"iter"

	"github.com/moldau/moldau/streams/internal/engine"
)

// Item is a record in a Transform function. Time is in milliseconds since the Unix epoch.
type Item[K, V any] struct {
	Key         K
	Value       V
	Time        int64
	NoKey, Null bool
}

// Origin is the serialized record that a task is processing. Its memory belongs to the task and
// must not be modified.
type Origin struct {
	Topic      string
	Partition  int32
	Offset     int64
	Time       int64
	Key, Value []byte
	Headers    []Header
}

// Task gives a Transform function access to its task.
type Task struct {
	task      *engine.Task
	n         *node
	watermark *int64 // nil unless the operator follows a watermark
}

// Origin returns the record that caused the current call.
func (s Task) Origin() Origin {
	m := &s.task.Now
	return Origin{m.Topic, m.Partition, m.Offset, m.Time, m.Key, m.Value, m.Headers}
}

// Step returns a number that stays the same while the task passes one record through its operators, and that is
// larger for all later work.
func (s Task) Step() int64 { return s.task.Steps }

// StreamTime returns the largest record timestamp that the task has seen, in milliseconds.
func (s Task) StreamTime() int64 { return s.task.StreamTime }

// Fail aborts the current record and does not return. The task rolls back the effects of the record
// and passes the error to Config.OnFailure. The stage is "decode", "process" or "encode".
func (s Task) Fail(stage string, err error) { s.task.Fail(stage, err) }

// AtEnd registers a function that emits the records that the operator holds back. It is called only
// in a run with Transient.ToEnd, after all earlier operators have processed their whole input.
func (s Task) AtEnd(release func()) { s.task.AtEnd(s.n.id, release) }

// Flag writes the current record to the dead-letter topic, if there is one, but does not abort it. A
// record gets at most one such dead letter.
func (s Task) Flag(stage string, err error) { s.task.Flag(stage, err) }

// Observe reports the event time of the current record of an input topic, for the watermark of its
// partition. A Transform that replaces timestamps must call it.
func (s Task) Observe(ms int64) { s.task.Observe(ms) }

// Untimed is the result for OrderBy if a record has no event time, such as a tombstone.
const Untimed = engine.Untimed

// EstimatedTime returns the event time for the current record of an input topic, if that is Untimed. It
// needs watermarks. The result is the largest event time in the partition so far. If that is
// within a minute of the record timestamps, it advances as they do.
func (s Task) EstimatedTime() int64 { return s.task.EstimatedTime() }

// Reached returns the watermark that the partition of the current record had before that record, or -1.
func (s Task) Reached() int64 { return s.task.Position(s.task.Now.Topic).Watermarks[engine.Firm] }

// Placed reports whether the current record is in the partition that Kafka's default partitioner
// chooses for key. If it is not, the task counts it as misplaced.
func (s Task) Placed(key []byte) bool { return s.task.Placed(key) }

// Now returns the time by which a Transform with an expiring store must expire entries. It is the
// watermark, or else ms, which is the time of the current record.
func (s Task) Now(ms int64) int64 {
	if s.watermark == nil {
		return ms
	}
	return *s.watermark
}

// WindowStart returns the start of the window that a Fold is updating. See Grouped.Using.
func (s Task) WindowStart() int64 { return s.task.Window }

// Current returns a function that returns the task that is running, or false before the first one. It
// is for the functions of operators that receive no Task. All tasks of the topology must then run on
// one goroutine; see Config.Copy. The result does not support AtEnd and Now.
func (b *Builder) Current() func() (Task, bool) {
	if b.current == nil {
		b.current = new(*engine.Task)
	}
	return func() (Task, bool) { return Task{task: *b.current}, *b.current != nil }
}

// Drop counts the current record as dropped.
func (s Task) Drop() { s.task.Stats.Dropped++ }

// Transform adds a low-level processor to a stream. It is meant for programs that generate
// topologies. It calls make once for each task, and calls the returned function for each record.
//
// Unlike Process, Transform copies no headers, takes null keys and values only from the flags of
// an Item, and never causes a repartition topic. If the function changes keys, call Repartition
// before the next stateful operator.
func Transform[K, V, K2, V2 any](s Stream[K, V], make func(task Task, emit func(Item[K2, V2])) func(Item[K, V]), stores ...RawStore) Stream[K2, V2] {
	p := &port[K2, V2]{n: s.b.node("Transform", "", s.p.n)}
	s.b.checkFunc(p.n, make == nil)
	s.b.rawStores(p.n, stores)
	then(s.p, p, func(task *engine.Task, out func(rec[K2, V2])) func(rec[K, V]) {
		own := Task{task: task, n: p.n}
		if p.n.timed && s.b.idleMs > 0 {
			own.watermark = s.b.clock(task, p.n, stores[0].Name+"/time", func(int64) {}).now
		}
		for _, store := range stores {
			if store.Expiring {
				addExpiry(task, p.n, task.Store(store.Name))
			}
		}
		f := make(own, emitter(task, out))
		return func(r rec[K, V]) { f(Item[K, V]{r.key, r.value, r.time, r.nokey, r.null}) }
	})
	return Stream[K2, V2]{b: s.b, p: p}
}

func emitter[K, V any](task *engine.Task, out func(rec[K, V])) func(Item[K, V]) {
	return func(i Item[K, V]) {
		out(rec[K, V]{key: i.Key, value: i.Value, time: checked(task, i.Time), nokey: i.NoKey, null: i.Null})
	}
}

// OrderBy declares that a Transform directly after From replaces the timestamp of every record. A
// task that reads several topics orders their records by the result of the function of, in
// milliseconds. A record with a negative result other than Untimed is processed first.
func (s Stream[K, V]) OrderBy(of func(Origin) int64) Stream[K, V] {
	n := s.p.n
	s.b.checkFunc(n, of == nil)
	if n.source == nil || n.source.Internal {
		s.b.fail(n, "OrderBy must directly follow From")
		return s
	}
	n.source.Retimed = true
	n.source.TimeOf = func(m *engine.Message) int64 {
		return of(Origin{m.Topic, m.Partition, m.Offset, m.Time, m.Key, m.Value, m.Headers})
	}
	return s
}

// RawStore declares a store of bytes for Transform.
type RawStore struct {
	Name string
	// Expiring indexes the entries by time, so that RawState.Expire can delete them. Each key of
	// such a store must be the result of TimedKey.
	Expiring bool
}

func (b *Builder) rawStores(n *node, stores []RawStore) {
	for _, store := range stores {
		kind := engine.KeyValue
		if store.Expiring {
			kind, n.timed = engine.Window, true
		}
		b.store(n, store.Name, kind, 0)
	}
}

// TimedKey appends a time to a key of an expiring RawStore.
func TimedKey(key []byte, ms int64) []byte {
	return append(binary.BigEndian.AppendUint64(key, uint64(ms)), 0, 0, 0, 0)
}

// RawState is a task's partition of a RawStore. The caller must not modify the bytes that it
// returns.
type RawState struct {
	task  *engine.Task
	store *engine.Store
}

// Open returns the task's partition of a store that was passed to Transform.
func (s Task) Open(store RawStore) RawState { return RawState{s.task, s.task.Store(store.Name)} }

// Get returns the value of a key, or nil.
func (s RawState) Get(key []byte) []byte {
	if b := s.store.Get(key); b != nil {
		return b[8:]
	}
	return nil
}

// Put stores copies of a key and its value. The value must not be empty.
func (s RawState) Put(key, value []byte) { s.store.Put(key, stamped(max(0, s.task.Now.Time), value)) }

// Delete removes a key.
func (s RawState) Delete(key []byte) { s.store.Put(key, nil) }

// Prefixed yields the entries whose keys start with prefix, in key order.
func (s RawState) Prefixed(prefix []byte) iter.Seq2[[]byte, []byte] { return s.From(prefix, prefix) }

// From is like Prefixed, but omits the keys before first.
func (s RawState) From(prefix, first []byte) iter.Seq2[[]byte, []byte] {
	return func(yield func(key, value []byte) bool) {
		for k, v := range s.store.Range(first, after(prefix)) {
			if !yield(k, v[8:]) {
				return
			}
		}
	}
}

// Expire deletes the entries of an expiring store whose time is before ms. It returns the largest
// such limit so far. Entries that are added before that limit never expire. The call may return before
// all entries are deleted, so the caller must ignore the entries before the limit.
func (s RawState) Expire(ms int64) int64 {
	done := s.task.Clock(s.store.Spec.Name + "/expired")
	if ms <= *done {
		return *done
	}
	job, _ := s.task.Opened[s.store].(*engine.Job)
	if job == nil {
		s.task.Fail("process", Fatal(errNoExpiry))
	}
	job.Start(*done, ms)
	*done = ms
	return ms
}

var errNoExpiry = errors.New("only an expiring store of a Transform supports Expire")

// addExpiry registers the job of RawState.Expire.
func addExpiry(task *engine.Task, n *node, store *engine.Store) {
	var job *engine.Job
	job = task.NewJob(n.id, store.Spec.Name, func(from, to int64) {
		for key := range job.Consume(0, store, from, to) {
			store.Expire(key)
		}
	})
	task.Opened[store] = job
}
