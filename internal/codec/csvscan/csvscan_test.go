package csvscan

import (
	"errors"
	"slices"
	"testing"
)

func TestRow(t *testing.T) {
	strict := Dialect{Separator: ","}
	lazy := Dialect{Separator: "§", Newline: '\n', LazyQuotes: true}
	spaced := Dialect{Separator: ",", SkipSpaces: true}
	for _, c := range []struct {
		dialect Dialect
		text    string
		row     []string
		rest    string
		end     int
		err     error
	}{
		{strict, "", []string{""}, "", -1, nil},
		{strict, "a,", []string{"a", ""}, "", -1, nil},
		{strict, "a\rb", []string{"a"}, "b", 2, nil},
		{strict, "5\",\"a\r\n\"\"b,\" \r\nc", []string{`5"`, "a\r\n\"b,"}, "c", 15, nil},
		{strict, "a,\"b\nc", []string{"a"}, "\"b\nc", -1, ErrUnclosedQuote},
		{strict, "a,\"b\"c\n", []string{"a"}, "c\n", -1, ErrTextAfterQuote},
		{strict, "a, \"b\"\n", []string{"a", ` "b"`}, "", 7, nil},
		{spaced, "a, \"b\"\n", []string{"a", "b"}, "", 7, nil},
		{lazy, "a\r§\"b\" c\"\r\nd", []string{"a\r", `b" c`}, "d", 12, nil},
		{lazy, "\"b\"c\n", nil, "\"b\"c\n", -1, ErrUnclosedQuote},
	} {
		row, rest, err := c.dialect.Row(nil, c.text)
		if !slices.Equal(row, c.row) || rest != c.rest || !errors.Is(err, c.err) {
			t.Errorf("%q: got %q, %q, %v, want %q, %q, %v", c.text, row, rest, err, c.row, c.rest, c.err)
		}
		if got := c.dialect.RowEnd(c.text); got != c.end {
			t.Errorf("%q ends at %d, want %d", c.text, got, c.end)
		}
	}
}
