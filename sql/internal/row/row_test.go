package row

import (
	"bytes"
	"cmp"
	"errors"
	"math"
	"math/big"
	"slices"
	"testing"
)

func huge(sign int64) Value { return Big(new(big.Int).Lsh(big.NewInt(sign), 70)) }

// ascending returns lists of values of one type, each in ascending order.
func ascending() [][]Value {
	return [][]Value{
		{Null, huge(-1), Int(math.MinInt64), Int(-1), Int(0), Int(239), Int(240), huge(1)},
		{Double(math.Inf(-1)), Double(math.Copysign(0, -1)), Double(0), Double(math.Inf(1)), Double(math.NaN())},
		{Null, String(""), String("a"), String("é"), String("😀"), String("\uffff")},
		{Bytes(nil), Bytes([]byte{0x80}), Bytes([]byte{1})},
		{List(nil), List([]Value{Null}), List([]Value{String("a"), Null})},
		{Map(nil), Map([]Value{Int(2), Null, Int(1), Null}), Map([]Value{Int(2), Null})},
	}
}

func TestOrderAndEncoding(t *testing.T) {
	for k, values := range ascending() {
		data := Append(nil, values)
		decoded, err := Decode(nil, data)
		if err != nil {
			t.Fatal(err)
		}
		decoded = decoded.Clone()
		clear(data)
		for i, a := range values {
			for j, b := range decoded {
				if Compare(a, b) != cmp.Compare(i, j) || Equal(a, b) != (i == j) {
					t.Errorf("list %d: values %d and %d compare as %d", k, i, j, Compare(a, b))
				}
			}
			encoded := AppendValue(nil, a)
			if _, _, err := DecodeValue(encoded[:len(encoded)-1]); err == nil {
				t.Errorf("list %d: the truncated value %d is accepted", k, i)
			}
		}
	}
}

func TestPositions(t *testing.T) {
	values := Row(slices.Concat(ascending()...))
	var positions []int
	var reversed Row
	for i, v := range slices.Backward(values) {
		positions = append(positions, i)
		reversed = append(reversed, v)
	}
	data := AppendAt(nil, values, positions)
	if !bytes.Equal(data, Append(nil, reversed)) {
		t.Errorf("the encoding is %x", data)
	}
	for size := range len(data) + 1 {
		want, wantErr := Decode(nil, data[:size])
		got := make(Row, len(values))
		err := DecodeAt(got, data[:size], positions)
		slices.Reverse(got)
		if !errors.Is(err, wantErr) || err == nil && !got.Equal(append(want, make(Row, len(got)-len(want))...)) {
			t.Errorf("%d bytes give other values, or the error %v instead of %v", size, err, wantErr)
		}
	}
	first := make(Row, 1)
	err := DecodeAt(first, data, []int{0})
	if err != nil || !Equal(first[0], reversed[0]) {
		t.Errorf("the values without a position are not ignored: %v", err)
	}
}

func TestEncodingIsStable(t *testing.T) {
	got := AppendKey(nil, List([]Value{Null, Int(-1), Double(2), Bytes(nil), Map([]Value{String("b"), Int(1), String("a"), Int(0)})}))
	if want := "\x07\x05\x00\x01\x01\x02\x40\x00\x00\x00\x00\x00\x00\x00\x06\x00\x08\x04\x05\x01a\x10\x05\x01b\x11"; string(got) != want {
		t.Errorf("got %q", got)
	}
}

func TestRescale(t *testing.T) {
	for text, want := range map[string][4]string{
		"-0.05":                     {"-0.1", "0.0", "-0.1", "0.0"},
		"1.24e0":                    {"1.2", "1.2", "1.2", "1.3"},
		"-100000000000000000000.25": {"-100000000000000000000.3", "-100000000000000000000.2", "-100000000000000000000.3", "-100000000000000000000.2"},
	} {
		v, scale, err := ParseDecimal(text)
		if _, exact := Rescale(v, scale, 1, Exact); err != nil || exact || !Equal(v, FromTwosComplement(AppendTwosComplement(nil, v))) {
			t.Errorf("%s: error %v, exact %v, or its two's complement differs", text, err, exact)
		}
		for i, mode := range []Rounding{HalfUp, Down, Floor, Ceiling} {
			rounded, _ := Rescale(v, scale, 1, mode)
			if got := string(AppendDecimal(nil, rounded, 1)); got != want[i] {
				t.Errorf("%s in mode %d = %s, want %s", text, mode, got, want[i])
			}
		}
	}
	for _, text := range []string{"", ".", "1e", ".-1", "1.2.3", "1e99999999", "NaN"} {
		if _, _, err := ParseDecimal(text); err == nil {
			t.Errorf("%q is accepted", text)
		}
	}
}
