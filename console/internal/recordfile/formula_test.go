package recordfile

import (
	"strings"
	"testing"

	"github.com/moldau/moldau/console/records"
)

// If its list separator is a semicolon, Excel splits a comma-separated file at each semicolon and
// line break.
func TestNoFormulaRunsWhereSemicolonsSeparate(t *testing.T) {
	for _, value := range []string{"a;=1+1;b", "a\n@SUM(A1)", "a\r\n-1+cmd", `a;"=1+1`, "a; =1", "a;'=1", "=1;=2", "a;-5;'b"} {
		_, table := written(t, []*records.Record{{Value: []byte(value)}}, nil)
		for _, cell := range strings.FieldsFunc(table, func(c rune) bool { return strings.ContainsRune(";\r\n", c) }) {
			if cell = strings.TrimLeft(cell, `" `); strings.IndexAny(cell, "=+-@") == 0 && cell != "-5" {
				t.Errorf("%q: a spreadsheet runs %q", value, cell)
			}
		}
		if got, want := read(table, false), shown(nil, []byte(value), nil); got != want {
			t.Errorf("%q is imported as %q", want, got)
		}
	}
}
