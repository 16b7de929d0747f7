package streams

import (
	"errors"
	"math"
	"regexp"

	"github.com/moldau/moldau/streams/internal/engine"
	"github.com/moldau/moldau/streams/internal/fields"
)

// Stream is an unbounded sequence of records. It corresponds to KStream in Kafka Streams.
type Stream[K, V any] struct {
	b       *Builder
	p       *port[K, V]
	key     Codec[K]
	value   Codec[V]
	rekeyed bool // the records may not be partitioned by key
	recoded bool // With has replaced its codecs
	packed  bool // its next repartition topic holds packs
	signed  bool // records are added to or removed from a group; in topics, a trailing byte marks which
}

// From returns the stream of the records in a topic.
func From[K, V any](b *Builder, topic string, key Codec[K], value Codec[V]) Stream[K, V] {
	n := b.node("From", topic)
	if other, taken := b.topics[topic]; taken {
		b.fail(n, "the topic %q is already read at %s: reuse that stream", topic, other)
	}
	b.checkTopic(n, topic)
	if key == nil || value == nil {
		b.fail(n, "it needs codecs for keys and values")
	}
	b.topics[topic], n.keyCodec = n.where, key
	return source(b, n, &engine.Source{Topic: topic}, key, value)
}

// FromMatching returns the stream of all topics whose entire names match a regular expression,
// including topics that are created later. The keys of these topics may be in any partition, so
// stateful operators downstream repartition the records first.
func FromMatching[K, V any](b *Builder, pattern string, key Codec[K], value Codec[V]) Stream[K, V] {
	n := b.node("FromMatching", pattern)
	match, err := regexp.Compile("^(?:" + pattern + ")$")
	if err != nil {
		b.fail(n, "the pattern is not a valid regular expression: %v", err)
	}
	if key == nil || value == nil {
		b.fail(n, "it needs codecs for keys and values")
	}
	s := source(b, n, &engine.Source{Topic: pattern, Match: match}, key, value)
	s.rekeyed = true
	return s
}

func source[K, V any](b *Builder, n *node, s *engine.Source, key Codec[K], value Codec[V]) Stream[K, V] {
	p := &port[K, V]{n: n}
	if s.Internal {
		s.Layout = formats(key, value)
		s.Members = func() fields.Members { return membersOf(value) }
		if s.Packed {
			s.Layout += ", packed"
		}
	} else {
		p.peek = func(m *engine.Message) (k K, v V) { // a record that cannot be decoded fails when it is processed
			var keyErr, valueErr error
			if m.Key != nil {
				k, keyErr = key.Decode(m.Key)
			}
			if m.Value != nil {
				v, valueErr = value.Decode(m.Value)
			}
			if err := errors.Join(keyErr, valueErr); err != nil {
				panic(err)
			}
			return k, v
		}
	}
	s.Open = func(t *engine.Task) func(*engine.Message) {
		out, at := p.open(t), n.String()
		var taken func(*engine.Message) bool
		if p.intercept != nil && len(p.children) == 1 {
			taken = p.intercept(t)
		}
		return func(m *engine.Message) {
			if taken != nil && taken(m) {
				return
			}
			t.At = at
			r := rec[K, V]{time: m.Time, nokey: m.Key == nil, null: m.Value == nil}
			if !r.nokey {
				r.key = decode(t, key, m.Key)
			}
			if !r.null {
				b := m.Value
				if s.Signed {
					if len(b) == 0 || b[len(b)-1] > engine.Addition {
						t.Fail("decode", errUnsigned)
					}
					r.remove, b = b[len(b)-1] == engine.Removal, b[:len(b)-1]
					if old := t.Replaced; old != nil {
						r.replaced = new(decode(t, value, old[:len(old)-1]))
					}
				}
				r.value = decode(t, value, b)
			}
			out(r)
		}
	}
	n.source = s
	return Stream[K, V]{b: b, p: p, key: key, value: value}
}

// same attaches an operator that preserves the key and value types.
func (s Stream[K, V]) same(op string, make func(t *engine.Task, out func(rec[K, V])) func(rec[K, V])) Stream[K, V] {
	from := s.p
	s.p = &port[K, V]{n: s.b.node(op, "", from.n)}
	then(from, s.p, make)
	return s
}

// Filter keeps the records for which keep returns true. For a tombstone, keep receives the zero
// value.
func (s Stream[K, V]) Filter(keep func(K, V) bool) Stream[K, V] {
	s = s.same("Filter", func(_ *engine.Task, out func(rec[K, V])) func(rec[K, V]) {
		return func(r rec[K, V]) {
			if keep(r.key, r.value) {
				out(r)
			}
		}
	})
	s.b.checkFunc(s.p.n, keep == nil)
	return s
}

// Present drops the records that have a null value.
func (s Stream[K, V]) Present() Stream[K, V] {
	return s.same("Present", func(_ *engine.Task, out func(rec[K, V])) func(rec[K, V]) {
		return func(r rec[K, V]) {
			if !r.null {
				out(r)
			}
		}
	})
}

// Keyed drops the records that have a null key.
func (s Stream[K, V]) Keyed() Stream[K, V] {
	return s.same("Keyed", func(_ *engine.Task, out func(rec[K, V])) func(rec[K, V]) {
		return func(r rec[K, V]) {
			if !r.nokey {
				out(r)
			}
		}
	})
}

// Peek calls see for each record and forwards the record unchanged.
func (s Stream[K, V]) Peek(see func(Record[K, V])) Stream[K, V] {
	s = s.same("Peek", func(t *engine.Task, out func(rec[K, V])) func(rec[K, V]) {
		return func(r rec[K, V]) {
			record := r.public(t)
			see(record)
			forward(t, out, r, record.Headers)
		}
	})
	s.b.checkFunc(s.p.n, see == nil)
	return s
}

// Merge merges several streams into one.
func (s Stream[K, V]) Merge(others ...Stream[K, V]) Stream[K, V] {
	all := append([]Stream[K, V]{s}, others...)
	parents := make([]*node, 0, len(all))
	for _, o := range all {
		parents = append(parents, o.p.n)
	}
	s.p = &port[K, V]{n: s.b.node("Merge", "", parents...)}
	for _, o := range all {
		s.rekeyed = s.rekeyed || o.rekeyed
		then(o.p, s.p, func(_ *engine.Task, out func(rec[K, V])) func(rec[K, V]) { return out })
	}
	return s
}

// Branch splits a stream. It sends each record to the stream of the first condition that is true.
// The result has one more stream than there are conditions; the last stream receives the records
// that match no condition.
func (s Stream[K, V]) Branch(conditions ...func(K, V) bool) []Stream[K, V] {
	streams := make([]Stream[K, V], 0, len(conditions)+1)
	for i := range len(conditions) + 1 {
		streams = append(streams, s.same("Branch", func(_ *engine.Task, out func(rec[K, V])) func(rec[K, V]) {
			return func(r rec[K, V]) {
				for _, holds := range conditions[:i] {
					if holds(r.key, r.value) {
						return
					}
				}
				if i == len(conditions) || conditions[i](r.key, r.value) {
					out(r)
				}
			}
		}))
		s.b.checkFunc(streams[i].p.n, i < len(conditions) && conditions[i] == nil)
	}
	return streams
}

// With sets the key and value codecs of the stream.
func (s Stream[K, V]) With(key Codec[K], value Codec[V]) Stream[K, V] {
	s.key, s.value, s.recoded = key, value, true
	return s
}

// Map transforms each record into a new key and value. A nil pointer, slice or map becomes a null
// key or a null value.
//
// For a null key or value, f receives the zero value, and its result is forwarded as usual. Use
// Keyed or Present to drop such records first. Use SelectKey or MapPresent to preserve tombstones.
func Map[K, V, K2, V2 any](s Stream[K, V], f func(K, V) (K2, V2)) Stream[K2, V2] {
	return flatMap(s, f == nil, func(k K, v V, yield func(K2, V2)) { yield(f(k, v)) })
}

// FlatMap transforms each record into any number of records, which f passes to yield.
func FlatMap[K, V, K2, V2 any](s Stream[K, V], f func(k K, v V, yield func(K2, V2))) Stream[K2, V2] {
	return flatMap(s, f == nil, f)
}

func flatMap[K, V, K2, V2 any](s Stream[K, V], isNil bool, f func(K, V, func(K2, V2))) Stream[K2, V2] {
	p := &port[K2, V2]{n: s.b.node("Map", "", s.p.n)}
	s.b.checkFunc(p.n, isNil)
	nokey, null := nullable[K2](), nullable[V2]()
	then(s.p, p, func(_ *engine.Task, out func(rec[K2, V2])) func(rec[K, V]) {
		var at int64
		yield := func(k K2, v V2) { out(rec[K2, V2]{key: k, value: v, time: at, nokey: nokey(k), null: null(v)}) }
		return func(r rec[K, V]) {
			at = r.time
			f(r.key, r.value, yield)
		}
	})
	return Stream[K2, V2]{b: s.b, p: p, rekeyed: true}
}

// MapValues transforms each value. The keys do not change, so no repartitioning is needed.
//
// For a tombstone, f receives the zero value, and its result is forwarded as an ordinary value. Use
// MapPresent to preserve tombstones.
func MapValues[K, V, V2 any](s Stream[K, V], f func(V) V2) Stream[K, V2] {
	return mapValues(s, "MapValues", f, false)
}

// MapPresent is like MapValues, but forwards tombstones without calling f. The tombstones therefore
// still delete their keys in a table.
func MapPresent[K, V, V2 any](s Stream[K, V], f func(V) V2) Stream[K, V2] {
	return mapValues(s, "MapPresent", f, true)
}

func mapValues[K, V, V2 any](s Stream[K, V], op string, f func(V) V2, keepDeletions bool) Stream[K, V2] {
	p := &port[K, V2]{n: s.b.node(op, "", s.p.n)}
	s.b.checkFunc(p.n, f == nil)
	null := nullable[V2]()
	then(s.p, p, func(_ *engine.Task, out func(rec[K, V2])) func(rec[K, V]) {
		return func(r rec[K, V]) {
			next := rec[K, V2]{key: r.key, time: r.time, nokey: r.nokey, null: true}
			if !r.null || !keepDeletions {
				next.value = f(r.value)
				next.null = null(next.value)
			}
			out(next)
		}
	})
	return Stream[K, V2]{b: s.b, p: p, key: s.key, rekeyed: s.rekeyed}
}

// FlatMapValues transforms each value into any number of values, which f passes to yield. For a
// tombstone, f receives the zero value.
func FlatMapValues[K, V, V2 any](s Stream[K, V], f func(v V, yield func(V2))) Stream[K, V2] {
	p := &port[K, V2]{n: s.b.node("MapValues", "", s.p.n)}
	s.b.checkFunc(p.n, f == nil)
	null := nullable[V2]()
	then(s.p, p, func(_ *engine.Task, out func(rec[K, V2])) func(rec[K, V]) {
		var from rec[K, V]
		yield := func(v V2) {
			out(rec[K, V2]{key: from.key, value: v, time: from.time, nokey: from.nokey, null: null(v)})
		}
		return func(r rec[K, V]) {
			from = r
			f(r.value, yield)
		}
	})
	return Stream[K, V2]{b: s.b, p: p, key: s.key, rekeyed: s.rekeyed}
}

// SelectKey sets a new key for each record and preserves tombstones. It also calls f for records
// with a null key; use Keyed to drop them first. A nil pointer, slice or map becomes a null key,
// which aggregations drop.
func SelectKey[K, V, K2 any](s Stream[K, V], f func(K, V) K2) Stream[K2, V] {
	p := &port[K2, V]{n: s.b.node("SelectKey", "", s.p.n)}
	s.b.checkFunc(p.n, f == nil)
	nokey := nullable[K2]()
	then(s.p, p, func(_ *engine.Task, out func(rec[K2, V])) func(rec[K, V]) {
		return func(r rec[K, V]) {
			k := f(r.key, r.value)
			out(rec[K2, V]{key: k, value: r.value, time: r.time, nokey: nokey(k), null: r.null})
		}
	})
	return Stream[K2, V]{b: s.b, p: p, value: s.value, rekeyed: true}
}

// To writes the stream to a topic.
func (s Stream[K, V]) To(topic string) {
	n := s.b.node("To", topic, s.p.n)
	s.b.checkTopic(n, topic)
	n.sink = topic
	s.sink(n, func(K, V) string { return topic }, true)
}

// ToEach writes each record to the topic that the function of returns, like a TopicNameExtractor in
// Kafka Streams. The topics must exist. A record for a missing topic is handled as a failure.
func (s Stream[K, V]) ToEach(of func(K, V) string) {
	n := s.b.node("ToEach", "", s.p.n)
	s.b.checkFunc(n, of == nil)
	s.sink(n, of, true)
}

// sink writes records to topics. It writes records with a null key only if nokeys is set.
func (s Stream[K, V]) sink(n *node, topic func(K, V) string, nokeys bool) {
	key, value := requireCodec(s.b, n, "keys", s.key), requireCodec(s.b, n, "values", s.value)
	detachKey, detachValue := detach(key), detach(value)
	origins := s.b.origins && n.op != "To" && n.op != "ToEach"
	then(s.p, &port[K, V]{n: n}, func(t *engine.Task, _ func(rec[K, V])) func(rec[K, V]) {
		return func(r rec[K, V]) {
			m := engine.Message{Topic: topic(r.key, r.value), Partition: -1, Time: r.time, Headers: t.Now.Headers}
			if m.Topic == "" {
				t.Fail("process", errNoTopic)
			}
			if r.nokey && !nokeys {
				t.Stats.Dropped++
				return
			}
			if !r.nokey {
				m.Key = detachKey(encode(t, key, r.key))
			}
			if !r.null {
				m.Value = detachValue(encode(t, value, r.value))
			}
			if s.signed {
				m.Value = append(m.Value[:len(m.Value):len(m.Value)], engine.Addition)
				if r.remove {
					m.Value[len(m.Value)-1] = engine.Removal
				}
			}
			if origins {
				m.Headers = t.WithOrigin()
			}
			t.Emit(m)
		}
	})
}

// Repartition sends the stream through an internal topic that is partitioned by the hash of the
// key. If partitions is 0, the topic has as many partitions as the source topics of the stream.
func (s Stream[K, V]) Repartition(name string, partitions int) Stream[K, V] {
	return s.repartition("Repartition", name, partitions, true)
}

// RepartitionPacked is like Repartition, but each record of the topic holds up to 64 KiB of records for one
// partition. These keep their timestamps and headers, and fail alone. The producer must use Kafka's default
// partitioner for the topic. An application cannot switch between the two methods while the topic has records.
func (s Stream[K, V]) RepartitionPacked(name string, partitions int) Stream[K, V] {
	s.packed = true
	return s.Repartition(name, partitions)
}

func (s Stream[K, V]) repartition(op, name string, partitions int, nokeys bool) Stream[K, V] {
	n := s.b.node(op, name, s.p.n)
	topic := s.b.app + "-" + name + "-repartition"
	if other, taken := s.b.topics[topic]; taken || !nameRule().MatchString(name) {
		s.b.fail(n, "cannot create the topic %s: its name is invalid or already used at %q; rename the operator", topic, other)
	}
	s.b.checkInternalTopic(n, topic)
	if partitions < 0 || partitions > math.MaxInt32 {
		s.b.fail(n, "a topic cannot have %d partitions: use a positive number, or 0 to match the input", partitions)
	}
	s.b.topics[topic] = n.where
	s.key, s.value = requireCodec(s.b, n, "keys", s.key), requireCodec(s.b, n, "values", s.value)
	n.sink = topic
	s.sink(n, func(K, V) string { return topic }, nokeys)
	reader := s.b.node(op, name)
	reader.keepsKeys = !s.rekeyed
	from := &engine.Source{Topic: topic, Internal: true, Partitions: int32(partitions)}
	from.Signed, from.Packed = s.signed, s.packed
	return source(s.b, reader, from, s.key, s.value)
}

// heldHeaders returns the headers to store with the current record, for engine.Task.Release.
func (b *Builder) heldHeaders(t *engine.Task) []engine.Header {
	if b.origins {
		return t.WithOrigin()
	}
	return t.Now.Headers
}

// KeepOrigins makes each record that is repartitioned, or buffered outside a window, carry a copy of the
// input record that caused it. A later Failure, and its dead letter, then have the input record. Call it
// before the first operator.
func (b *Builder) KeepOrigins() *Builder {
	b.origins = true
	return b
}

// partitioned returns the stream partitioned by key. It adds a repartition topic if necessary.
func (s Stream[K, V]) partitioned(op, name string, nokeys bool) Stream[K, V] {
	if !s.rekeyed {
		s.requirePlacement(op)
		return s
	}
	return s.repartition(op, name, 0, nokeys)
}
