package streams

import (
	"bytes"
	"fmt"
	"slices"
	"strings"

	"github.com/moldau/moldau/streams/internal/engine"
	"github.com/moldau/moldau/streams/internal/fields"
)

// Step is the update that one record of a co-group applies to the aggregate.
type Step[A any] func(A) A

// Part prepares a grouped stream for Cogroup. The function add adds one of its records to the
// shared aggregate.
func Part[K, V, A any](g Grouped[K, V], name string, add func(K, V, A) A) Grouped[K, Step[A]] {
	s := g.partitioned("Part", name)
	p := &port[K, Step[A]]{n: s.b.node("Part", name, s.p.n)}
	s.b.checkFunc(p.n, add == nil)
	if g.table {
		s.b.fail(p.n, "a table cannot be part of a co-group, because its rows change: aggregate it and join the result")
	}
	step := func(k K, v V) Step[A] { return func(a A) A { return add(k, v, a) } }
	then(s.p, p, func(_ *engine.Task, out func(rec[K, Step[A]])) func(rec[K, V]) {
		return func(r rec[K, V]) { out(withValue(r, step(r.key, r.value))) }
	})
	return Grouped[K, Step[A]]{s: Stream[K, Step[A]]{b: s.b, p: p, key: s.key}, parts: []part[K, Step[A]]{partOf(s, p.n, step)}}
}

// Cogroup combines the results of Part into one group. Aggregate the group with Steps.
func Cogroup[K, A any](part Grouped[K, Step[A]], others ...Grouped[K, Step[A]]) Grouped[K, Step[A]] {
	topics, parts := []Stream[K, Step[A]]{}, part.parts
	for _, o := range others {
		topics = append(topics, o.s)
		if parts != nil && o.parts != nil {
			parts = slices.Concat(parts, o.parts)
		} else { // the application created these steps itself
			parts = nil
		}
	}
	merged := part.s.Merge(topics...)
	merged.b.copartition(merged.p.n)
	return Grouped[K, Step[A]]{s: merged, parts: parts}
}

// Steps returns the Fold that aggregates a co-group. The function merge is needed only for session
// windows and may otherwise be nil.
func Steps[K, A any](init func() A, merge func(K, A, A) A) Fold[K, Step[A], A] {
	return Fold[K, Step[A], A]{Init: init, Add: func(_ K, step Step[A], a A) A { return step(a) }, Merge: merge}
}

func withValue[K, V, V2 any](r rec[K, V], value V2) rec[K, V2] {
	return rec[K, V2]{key: r.key, value: value, time: r.time, nokey: r.nokey, null: r.null}
}

// piece is a value with the name of its co-group part. Sliding windows store their records, and a
// step is a function that cannot be stored. A co-group therefore forwards pieces to sliding windows
// instead of steps.
type piece struct {
	part  string
	value any
}

// part is one input of a co-group whose steps have type S.
type part[K, S any] struct {
	n *node
	// feed sends the part's records to a port, and returns the codec of their values.
	feed func(to *port[K, piece]) partCodec
	step func(K, any) S
}

type partCodec struct {
	encode func(any) ([]byte, error)
	decode func([]byte) (any, error)
	format string
	// members returns the JSON members of the values.
	members func() fields.Members
}

func partOf[K, V, S any](s Stream[K, V], n *node, step func(K, V) S) part[K, S] {
	typed := func(value any) V { v, _ := value.(V); return v } // a nil interface is not a V
	feed := func(to *port[K, piece]) partCodec {
		then(s.p, to, func(_ *engine.Task, out func(rec[K, piece])) func(rec[K, V]) {
			return func(r rec[K, V]) { out(withValue(r, piece{n.name, r.value})) }
		})
		codec := requireCodec(s.b, n, "values", s.value)
		return partCodec{
			encode: func(value any) ([]byte, error) { return codec.Encode(typed(value)) },
			decode: func(b []byte) (any, error) { return codec.Decode(b) },
			format: format(codec),

			members: func() fields.Members { return membersOf(codec) },
		}
	}
	return part[K, S]{n: n, feed: feed, step: func(k K, value any) S { return step(k, typed(value)) }}
}

// pieces converts a co-group and its Fold to use pieces instead of steps.
func pieces[K, S, A any](g WindowedGroup[K, S], fold Fold[K, S, A]) (WindowedGroup[K, piece], Fold[K, piece, A]) {
	s := g.g.s
	all, late := &port[K, piece]{n: s.p.n}, &port[K, piece]{n: g.late.n}
	parts, codec := map[string]part[K, S]{}, pieceCodec{}
	for _, p := range g.g.parts {
		if other, taken := parts[p.n.name]; taken {
			s.b.fail(p.n, "sliding windows store each record with the name of its part, and %s already has the name %q: rename one of them", other.n, p.n.name)
		}
		if !nameRule().MatchString(p.n.name) {
			s.b.fail(p.n, "sliding windows store each record with the name of its part, which cannot be %q: use only letters, digits, '.', '_' and '-'", p.n.name)
		}
		parts[p.n.name], codec[p.n.name] = p, p.feed(all)
	}
	step := func(k K, p piece) S { return parts[p.part].step(k, p.value) }
	then(late, g.late, func(_ *engine.Task, out func(rec[K, S])) func(rec[K, piece]) {
		return func(r rec[K, piece]) { out(withValue(r, step(r.key, r.value))) }
	})
	byPieces := Fold[K, piece, A]{Init: fold.Init, isNil: fold.isNil}
	if fold.Add != nil {
		byPieces.Add = func(k K, p piece, a A) A { return fold.Add(k, step(k, p), a) }
	}
	group := Grouped[K, piece]{s: Stream[K, piece]{b: s.b, p: all, key: s.key, value: codec}}
	return WindowedGroup[K, piece]{group, g.w, late}, byPieces
}

// pieceCodec encodes a piece as the part name, a colon and the value. It maps part names to their
// codecs.
type pieceCodec map[string]partCodec

func (c pieceCodec) Encode(p piece) ([]byte, error) {
	value, err := c[p.part].encode(p.value)
	return append([]byte(p.part+":"), value...), err
}

func (c pieceCodec) Decode(b []byte) (piece, error) {
	name, b, _ := bytes.Cut(b, []byte(":"))
	codec, known := c[string(name)]
	if !known {
		return piece{}, Fatal(fmt.Errorf("the sliding windows hold a record of the part %q, which is no longer in the co-group: restore the part, or rename the windows", name))
	}
	value, err := codec.decode(b)
	return piece{string(name), value}, err
}

func (c pieceCodec) partFormats() string {
	var all []string
	for name := range sortedKeys(c) {
		all = append(all, name+" "+c[name].format)
	}
	return strings.Join(all, " and ")
}
