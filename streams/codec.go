package streams

import (
	"encoding/binary"
	"encoding/json"
	"fmt"
	"math"
	"reflect"
	"time"
)

// Codec turns keys or values into bytes and back. A record without a value never
// reaches one. An error counts as the record's fault, unless Temporary or Fatal marks it.
type Codec[T any] interface {
	Encode(T) ([]byte, error)
	Decode([]byte) (T, error)
}

// String, Bytes, Int64, Int32, Float64 and Bool are in the format of Kafka's own
// serializers.
type (
	String  struct{}
	Bytes   struct{}
	Int64   struct{}
	Int32   struct{}
	Float64 struct{}
	Bool    struct{}
)

// Int writes an int as Int64 does.
type Int struct{}

// JSON is any Go type as JSON.
type JSON[T any] struct{}

// Encode is Codec's.
func (String) Encode(s string) ([]byte, error) { return []byte(s), nil }

// Decode is Codec's.
func (String) Decode(b []byte) (string, error) { return string(b), nil }

// Encode is Codec's.
func (Bytes) Encode(b []byte) ([]byte, error) { return b, nil }

// Decode is Codec's.
func (Bytes) Decode(b []byte) ([]byte, error) { return b, nil }

// Encode is Codec's.
func (Int64) Encode(n int64) ([]byte, error) {
	return binary.BigEndian.AppendUint64(nil, uint64(n)), nil
}

// Decode is Codec's.
func (Int64) Decode(b []byte) (int64, error) {
	if len(b) != 8 {
		return 0, sizeError("an int64", 8, b)
	}
	return int64(binary.BigEndian.Uint64(b)), nil
}

// Encode is Codec's.
func (Int) Encode(n int) ([]byte, error) { return Int64{}.Encode(int64(n)) }

// Decode is Codec's.
func (Int) Decode(b []byte) (int, error) {
	n, err := Int64{}.Decode(b)
	if int64(int(n)) != n {
		return 0, fmt.Errorf("%d is too large for an int on this machine: use int64", n)
	}
	return int(n), err
}

// Encode is Codec's.
func (Int32) Encode(n int32) ([]byte, error) {
	return binary.BigEndian.AppendUint32(nil, uint32(n)), nil
}

// Decode is Codec's.
func (Int32) Decode(b []byte) (int32, error) {
	if len(b) != 4 {
		return 0, sizeError("an int32", 4, b)
	}
	return int32(binary.BigEndian.Uint32(b)), nil
}

// Encode is Codec's.
func (Float64) Encode(f float64) ([]byte, error) {
	return binary.BigEndian.AppendUint64(nil, math.Float64bits(f)), nil
}

// Decode is Codec's.
func (Float64) Decode(b []byte) (float64, error) {
	if len(b) != 8 {
		return 0, sizeError("a float64", 8, b)
	}
	return math.Float64frombits(binary.BigEndian.Uint64(b)), nil
}

// Encode is Codec's.
func (Bool) Encode(v bool) ([]byte, error) {
	if v {
		return []byte{1}, nil
	}
	return []byte{0}, nil
}

// Decode is Codec's.
func (Bool) Decode(b []byte) (bool, error) {
	if len(b) != 1 {
		return false, sizeError("a bool", 1, b)
	}
	return b[0] != 0, nil
}

func sizeError(what string, want int, b []byte) error {
	return fmt.Errorf("%s has %d bytes, here are %d: was it written by another serializer, such as text?", what, want, len(b))
}

// Encode is Codec's.
func (JSON[T]) Encode(v T) ([]byte, error) { return json.Marshal(v) }

// Decode is Codec's.
func (JSON[T]) Decode(b []byte) (v T, err error) { return v, json.Unmarshal(b, &v) }

// Windowed is a key within a window. A session's End is the time of its last
// record; other windows end before End.
type Windowed[K any] struct {
	Key        K
	Start, End time.Time
}

// windowedCodec is Kafka Streams': the key, then the start; of sessions the key,
// the end and the start.
type windowedCodec[K any] struct {
	key     Codec[K]
	span    int64 // from start to end
	session bool
}

func (c windowedCodec[K]) Encode(w Windowed[K]) ([]byte, error) {
	b, err := c.key.Encode(w.Key)
	b = append([]byte(nil), b...)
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
		return w, fmt.Errorf("a key of a window ends with its time, 8 or 16 bytes, here are %d in all", len(b))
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

// SessionKeys and WindowKeys read and write the keys of windowed results in
// topics.
func SessionKeys[K any](key Codec[K]) Codec[Windowed[K]] {
	return windowedCodec[K]{key: key, session: true}
}

// WindowKeys is for windows of that size; only their start is in the key.
func WindowKeys[K any](key Codec[K], size time.Duration) Codec[Windowed[K]] {
	return windowedCodec[K]{key: key, span: size.Milliseconds()}
}

// Use makes a codec the one for its type wherever an operator gives a stream a new
// type. string, int, int32, int64, float64, bool and []byte need none.
func Use[T any](b *Builder, codec Codec[T]) { b.codecs[reflect.TypeFor[T]()] = codec }

// codecFor returns a codec for T, or nil.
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

// nullable returns a function that recognizes a nil pointer, slice or map, which is written as a
// record without a value.
func nullable[V any]() func(V) bool {
	switch reflect.TypeFor[V]().Kind() {
	case reflect.Pointer, reflect.Slice, reflect.Map, reflect.Interface:
		return func(v V) bool { r := reflect.ValueOf(v); return !r.IsValid() || r.IsNil() }
	}
	return func(V) bool { return false }
}
