package plant

import (
	"go/scanner"
	"go/token"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/moldau/moldau/sim/internal/tokenedit"
)

// splitLines breaks the line after each comma, operator and opening bracket, and adds comments.
func splitLines(source []byte) []byte {
	return reprint(source, func(kind, _ token.Token, text string) string {
		switch {
		case kind == token.SEMICOLON:
			return " // a, b;\n"
		case kind.Precedence() > 0, kind == token.COMMA, kind == token.ASSIGN, kind == token.DEFINE, kind == token.PERIOD,
			kind == token.LPAREN, kind == token.LBRACE:
			return text + " // return nil\n\t"
		}
		return text + " /* } */ "
	})
}

// joinLines puts a file on one line, and removes its comments and optional separators.
func joinLines(source []byte) []byte {
	return reprint(source, func(kind, next token.Token, text string) string {
		isSeparator := kind == token.SEMICOLON || kind == token.COMMA
		switch {
		case isSeparator && (next == token.RPAREN || next == token.RBRACE):
			return ""
		case kind == token.SEMICOLON:
			return ";"
		}
		return text + " "
	})
}

// reprint prints each token with format. The semicolons in the header of a statement are kept.
func reprint(source []byte, format func(kind, next token.Token, text string) string) []byte {
	var s scanner.Scanner
	s.Init(token.NewFileSet().AddFile("", -1, len(source)), source, nil, 0)
	var out strings.Builder
	_, kind, text := s.Scan()
	for kind != token.EOF {
		_, next, nextText := s.Scan()
		switch {
		case text == ";":
			out.WriteString(text)
		case text == "":
			out.WriteString(format(kind, next, kind.String()))
		default:
			out.WriteString(format(kind, next, text))
		}
		kind = next
		text = nextText
	}
	return []byte(out.String())
}

// rewrapped returns the root of a copy of the files that the plants edit, in another layout.
func rewrapped(t *testing.T, plants []Plant, rewrap func([]byte) []byte) string {
	dir := t.TempDir()
	done := map[string]bool{}
	for _, p := range plants {
		for _, e := range p.Edits {
			if done[e.File] {
				continue
			}
			done[e.File] = true
			source, err := os.ReadFile(filepath.Join(root, e.File))
			if err != nil {
				t.Fatal(err)
			}
			writeFile(t, filepath.Join(dir, e.File), rewrap(source))
		}
	}
	return dir
}

func writeFile(t *testing.T, name string, data []byte) {
	err := os.MkdirAll(filepath.Dir(name), 0o700)
	if err == nil {
		err = os.WriteFile(name, data, 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
}

func TestPlantsSurviveRewrapping(t *testing.T) {
	plants := slices.Concat(All(), Directed())
	want := map[string]map[string][]byte{}
	for _, p := range plants {
		files, err := p.Files(root)
		if err != nil {
			t.Fatal(err)
		}
		want[p.Name] = files
	}
	omitted := sync.OnceValue(func() map[string]error { return Combine(root).Omitted })
	for name, rewrap := range map[string]func([]byte) []byte{"split": splitLines, "joined": joinLines} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dir := rewrapped(t, plants, rewrap)
			for _, p := range plants {
				checkSameResult(t, &p, dir, want[p.Name])
			}
			for name, err := range Combine(dir).Omitted {
				if omitted()[name] == nil {
					t.Errorf("plant %s is no longer in the combined guest: %v", name, err)
				}
			}
		})
	}
}

func checkSameResult(t *testing.T, p *Plant, dir string, want map[string][]byte) {
	got, err := p.Files(dir)
	if err != nil {
		t.Error(err)
		return
	}
	for file := range want {
		if !tokenedit.Equal(string(got[file])+"\n", string(want[file])+"\n") {
			t.Errorf("plant %s has another result in the rewrapped %s", p.Name, file)
		}
	}
}
