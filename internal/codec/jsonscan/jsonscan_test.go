package jsonscan

import (
	"bytes"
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
					got := PlainEnd(data, from)
					if got != want {
						t.Fatalf("%q from %d: got %d, want %d", data, from, got, want)
					}
				}
			}
		}
	}
}
