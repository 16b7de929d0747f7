package streams

import (
	"bytes"
	"fmt"
	"reflect"

	"github.com/moldau/moldau/streams/internal/fields"
)

// PartialCodec is an optional interface of a Codec whose format may lack fields of T, such as an Avro schema. Stores
// and repartition topics use such a codec only for the keys and values that it holds completely. For others, they use
// the codec of Use, or else JSON. No encoding of a PartialCodec may start with the byte 0xff.
type PartialCodec[T any] interface {
	Codec[T]
	// Holds reports whether Encode writes every exported field of v.
	Holds(v T) (bool, error)
}

// fallbackMark precedes the values that a PartialCodec does not hold.
const fallbackMark = 0xff

// wholeCodec is the internal form of a PartialCodec.
type wholeCodec[T any] struct {
	partial  PartialCodec[T]
	fallback func() (Codec[T], error)
	isKey    bool
}

// internalCodec returns the codec that keeps every field of the values in a store or a repartition topic.
func internalCodec[T any](b *Builder, codec Codec[T]) Codec[T] {
	partial, ok := codec.(PartialCodec[T])
	if !ok {
		return codec
	}
	t := reflect.TypeFor[T]()
	omitted := fields.Omitted(t, "json")
	return wholeCodec[T]{partial: partial, fallback: func() (Codec[T], error) { // Use may be called later
		used := codecFor[T](b)
		if _, partial := used.(PartialCodec[T]); used != nil && !partial {
			return used, nil
		}
		if omitted != "" {
			return nil, Fatal(fmt.Errorf("neither its schema nor JSON holds every field of %s, such as %s: "+
				"pass a codec that does to streams.Use", t, omitted))
		}
		return JSON[T]{}, nil
	}}
}

// internalKeyCodec is internalCodec for keys. The bytes of a key determine its partition and find its state, so a key
// keeps the partial format unless that would change this particular key.
func internalKeyCodec[T any](b *Builder, codec Codec[T]) Codec[T] {
	whole, ok := internalCodec(b, codec).(wholeCodec[T])
	if !ok {
		return codec
	}
	whole.isKey = true
	return whole
}

// externalCodec is the inverse of internalCodec.
func externalCodec[T any](codec Codec[T]) Codec[T] {
	if internal, ok := codec.(interface{ external() any }); ok {
		return internal.external().(Codec[T])
	}
	return codec
}

func (c wholeCodec[T]) external() any { return c.partial }

func (c windowedCodec[K]) external() any {
	c.key = externalCodec(c.key)
	return c
}

func (c wholeCodec[T]) Encode(v T) ([]byte, error) {
	holds, err := c.partial.Holds(v)
	if err != nil {
		return nil, err
	}
	if holds {
		return c.partial.Encode(v)
	}
	fallback, err := c.fallback()
	if err != nil {
		return nil, err
	}
	b, err := fallback.Encode(v)
	if c.isKey && err == nil {
		partial, err := c.unchanged(v, fallback, b)
		if partial != nil || err != nil {
			return partial, err
		}
	}
	return append([]byte{fallbackMark}, b...), err
}

// unchanged returns the partial encoding of v if it loses nothing, or else nil. whole is the encoding by fallback.
func (c wholeCodec[T]) unchanged(v T, fallback Codec[T], whole []byte) ([]byte, error) {
	partial, err := c.partial.Encode(v)
	if err != nil {
		return nil, err
	}
	decoded, err := c.partial.Decode(partial)
	if err != nil {
		return nil, err
	}
	rest, err := fallback.Encode(decoded)
	if err != nil || !bytes.Equal(rest, whole) {
		return nil, err
	}
	return partial, nil
}

func (c wholeCodec[T]) Decode(b []byte) (v T, err error) {
	if len(b) == 0 || b[0] != fallbackMark {
		return c.partial.Decode(b)
	}
	fallback, err := c.fallback()
	if err != nil {
		return v, err
	}
	return fallback.Decode(b[1:])
}
