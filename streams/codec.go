package streams

import (
	"encoding/binary"
	"encoding/json"
	"fmt"
	"math"
	"reflect"
	"time"
)

// Codec serializes and deserializes keys or values, like a Serde in Kafka Streams. A codec is never
// called for a null value. An error is attributed to the record, unless it is marked with Temporary
// or Fatal.
type Codec[T any] interface {
	Encode(T) ([]byte, error)
	Decode([]byte) (T, error)
}

// String, Bytes, Int64, Int32, Float64 and Bool are codecs that use the formats of Kafka's built-in
// serializers.
type (
	String  struct{}
	Bytes   struct{}
	Int64   struct{}
	Int32   struct{}
	Float64 struct{}
	Bool    struct{}
)

// Int is a codec for int that uses the format of Int64.
type Int struct{}

// JSON is a codec that encodes any Go type with encoding/json.
type JSON[T any] struct{}

// Encode implements Codec.
func (String) Encode(s string) ([]byte, error) { return []byte(s), nil }

// Decode implements Codec.
func (String) Decode(b []byte) (string, error) { return string(b), nil }

// Encode implements Codec.
func (Bytes) Encode(b []byte) ([]byte, error) { return b, nil }

// Decode implements Codec.
func (Bytes) Decode(b []byte) ([]byte, error) { return b, nil }

// Encode implements Codec.
func (Int64) Encode(n int64) ([]byte, error) {
	return binary.BigEndian.AppendUint64(nil, uint64(n)), nil
}

// Decode implements Codec.
func (Int64) Decode(b []byte) (int64, error) {
	if len(b) != 8 {
		return 0, sizeError("an int64", 8, b)
	}
	return int64(binary.BigEndian.Uint64(b)), nil
}

// Encode implements Codec.
func (Int) Encode(n int) ([]byte, error) { return Int64{}.Encode(int64(n)) }

// Decode implements Codec.
func (Int) Decode(b []byte) (int, error) {
	n, err := Int64{}.Decode(b)
	if int64(int(n)) != n {
		return 0, fmt.Errorf("%d overflows int on this platform: use int64", n)
	}
	return int(n), err
}

// Encode implements Codec.
func (Int32) Encode(n int32) ([]byte, error) {
	return binary.BigEndian.AppendUint32(nil, uint32(n)), nil
}

// Decode implements Codec.
func (Int32) Decode(b []byte) (int32, error) {
	if len(b) != 4 {
		return 0, sizeError("an int32", 4, b)
	}
	return int32(binary.BigEndian.Uint32(b)), nil
}

// Encode implements Codec.
func (Float64) Encode(f float64) ([]byte, error) {
	return binary.BigEndian.AppendUint64(nil, math.Float64bits(f)), nil
}

// Decode implements Codec.
func (Float64) Decode(b []byte) (float64, error) {
	if len(b) != 8 {
		return 0, sizeError("a float64", 8, b)
	}
	return math.Float64frombits(binary.BigEndian.Uint64(b)), nil
}

// Encode implements Codec.
func (Bool) Encode(v bool) ([]byte, error) {
	if v {
		return []byte{1}, nil
	}
	return []byte{0}, nil
}

// Decode implements Codec.
func (Bool) Decode(b []byte) (bool, error) {
	if len(b) != 1 {
		return false, sizeError("a bool", 1, b)
	}
	return b[0] != 0, nil
}

func sizeError(what string, want int, b []byte) error {
	return fmt.Errorf("%s must have %d bytes, got %d: was it written by another serializer, such as a string serializer?", what, want, len(b))
}

// Encode implements Codec.
func (JSON[T]) Encode(v T) ([]byte, error) { return json.Marshal(v) }

// Decode implements Codec.
func (JSON[T]) Decode(b []byte) (v T, err error) { return v, json.Unmarshal(b, &v) }

// Windowed is a key with its window. For a session, End is the timestamp of the last record. For
// other windows, End is exclusive.
type Windowed[K any] struct {
	Key        K
	Start, End time.Time
}

// windowedCodec uses the Kafka Streams format: the key followed by the window start. For sessions,
// the format is the key, the end and the start.
type windowedCodec[K any] struct {
	key     Codec[K]
	span    int64 // window size
	session bool
}

func (c windowedCodec[K]) Encode(w Windowed[K]) ([]byte, error) {
	b, err := c.key.Encode(w.Key)
	b = append(make([]byte, 0, len(b)+16), b...) // the key of a store continues with a sequence number
	if c.session {
		b = binary.BigEndian.AppendUint64(b, uint64(w.End.UnixMilli()))
	}
	return binary.BigEndian.AppendUint64(b, uint64(w.Start.UnixMilli())), err
}

func (c windowedCodec[K]) Decode(b []byte) (w Windowed[K], err error) {
	rest := len(b) - 8
	if c.session {
		rest -= 8
	}
	if rest < 0 {
		return w, fmt.Errorf("a windowed key must end with 8 or 16 bytes of timestamps, but it has only %d bytes", len(b))
	}
	start := int64(binary.BigEndian.Uint64(b[len(b)-8:]))
	end := start + c.span
	if c.session {
		end = int64(binary.BigEndian.Uint64(b[rest:]))
	}
	w.Start, w.End = timeOf(start), timeOf(end)
	w.Key, err = c.key.Decode(b[:rest])
	return w, err
}

func timeOf(ms int64) time.Time { return time.UnixMilli(ms).UTC() }

// SessionKeys returns a codec for the keys of session window results in topics.
func SessionKeys[K any](key Codec[K]) Codec[Windowed[K]] {
	return windowedCodec[K]{key: key, session: true}
}

// WindowKeys returns a codec for the keys of windowed results in topics. The encoded key holds only
// the window start, so the codec needs the window size.
func WindowKeys[K any](key Codec[K], size time.Duration) Codec[Windowed[K]] {
	return windowedCodec[K]{key: key, span: size.Milliseconds()}
}

// Use registers codec as the default for type T. The default applies wherever an operator changes
// the key or value type of a stream to T. The types string, int, int32, int64, float64, bool and
// []byte have built-in defaults.
func Use[T any](b *Builder, codec Codec[T]) { b.codecs[reflect.TypeFor[T]()] = codec }

// codecFor returns the default codec for T, or nil.
func codecFor[T any](b *Builder) Codec[T] {
	if c, ok := b.codecs[reflect.TypeFor[T]()].(Codec[T]); ok {
		return c
	}
	for _, c := range [...]any{String{}, Bytes{}, Int{}, Int64{}, Int32{}, Float64{}, Bool{}} {
		if c, ok := c.(Codec[T]); ok {
			return c
		}
	}
	return nil
}

// nullable returns a function that reports whether a value is a nil pointer, slice or map. Such a
// value is written as null.
func nullable[V any]() func(V) bool {
	if kind := reflect.TypeFor[V]().Kind(); kind != reflect.Interface && !canBeNull(kind) {
		return func(V) bool { return false }
	}
	return func(v V) bool { r := reflect.ValueOf(v); return !r.IsValid() || canBeNull(r.Kind()) && r.IsNil() }
}

func canBeNull(k reflect.Kind) bool {
	return k == reflect.Pointer || k == reflect.Slice || k == reflect.Map
}
