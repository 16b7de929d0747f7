package format

import (
	"bytes"
	"math"
	"math/rand/v2"
	"strconv"
	"testing"
	"unicode/utf8"
)

// TestPlainEnd puts each byte at each position of texts that end inside and between words.
func TestPlainEnd(t *testing.T) {
	for size := 1; size <= 17; size++ {
		for _, plain := range []byte(" !#[]\x7f") {
			for i := range size * 256 {
				at, c := i/256, byte(i)
				data := bytes.Repeat([]byte{plain}, size)
				data[at] = c
				for from := range size + 1 {
					want := size
					if from <= at && (c < ' ' || c >= utf8.RuneSelf || c == '"' || c == '\\') {
						want = at
					}
					got := plainEnd(data, from)
					if got != want {
						t.Fatalf("%q from %d: got %d, want %d", data, from, got, want)
					}
				}
			}
		}
	}
}

func TestAppendInteger(t *testing.T) {
	numbers := []int64{math.MinInt64, -1, math.MaxInt64}
	for i := range int64(1e4) { // each value of each half of eight digits
		numbers = append(numbers, i, i*1e4+i)
	}
	rng := rand.New(rand.NewPCG(1, 0))
	for digits := range 19 {
		power := int64(math.Pow10(digits))
		numbers = append(numbers, power-1, power, power+1, power+rng.Int64N(power))
	}
	for _, n := range numbers {
		got := appendInteger([]byte("x"), n)
		if string(got) != "x"+strconv.FormatInt(n, 10) {
			t.Fatalf("%d is written as %q", n, got)
		}
	}
}
