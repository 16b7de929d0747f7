package codec

import (
	"encoding/hex"
	"errors"
	"reflect"
	"strings"
	"testing"
)

// TestFields checks each field type against Kafka's flexible encoding (KIP-482). No prefix of a field is
// a valid field.
func TestFields(t *testing.T) {
	for _, c := range []struct {
		value any
		write func(*Writer)
		read  func(*Reader) any
		want  string
	}{
		{"ab", func(w *Writer) { w.String("ab") }, func(r *Reader) any { return r.Text() }, "03 6162"},
		{new(""), func(w *Writer) { w.NullableString(new("")) }, func(r *Reader) any { return r.NullableString() }, "01"},
		{(*string)(nil), func(w *Writer) { w.NullableString(nil) }, func(r *Reader) any { return r.NullableString() }, "00"},
		{make([]byte, 127), func(w *Writer) { w.Bytes(make([]byte, 127)) }, func(r *Reader) any { return r.Bytes() }, "8001" + strings.Repeat("00", 127)},
		{[]string{"a", ""}, func(w *Writer) { w.Strings([]string{"a", ""}) }, func(r *Reader) any { return r.Strings() }, "03 0261 01"},
		{[]int32{1, -2}, func(w *Writer) { w.Int32s([]int32{1, -2}) }, func(r *Reader) any { return r.Int32s() }, "03 00000001 fffffffe"},
		{int64(0), func(w *Writer) { w.End(Int64Tag(1, 0)) }, func(r *Reader) any { return r.EndInt64(1) }, "00"},
		{int64(7), func(w *Writer) { w.End(Tag{0, []byte{9}}, Int64Tag(1, 7), Tag{2, []byte{}}) }, func(r *Reader) any { return r.EndInt64(1) },
			"03 000109 01080000000000000007 0200"},
	} {
		w := NewWriter(1)
		c.write(w)
		if got := hex.EncodeToString(w.B); got != "0001"+strings.ReplaceAll(c.want, " ", "") {
			t.Errorf("%#v is encoded as %s, want %s after the version", c.value, got, c.want)
		}
		for n := range w.B {
			r := NewReader(w.B[:n], 1)
			if c.read(r); !r.Bad() {
				t.Errorf("%s: the first %d bytes were accepted", c.want, n)
			}
		}
		r := NewReader(w.B, 1)
		if got := c.read(r); r.Bad() || r.Len() != 0 || !reflect.DeepEqual(got, c.value) {
			t.Errorf("%s is decoded as %#v with %d bytes left, error %v", c.want, got, r.Len(), r.Err())
		}
	}
}

func TestUnsupportedVersions(t *testing.T) {
	for _, version := range []int16{-1, 2} {
		if err := NewReader(NewWriter(version).B, 1).Err(); !errors.Is(err, ErrVersion) {
			t.Errorf("version %d: %v", version, err)
		}
	}
}

func TestShortTaggedField(t *testing.T) {
	w := NewWriter(0)
	w.End(Tag{0, make([]byte, 7)})
	if r := NewReader(w.B, 0); r.EndInt64(0) != 0 || !r.Bad() {
		t.Error("an integer of seven bytes was accepted")
	}
}

func TestKey(t *testing.T) {
	key := Key(5, "g", "ab")
	var group, member string
	if err := ParseKey(key[2:], &group, &member); hex.EncodeToString(key) != "000500016700026162" || err != nil || group != "g" || member != "ab" {
		t.Errorf("the key %x is parsed as %q and %q, error %v", key, group, member, err)
	}
	if ParseKey(key[2:len(key)-1], &group, &member) == nil {
		t.Error("a truncated key was accepted")
	}
}
