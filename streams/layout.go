package streams

import (
	"fmt"
	"reflect"
	"time"

	"github.com/moldau/moldau/streams/internal/engine"
	"github.com/moldau/moldau/streams/internal/fields"
)

// A layout describes the meaning of the bytes in a store or a repartition topic. Instances compare
// their layouts when they join the group. A layout omits everything that may change in a rolling
// restart: source locations, functions, stateless operators, grace periods, and the names and
// fields of the user's types.
//
// NB: instances of different releases compare these strings, so their wording must not change.

// layouts returns the layouts of a topology, by the name of the topic that holds the bytes.
func layouts(plan *engine.Plan) map[string]string {
	all := map[string]string{}
	for _, sub := range plan.Subs {
		for _, s := range sub.Stores {
			all[s.Topic] = s.Layout
		}
		for _, s := range sub.Sources {
			if s.Layout != "" {
				all[s.Topic] = s.Layout
			}
		}
	}
	return all
}

// layoutDifference describes the first topic for which a new instance has a different layout. It
// returns "" if there is no such topic, or if the new instance is from a release that sends no
// layouts.
func layoutDifference(ours, theirs map[string]string) string {
	for topic := range sortedKeys(ours) {
		if other, ok := theirs[topic]; ok && other != ours[topic] {
			return fmt.Sprintf("they use the topic %s for %q, this one for %q", topic, ours[topic], other)
		}
	}
	return ""
}

// opLayout returns the name of an operator in layouts, which stays the same when the operator is renamed.
func opLayout(op string) string {
	if op == "VersionedTableFrom" {
		return "HistoryFrom"
	}
	return op
}

// addLayout appends to the layout of a store.
func (b *Builder) addLayout(store, what string) {
	if spec := b.stores[store]; spec != nil {
		spec.Layout += ", " + what
	}
}

// addFormats records the codecs of a store.
func addFormats[K, V any](b *Builder, store string, key Codec[K], value Codec[V]) {
	b.addLayout(store, formats(key, value))
	if spec := b.stores[store]; spec != nil {
		spec.Members = func() fields.Members { return membersOf(value) }
	}
}

// layout describes the window parameters that the store keys depend on.
func (w Windows) layout() string {
	span := time.Duration(w.span) * time.Millisecond
	switch w.kind {
	case kindSliding:
		return fmt.Sprint("sliding windows of ", span)
	case kindSession:
		return fmt.Sprint("sessions with a gap of ", span)
	}
	if w.sliced {
		return fmt.Sprint("slices of windows of ", span, " every ", time.Duration(w.advance)*time.Millisecond)
	}
	return fmt.Sprint("windows of ", span, " every ", time.Duration(w.advance)*time.Millisecond)
}

// formats returns the layout of the keys and values.
func formats[K, V any](key Codec[K], value Codec[V]) string {
	return fmt.Sprintf("keys %s, values %s", format(key), format(value))
}

// format names a codec of this package. For any other codec, it names only the kind of the type.
func format[T any](codec Codec[T]) string {
	switch c := any(codec).(type) {
	case String, Bytes, Int64, Int32, Float64, Bool:
		return reflect.TypeOf(c).Name()
	case JSON[T]:
		return "JSON " + kindOf(reflect.TypeFor[T]())
	case interface{ keyFormat() string }:
		return "windowed " + c.keyFormat()
	case pieceCodec:
		return "of the parts " + c.partFormats()
	}
	return "custom " + kindOf(reflect.TypeFor[T]())
}

func (c windowedCodec[K]) keyFormat() string { return format(c.key) }

func kindOf(t reflect.Type) string {
	if t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	switch kind := t.Kind(); {
	case kind == reflect.String:
		return "string"
	case kind == reflect.Bool:
		return "bool"
	case reflect.Int <= kind && kind <= reflect.Complex128:
		return "number"
	case kind == reflect.Slice || kind == reflect.Array:
		return "list"
	}
	return "object"
}
