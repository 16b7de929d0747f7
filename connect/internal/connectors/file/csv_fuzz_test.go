package file

import (
	"encoding/csv"
	"slices"
	"strings"
	"testing"
)

// FuzzCSV checks that the parser consumes any text, and that it reads what encoding/csv writes.
func FuzzCSV(f *testing.F) {
	f.Add("a;\"b\"\"\n\";c\r\n1;2;3\n", " x,y")
	f.Fuzz(func(t *testing.T, a, b string) {
		rows, _, _ := bestFit(separators, a, '\n', true)
		for text := a; text != ""; {
			_, text = rows.nextRow(text, true)
		}
		want := []string{"first", a, b, "last"}
		var text strings.Builder
		if err := csv.NewWriter(&text).WriteAll([][]string{want}); err != nil {
			t.Fatal(err)
		}
		for i := range want {
			want[i] = strings.ReplaceAll(want[i], "\r\n", "\n") // encoding/csv reads it that way too
		}
		rows = &csvRows{separator: ",", newline: '\n'}
		if got, rest := rows.nextRow(text.String(), false); rest != "" || !slices.Equal(got, want) {
			t.Errorf("got %q and the rest %q, want %q", got, rest, want)
		}
	})
}
