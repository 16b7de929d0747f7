package plant

import (
	"go/format"
	"path/filepath"
	"strings"
	"testing"
)

const editSubject = `package p

type pair[T any] struct{ left, right T }

func (p *pair[T]) log() {
	// count(1)
	println("count(1)", p.left)
	println(
		p.right,
	)
	recount(1)
}

func count(n int) int {
	if n > 0 &&
		n < 9 {
		return count(1)
	}
	return n
}
`

func TestEditMatchesTokensOfOneDeclaration(t *testing.T) {
	dir := t.TempDir()
	writeFile(t, filepath.Join(dir, "p.go"), []byte(editSubject))
	for _, c := range []struct{ declaration, old, replacement, want, wantErr string }{
		{declaration: "count", old: "n > 0 && n < 9", replacement: "true", want: "if true {"},
		{declaration: "count", old: "0 &&", replacement: "0 -", want: "if n > 0-n < 9 {"},
		{declaration: "count", old: "return n\n", replacement: "return -n\n", want: "return -n\n}"},
		{declaration: "pair.log", old: "println(p.right)", replacement: "print()", want: "\tprint()\n\trecount(1)"},
		{declaration: "pair.log", old: "p.right,", replacement: "1, 2,", want: "1, 2)"},
		{declaration: "pair", old: "struct {", replacement: "struct {\nn int\n", want: "int\n\tleft, right T"},
		{old: "recou", replacement: "discou", want: "discount(1)"},
		{declaration: "pair.log", old: "count(1)", wantErr: "plant example: p.go: the old text occurs 0 times in pair.log, want 1:\ncount(1)"},
		{declaration: "count", old: "return", wantErr: "occurs 2 times in count"},
		{declaration: "count", old: "return count\n", wantErr: "occurs 0 times in count"},
		{declaration: "log", old: "p.left", wantErr: "the file does not declare log"},
		{declaration: "pair.log", old: `println("count`, wantErr: "does not consist of whole tokens"},
		{declaration: "pair.log", old: "// count(1)", wantErr: "has no tokens"},
		{old: "count(1)", wantErr: "occurs 4 times"},
	} {
		p := Plant{Name: "example", Edits: []Edit{{"p.go", c.declaration, c.old, c.replacement}}}
		files, err := p.Files(dir)
		if c.wantErr != "" {
			if err == nil || !strings.Contains(err.Error(), c.wantErr) {
				t.Errorf("%q: got error %v, want %q", c.old, err, c.wantErr)
			}
			continue
		}
		if err != nil {
			t.Errorf("%q: %v", c.old, err)
			continue
		}
		got, err := format.Source(files["p.go"])
		if err != nil || !strings.Contains(string(got), c.want) {
			t.Errorf("%q: the result does not contain %q (%v):\n%s", c.old, c.want, err, got)
		}
	}
}
