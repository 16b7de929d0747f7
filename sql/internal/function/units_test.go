package function

import (
	"strings"
	"testing"
)

func TestIsASCII(t *testing.T) {
	for size := range 20 {
		text := strings.Repeat("\x7f", size)
		if !isASCII(text) {
			t.Errorf("%q is not ASCII", text)
		}
		for at := range size {
			if isASCII(text[:at] + "\x80" + text[at+1:]) {
				t.Errorf("byte %d of %d is not tested", at, size)
			}
		}
	}
}
