package streams

import (
	"iter"
	"time"

	"github.com/moldau/moldau/streams/internal/engine"
)

// Store declares a key-value state store for use with Process. Pass it to each Process call that
// uses it.
type Store[K, V any] struct {
	name  string
	key   Codec[K]
	value Codec[V]
}

// NewStore declares a state store with the given name and codecs.
func NewStore[K, V any](name string, key Codec[K], value Codec[V]) Store[K, V] {
	return Store[K, V]{name, key, value}
}

// StateStore is a Store with any key and value types.
type StateStore interface {
	storeName() string
	declare(*Builder, *node)
}

func (s Store[K, V]) storeName() string { return s.name }

// whole returns the store with codecs that keep every field.
func (s Store[K, V]) whole(b *Builder) Store[K, V] {
	return Store[K, V]{s.name, internalKeyCodec(b, s.key), internalCodec(b, s.value)}
}

// declare attaches the store to an operator. Process operators that name the same store share it.
func (s Store[K, V]) declare(b *Builder, n *node) {
	other := b.stores[s.name]
	switch {
	case s.key == nil || s.value == nil:
		b.fail(n, "the store %q needs codecs for keys and values: pass them to NewStore", s.name)
	case other == nil:
		b.store(n, s.name, engine.KeyValue, 0)
		b.own[s.name] = true
		s = s.whole(b)
		makeQueryable(b, s.name, s.key, s.key, s.value)
	case !b.own[s.name]:
		b.fail(n, "the store %q is already declared at %s by a built-in operator: rename your store, and use JoinTable to read a table", s.name, other.Where)
	case b.types[s.name] != typesOf[K, V]():
		b.fail(n, "the store %q is already declared at %s with %s: rename one of them", s.name, other.Where, b.types[s.name])
	default:
		b.attachStore(n, s.name)
	}
}

// Context lets a Process function forward records, schedule punctuations and open stores. It
// corresponds to ProcessorContext in Kafka Streams. Each Context belongs to one task.
type Context[K, V any] struct {
	b       *Builder
	task    *engine.Task
	out     func(rec[K, V])
	nokey   func(K) bool
	null    func(V) bool
	at      int64
	headers []Header // of the current record, as the processor received them
	clock   *int64   // stream time
	stores  []StateStore
}

// Forward sends a record downstream with the timestamp and the headers of the current record. A nil
// pointer, slice or map becomes a null key or a null value.
func (c *Context[K, V]) Forward(key K, value V) {
	c.forward(rec[K, V]{key: key, value: value, time: c.at}, c.headers)
}

// ForwardRecord sends a record downstream with exactly the headers in r. If r.Time is zero, the
// record has the timestamp of the current record. ForwardRecord ignores Topic, Partition and Offset.
func (c *Context[K, V]) ForwardRecord(r Record[K, V]) {
	next := rec[K, V]{time: c.at, nokey: r.NoKey, null: r.Null}
	if !r.NoKey {
		next.key = r.Key
	}
	if !r.Null {
		next.value = r.Value
	}
	if !r.Time.IsZero() {
		next.time = checked(c.task, r.Time.UnixMilli())
	}
	c.forward(next, r.Headers)
}

func (c *Context[K, V]) forward(r rec[K, V], headers []Header) {
	r.nokey, r.null = r.nokey || c.nokey(r.key), r.null || c.null(r.value)
	forward(c.task, c.out, r, headers)
}

// ForwardNull sends a tombstone downstream. In a table, the tombstone deletes its key.
func (c *Context[K, V]) ForwardNull(key K) {
	c.forward(rec[K, V]{key: key, time: c.at, null: true}, c.headers)
}

// ForwardAt sends a record downstream with the given timestamp, which must not be before 1970.
func (c *Context[K, V]) ForwardAt(key K, value V, at time.Time) {
	c.forward(rec[K, V]{key: key, value: value, time: checked(c.task, at.UnixMilli())}, c.headers)
}

// Partition returns the partition number of the task.
func (c *Context[K, V]) Partition() int32 { return c.task.Partition }

// StreamTime returns the largest record timestamp seen so far. Downstream of ExtractTimestamp, it
// considers only the records that reached this operator. With watermarks, it is the watermark.
func (c *Context[K, V]) StreamTime() time.Time { return timeOf(*c.clock) }

// Punctuate schedules a stream-time punctuation: it calls f whenever StreamTime passes a multiple
// of d.
func (c *Context[K, V]) Punctuate(d time.Duration, f func(now time.Time) error) {
	c.task.Every(d.Milliseconds(), c.clock, c.timer(f))
}

// PunctuateWallClock schedules a wall-clock punctuation: it calls f at intervals of d.
func (c *Context[K, V]) PunctuateWallClock(d time.Duration, f func(now time.Time) error) {
	c.task.EveryWall(d.Milliseconds(), c.timer(f))
}

func (c *Context[K, V]) timer(f func(time.Time) error) func(now int64) {
	return func(now int64) {
		c.at, c.headers = now, nil
		if err := f(timeOf(now)); err != nil {
			c.task.Fail("process", err)
		}
	}
}

// Process adds a custom processor to a stream, like the Processor API of Kafka Streams. It calls
// make once for each task, and calls the returned function for each record.
//
// If that function returns an error, the record's store updates and output are rolled back, and the
// error goes to Config.OnFailure. Mark errors that the record did not cause with Temporary or
// Fatal.
func Process[K, V, K2, V2 any](s Stream[K, V], name string, make func(*Context[K2, V2]) func(Record[K, V]) error, stores ...StateStore) Stream[K2, V2] {
	if len(stores) > 0 {
		s = s.partitioned("Process", name, true)
	}
	n := s.b.node("Process", name, s.p.n)
	s.b.checkFunc(n, make == nil)
	for _, store := range stores {
		if store == nil {
			s.b.fail(n, "one of its stores is nil: create it with NewStore")
			continue
		}
		store.declare(s.b, n)
	}
	p := &port[K2, V2]{n: n}
	retimed := s.b.upstream(n, func(from *node) bool { return from.op == "ExtractTimestamp" }, map[*node]bool{}) != nil
	s.b.useTime(n, 0, 0)
	then(s.p, p, func(task *engine.Task, out func(rec[K2, V2])) func(rec[K, V]) {
		c := &Context[K2, V2]{task: task, out: out, nokey: nullable[K2](), null: nullable[V2](), stores: stores, clock: &task.StreamTime}
		c.b = s.b
		clock := eventClock{now: c.clock}
		if retimed || s.b.idleMs > 0 { // the task's stream time uses only the producers' timestamps
			clock = s.b.clock(task, n, name+"@time", func(int64) {})
			c.clock = clock.now
		}
		process := make(c)
		return func(r rec[K, V]) {
			record := r.public(task)
			c.at, c.headers = r.time, record.Headers
			clock.see(r.time)
			if err := process(record); err != nil {
				task.Fail("process", err)
			}
		}
	})
	return Stream[K2, V2]{b: s.b, p: p, rekeyed: true}
}

// State is a task's partition of a Store.
type State[K, V any] struct {
	store typedStore[K, V]
	key   Codec[K]
	value Codec[V]
	now   func() int64
}

// Open returns the task's partition of a store. It panics if the store was not passed to Process.
func Open[K, V, K2, V2 any](c *Context[K2, V2], s Store[K, V]) State[K, V] {
	declared := false
	for _, other := range c.stores {
		declared = declared || other.storeName() == s.name
	}
	if !declared {
		panic("the store " + s.name + " was not passed to Process: add it after the function argument")
	}
	s = s.whole(c.b)
	return State[K, V]{
		store: typedStore[K, V]{t: c.task, s: c.task.Store(s.name), key: func(k K) []byte { return encode(c.task, s.key, k) }, value: s.value, mutable: mutable[V]()},
		key:   s.key, value: s.value, now: func() int64 { return c.at },
	}
}

// Get returns the value of a key, and reports whether the key exists.
func (s State[K, V]) Get(key K) (V, bool) {
	v, _, ok := s.store.get(key, latest)
	return v, ok
}

// Put sets the value of a key.
func (s State[K, V]) Put(key K, value V) { s.store.set(key, value, s.now(), true) }

// Delete removes a key.
func (s State[K, V]) Delete(key K) { s.store.s.Put(s.store.key(key), nil) }

// All yields all entries, ordered by their encoded keys. The store may be modified during the
// iteration.
func (s State[K, V]) All() iter.Seq2[K, V] {
	return func(yield func(K, V) bool) {
		for k, v := range s.store.s.Range(nil, nil) {
			if !yield(decode(s.store.t, s.key, k), s.store.decode(v[8:])) {
				return
			}
		}
	}
}
