package auditlog

import (
	"errors"
	"io"
	"log/slog"
	"os"
	"strings"
	"testing"

	"github.com/moldau/moldau/audit"
)

// The rotated files form one chain for every kind of rotation, with or without a restart before the
// next line.
func TestAuditIsRotated(t *testing.T) {
	for what, rotate := range map[string]func(path, part string) error{
		"copied and emptied": func(path, part string) error {
			b, err := os.ReadFile(path)
			return errors.Join(err, os.WriteFile(part, b, 0o600), os.Truncate(path, 0))
		},
		"renamed": os.Rename,
		"renamed, with a new file": func(path, part string) error {
			return errors.Join(os.Rename(path, part), os.WriteFile(path, nil, 0o600))
		},
	} {
		for _, restart := range []bool{false, true} {
			l, path := openedAudit(t)
			write := func() {
				t.Helper()
				// The second call writes the lines that were waiting for a new file.
				if err := errors.Join(l.write([]audit.Entry{{Principal: "User:a", Count: 1}}), l.write(nil)); err != nil {
					t.Fatal(err)
				}
			}
			var text []byte
			for _, part := range []string{path + ".2", path + ".1", path} {
				write()
				write()
				if part != path {
					if err := rotate(path, part); err != nil {
						t.Fatal(err)
					}
				}
				b, err := os.ReadFile(part)
				if err != nil {
					t.Fatal(err)
				}
				if text = append(text, b...); !restart {
					continue
				}
				if err := l.file.Close(); err != nil {
					t.Fatal(err)
				}
				if l, err = openWriter(path, slog.New(slog.DiscardHandler)); err != nil {
					t.Fatal(err)
				}
				t.Cleanup(func() { _ = l.file.Close() })
			}
			if v, err := audit.Verify(strings.NewReader(string(text)), ""); err != nil || v.Lines != 6 {
				t.Errorf("%s, restart %t: %d lines of 6 verified, %v", what, restart, v.Lines, err)
			}
		}
	}
}

// The copy to a topic finishes the rotated files before it continues with the current file.
func TestAuditCopyOfRotated(t *testing.T) {
	l, path := openedAudit(t)
	var want []string // the lines of all files, in order
	for _, part := range []string{path + ".2", path + ".1", path} {
		for range 2 {
			if err := errors.Join(l.write([]audit.Entry{{Principal: "User:a", Count: 1}}), l.write(nil)); err != nil {
				t.Fatal(err)
			}
		}
		b, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		want = append(want, strings.SplitAfter(strings.TrimSuffix(string(b), "\n"), "\n")...)
		if part != path {
			if err := os.Rename(path, part); err != nil {
				t.Fatal(err)
			}
		}
	}
	last := audit.HashOf([]byte(want[0]))
	for _, rest := range []string{want[1], want[2] + want[3], want[4] + want[5]} {
		file, err := openAfter(path, last)
		if err != nil {
			t.Fatal(err)
		}
		got, err := io.ReadAll(file)
		renamed, rerr := isRenamed(file, path)
		if err := errors.Join(err, rerr, file.Close()); err != nil {
			t.Fatal(err)
		}
		if strings.TrimSpace(string(got)) != strings.TrimSpace(rest) || renamed == (rest == want[4]+want[5]) {
			t.Fatalf("behind %s come\n%s (renamed: %t), want\n%s", last, got, renamed, rest)
		}
		lines := strings.Split(strings.TrimSpace(string(got)), "\n")
		last = audit.HashOf([]byte(lines[len(lines)-1]))
	}
}
