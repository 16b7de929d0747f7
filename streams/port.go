package streams

import (
	"slices"
	"time"

	"github.com/moldau/moldau/streams/internal/engine"
)

// rec is a record that passes between two operators.
type rec[K, V any] struct {
	key      K
	value    V
	time     int64
	nokey    bool
	null     bool // the value is null
	remove   bool // in a grouped table: the value leaves its group
	replaced *V   // in a grouped table: the value that leaves the group in the same update
}

// change is an update of one key in a table.
type change[V any] struct {
	old, new V
	had, has bool
}

// port is the output of an operator. Its types are known at compile time, so records are never
// boxed.
type port[K, V any] struct {
	n        *node
	children []func(*engine.Task) func(rec[K, V])
	peek     func(*engine.Message) (K, V) // for a source: decodes a record that is still queued
	// intercept may be set by an operator that needs the records of a source only as bytes. Its result reports
	// whether it has taken a record.
	intercept func(*engine.Task) func(*engine.Message) bool
}

// open instantiates the operators downstream of a port for a task. Repeated calls return the same
// function, because operators may have state.
func (p *port[K, V]) open(t *engine.Task) func(rec[K, V]) {
	if f, ok := t.Opened[p]; ok {
		return f.(func(rec[K, V]))
	}
	outs := make([]func(rec[K, V]), 0, len(p.children))
	for _, kid := range p.children {
		outs = append(outs, kid(t))
	}
	f := func(r rec[K, V]) {
		for _, out := range outs {
			out(r)
		}
	}
	if len(outs) == 1 {
		f = outs[0]
	}
	if p.n.watched {
		f = p.flight(t).watch(f)
	}
	t.Opened[p] = f
	return f
}

// then attaches an operator downstream of from. q is the output of the new operator.
func then[K, V, K2, V2 any](from *port[K, V], q *port[K2, V2], make func(t *engine.Task, out func(rec[K2, V2])) func(rec[K, V])) {
	at := q.n.String()
	from.children = append(from.children, func(t *engine.Task) func(rec[K, V]) {
		out := q.open(t)
		t.At = at
		f := make(t, out)
		return func(r rec[K, V]) {
			before := t.At
			t.At = at
			f(r)
			t.At = before
		}
	})
}

// Header is a record header.
type Header = engine.Header

// Record is a record with its metadata. Null reports that the value is null, and NoKey that the key
// is null. Value or Key is then the zero value.
//
// A function that receives a Record has its own copy of the headers. If it modifies them in place,
// only the operators downstream of it see the change.
type Record[K, V any] struct {
	Key         K
	Value       V
	Time        time.Time
	Headers     []Header
	NoKey, Null bool
	Topic       string
	Partition   int32
	Offset      int64
}

// public returns the record for a user function. The function may modify its copy of the headers.
func (r rec[K, V]) public(t *engine.Task) Record[K, V] {
	m := &t.Now
	return Record[K, V]{r.key, r.value, timeOf(r.time), engine.CloneHeaders(m.Headers), r.nokey, r.null, m.Topic, m.Partition, m.Offset}
}

// forward passes a record with other headers to out. Other branches keep the current headers. It
// copies the headers, because a user function may modify them later.
func forward[K, V any](t *engine.Task, out func(rec[K, V]), r rec[K, V], headers []Header) {
	current := t.Now.Headers
	t.Now.Headers = engine.CloneHeaders(headers)
	out(r)
	t.Now.Headers = current
}

func encode[T any](t *engine.Task, codec Codec[T], v T) []byte {
	b, err := codec.Encode(v)
	if err != nil {
		t.Fail("encode", err)
	}
	if b == nil {
		b = []byte{}
	}
	return b
}

// appender is an optional interface of the codecs of the SQL service, whose encoding cannot fail.
type appender[T any] interface {
	ImmutableCodec
	AppendEncoded(dst []byte, v T) []byte
}

// encodeBriefly is like encode, for a caller that copies the result before it calls anything else.
func encodeBriefly[T any](t *engine.Task, codec Codec[T], v T) []byte {
	a, ok := codec.(appender[T])
	if !ok {
		return encode(t, codec, v)
	}
	t.Scratch = a.AppendEncoded(slices.Grow(t.Scratch[:0], 1), v) // it must not be nil
	return t.Scratch
}

func decode[T any](t *engine.Task, codec Codec[T], b []byte) T {
	v, err := codec.Decode(b)
	if err != nil {
		t.Fail("decode", err)
	}
	return v
}
