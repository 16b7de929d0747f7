package format

import (
	"strings"
	"testing"
)

// FuzzDelimited checks that a decoded row is unchanged after it is written and read again.
func FuzzDelimited(f *testing.F) {
	f.Add(`"a,""b""",-1,1.5e3,12.30,AP8=, x`)
	f.Add(",,,,,\r\n")
	g := target(Delimited, "S STRING, I INT, D DOUBLE, N DECIMAL(6, 2), Y BYTES, T STRING")
	f.Fuzz(func(t *testing.T, data string) {
		if want := read(g, data); strings.HasPrefix(want, "{") {
			expect(t, read(g, convert(g, g, data)), want)
		}
	})
}
