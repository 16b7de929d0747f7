package records

import (
	"encoding/binary"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

const (
	uuidBytes = "\x12\x3e\x45\x67\xe8\x9b\x12\xd3\xa4\x56\x42\x66\x14\x17\x40\x00"
	uuidText  = "123e4567-e89b-12d3-a456-426614174000"
)

func long(n int64) []byte { return binary.BigEndian.AppendUint64(nil, uint64(n)) }

func checkFilters(t *testing.T, r *Record, cases map[string]bool) {
	t.Helper()
	for text, want := range cases {
		f, err := ParseFilter(text, time.UTC)
		if err != nil {
			t.Errorf("%s: %v", text, err)
		} else if got := f(r); got != want {
			t.Errorf("%s: got %v", text, got)
		}
	}
}

func TestFilterRepeatedHeaders(t *testing.T) {
	r := &Record{Headers: []kgo.RecordHeader{{Key: "hop", Value: []byte("a")}, {Key: "hop", Value: []byte("b")}, {Key: "n", Value: []byte("1")}, {Key: "n", Value: long(9)}}}
	checkFilters(t, r, map[string]bool{
		`header.hop = a`: true, `header.hop = b`: true, `header.hop = c`: false, `header.hop = a and header.hop = b`: true,
		`header.hop != a`: false, `header.hop != b`: false, `header.hop != c`: true, `header.hop matches "^b"`: true,
		`header.hop contains b`: true, `header.hop startswith b`: true, `header.n > 5`: true, `header.n > 9`: false, `9`: true,
	})
}

func TestFilterEscapedText(t *testing.T) {
	r := &Record{
		Key:     []byte(`"Stra\u00dfe"`),
		Value:   []byte(`{"who":{"name":"M\u00fcller"},"url":"a\/b","face":"\ud83d\ude00","say":"x \"y\" \u003cz","inner":"{\"city\":\"K\\u00F6ln\"}","dir":"C:\\new","bad":"\ud83d \u12"}`),
		Headers: []kgo.RecordHeader{{Key: "by", Value: []byte(`["Dvo\u0159\u00e1k"]`)}},
	}
	checkFilters(t, r, map[string]bool{
		`Müller`: true, `MÜLLER`: true, `Möller`: false, `M\u00fcller`: true, `a/b`: true, `😀`: true, `'"y" <z'`: true, `köln`: true, `straße`: true, `Dvořák`: true, `C:\new`: true,
		`value contains Müller`: true, `value.who contains Müller`: true, `value matches "Mü+ller"`: true, `value.inner contains Köln`: true,
		`value.who.name = Müller`: true, `key contains Straße`: true, `header.by contains Dvořák`: true, `not value contains Müller`: false,
	})
}

func TestFilterBinary(t *testing.T) {
	checkFilters(t, &Record{Key: long(9007199254740993), Value: []byte(uuidBytes)}, map[string]bool{
		`9007199254740993`: true, `key = 9007199254740993`: true, `key = 9007199254740992`: false, `key != 9007199254740993`: false, `key > 5`: true, `key < 5`: false,
		uuidText: true, `123E4567-E89B`: true, `value = ` + uuidText: true, `value = 123E4567-E89B-12D3-A456-426614174000`: true, `value startswith 123e`: true, `value = 1`: false,
	})
	checkFilters(t, &Record{Key: []byte{0xff, 0xff, 0xff, 0xfe}, Value: []byte{0, 7}}, map[string]bool{`-2`: true, `key = -2`: true, `key < 0`: true, `value = 7`: true})
	// An integer can consist of printable bytes, but four letters are usually text.
	checkFilters(t, &Record{Key: []byte("ABCD")}, map[string]bool{`1094861636`: true, `key = 1094861636`: true, `key = ABCD`: true, `486`: false, `key > 5`: false})
	checkFilters(t, &Record{Key: []byte("ABCD"), Value: []byte{0x3f, 0xc0, 0, 0}, formats: Formats{Key: "int", Value: "float"}}, map[string]bool{`key > 5`: true, `value = 1.5`: true, `value > 2`: false})
	// The first bytes of an integer can look like a schema ID.
	failing := func(string, bool, []byte) *Decoded { return &Decoded{Error: "no such schema"} }
	checkFilters(t, &Record{Key: long(20_000_000), decoder: failing}, map[string]bool{`key = 20000000`: true, `key > 5`: true})
}

func TestDisplay(t *testing.T) {
	for _, c := range []struct {
		format Format
		data   string
		want   Display
	}{
		{"", string(long(-5)), Display{"int64", "-5"}}, {"", uuidBytes, Display{"uuid", uuidText}}, {"", "ABCD", Display{}}, {"", "\x00\x01\x02", Display{}},
		{"int", "ABCD", Display{"int32", "1094861636"}}, {"int", "abc", Display{}}, {"uint", "\xff\xff", Display{"uint16", "65535"}},
		{"float", "\x3d\xcc\xcc\xcd", Display{"float32", "0.1"}}, {"hex", "A\x00", Display{"hex", "4100"}}, {"base64", "\x00\x00\x00\x01", Display{"base64", "AAAAAQ=="}},
		{"text", "a\x01\xff", Display{"text", "a\x01\ufffd"}},
	} {
		r := &Record{Key: []byte(c.data), Headers: []kgo.RecordHeader{{Key: "h", Value: long(1)}}, formats: Formats{Key: c.format}}
		v := r.View(nil, false)
		if v.Key.Display != c.want || v.HeaderDisplays[0] != (Display{"int64", "1"}) {
			t.Errorf("%q as %q: got %+v and headers %+v, want %+v", c.data, c.format, v.Key.Display, v.HeaderDisplays, c.want)
		}
		if v := r.View(Masks{{"key", "x"}, {"header"}}, false); v.Key.Display != (Display{}) || v.HeaderDisplays != nil {
			t.Errorf("%q as %q: a mask does not hide %+v", c.data, c.format, v)
		}
	}
}
