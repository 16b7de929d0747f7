package avrobin

import (
	"errors"
	"slices"
	"testing"
)

// The integers, the string and the array are the examples in the Avro specification.
func TestRoundTrip(t *testing.T) {
	b := AppendBytes(AppendLong(AppendLong(nil, -64), 64), "foo")
	b = AppendItemsEnd(AppendLong(AppendLong(AppendItemsStart(b, 2), 3), 27))
	b = AppendItemsEnd(AppendItemsStart(b, 0))
	b = AppendDouble(AppendFloat(AppendBoolean(b, true), 1), -2)
	if want := "\x7f\x80\x01\x06foo\x04\x06\x36\x00\x00\x01\x00\x00\x80\x3f\x00\x00\x00\x00\x00\x00\x00\xc0"; string(b) != want {
		t.Fatalf("got %q, want %q", b, want)
	}
	decode := func(b []byte) ([]any, error) {
		r := NewReader(b)
		got := []any{r.Long(), r.Long(), string(r.Bytes())}
		for range 2 {
			r.Items(func() { got = append(got, r.Long()) })
		}
		got = append(got, r.Boolean(), r.Float(), r.Double())
		return got, r.End()
	}
	want := []any{int64(-64), int64(64), "foo", int64(3), int64(27), true, float32(1), float64(-2)}
	if got, err := decode(b); err != nil || !slices.Equal(got, want) {
		t.Errorf("got %v, %v; want %v", got, err, want)
	}
	for n := range b {
		if _, err := decode(b[:n]); !errors.Is(err, ErrShort) {
			t.Errorf("first %d bytes: got %v, want ErrShort", n, err)
		}
	}
	if _, err := decode(append(b, 0)); err == nil {
		t.Error("a trailing byte was accepted")
	}
}

func TestBlockWithSize(t *testing.T) {
	r := NewReader([]byte("\x01\x02\x06\x02\x08\x00"))
	var got []int64
	r.Items(func() { got = append(got, r.Long()) })
	if err := r.End(); err != nil || !slices.Equal(got, []int64{3, 4}) {
		t.Errorf("got %v, %v; want [3 4]", got, err)
	}
}

type testEnum struct{}

func (testEnum) FullName() string { return "E" }

func TestIndexOutOfRange(t *testing.T) {
	for _, n := range []int64{-1, 2} {
		enum, union := NewReader(AppendLong(nil, n)), NewReader(AppendLong(nil, n))
		enum.Symbol(testEnum{}, []string{"a", "b"})
		if _, ok := union.Branch(2); ok || union.Err() == nil || enum.Err() == nil {
			t.Errorf("index %d of 2 was accepted", n)
		}
	}
}

// The limit on empty items applies to the whole value, so many small blocks cannot bypass it.
func TestEmptyItemsLimit(t *testing.T) {
	var b []byte
	for range 4 {
		b = AppendLong(b, emptyItemsMax/2)
	}
	r, calls := NewReader(AppendItemsEnd(b)), 0
	r.Items(func() { calls++ })
	if r.Err() == nil || calls > emptyItemsMax+1 {
		t.Errorf("read %d empty items: %v", calls, r.Err())
	}
}
