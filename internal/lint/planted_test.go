package lint_test

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/moldau/moldau/internal/lint"
)

// TestPlanted checks that each check reports exactly the marked lines of its files, with the
// expected text.
func TestPlanted(t *testing.T) {
	checks := map[string]func(*lint.Source) []lint.Finding{
		"imports": lint.Imports, "purity": lint.Purity, "directio": lint.DirectIO, "globals": lint.Globals,
		"syncs": lint.SyncComments, "locks": lint.Locks, "extensions": lint.Extensions,
		"leftout": func(s *lint.Source) []lint.Finding {
			return lint.LeftOut(s, map[string]bool{"leftout.(*log).tested Sync": true, "leftout.half ReplaceFile.Sync": true})
		},
	}
	files, err := filepath.Glob("testdata/planted/*.go")
	if err != nil {
		t.Fatal(err)
	}
	for _, file := range files {
		name := strings.TrimSuffix(filepath.Base(file), ".go")
		t.Run(name, func(t *testing.T) {
			check, _, _ := strings.Cut(name, "_")
			planted, err := load(t).Planted(file)
			if err != nil {
				t.Log(err) // a file with a forbidden import may not compile
			}
			mustFind(t, file, checks[check](planted))
		})
	}
	for check := range checks {
		if !slices.ContainsFunc(files, func(file string) bool { return strings.Contains(file, check) }) {
			t.Errorf("nothing is planted for %s", check)
		}
	}
}

// mustFind compares findings with the expectations in a file's comments.
func mustFind(t *testing.T, file string, findings []lint.Finding) {
	t.Helper()
	data, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	want := regexp.MustCompile(`want(?:-above)? "([^"]*)"`)
	lines := strings.Split(string(data)+"\n", "\n")
	for i, line := range lines[:len(lines)-1] {
		// A comment on the same line could satisfy the check under test.
		if strings.Contains(line, "want-above") {
			line = ""
		}
		if two := i + 2; two < len(lines) && strings.Contains(lines[two], "want-above") {
			line = lines[two]
		}
		var here []string
		for _, f := range findings {
			if f.Pos.Line == i+1 {
				here = append(here, f.Text)
			}
		}
		expected := want.FindAllStringSubmatch(line, -1)
		for _, e := range expected {
			if !slices.ContainsFunc(here, func(text string) bool { return strings.Contains(text, e[1]) }) {
				t.Errorf("%s:%d: found %q, want %q", file, i+1, here, e[1])
			}
		}
		if len(here) > len(expected) {
			t.Errorf("%s:%d: found %q, want %d of them", file, i+1, here, len(expected))
		}
	}
	if len(findings) == 0 {
		t.Errorf("%s: nothing found", file)
	}
}

// TestExcludedFiles checks that files for other platforms are checked too.
func TestExcludedFiles(t *testing.T) {
	dir := t.TempDir()
	for name, text := range map[string]string{
		"go.mod":       "module " + lint.ModulePath + "/broker/storage/batch\n\ngo 1.26\n",
		"here.go":      "package batch\n\nfunc now() int { return 0 }\n",
		"a_plan9.go":   "package batch\n\nimport \"time\"\n\nfunc now() int { return time.Now().Second() }\n",
		"tagged.go":    "//go:build never\n\npackage batch\n\nfunc wait() { go now() }\n",
		"generates.go": "//go:build ignore\n\npackage main\n\nfunc main() { go main() }\n",
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	t.Setenv("GOWORK", "off")
	s, err := lint.Load(dir)
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, f := range lint.Purity(s) {
		got = append(got, fmt.Sprintf("%s:%d", filepath.Base(f.Pos.Filename), f.Pos.Line))
	}
	if slices.Sort(got); !slices.Equal(got, []string{"a_plan9.go:5", "tagged.go:5"}) {
		t.Errorf("found %q", got)
	}
}

// TestOmittedSyncs checks that a sync counts as omitted only if its name is passed to
// vfstest.NewLeaveOut.
func TestOmittedSyncs(t *testing.T) {
	dir := t.TempDir()
	for name, text := range map[string]string{
		"a_test.go": `package a
var _ = []vfstest.Place{"a.listed Sync"}
var _ = vfstest.Place("a.converted SyncDir")
var _ = []string{"a.named Sync"}
func f() { vfstest.NewLeaveOut(nil, "", nil) }
func g() { for range count {} }`,
		"b_test.go": `package b
var _ = []vfstest.Place{"b.given to nobody Sync"}`,
		"c.go": `package c
var _ = vfstest.Place("c.no test Sync")
func f() { vfstest.NewLeaveOut(nil, "", nil) }`,
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	left, err := lint.PlacesLeftOut(dir)
	if err != nil {
		t.Fatal(err)
	}
	if got := slices.Sorted(maps.Keys(left)); !slices.Equal(got, []string{"a range count", "a.converted SyncDir", "a.listed Sync"}) {
		t.Errorf("left out are %q", got)
	}
}

func TestDocsFindsMissingComments(t *testing.T) {
	dir := t.TempDir()
	for name, text := range map[string]string{
		"none/a.go":          "package none\n",
		"short/a.go":         "// Package short is short.\npackage short\n",
		"elsewhere/a.go":     "// This is a package with words enough in it.\npackage elsewhere\n",
		"said/a.go":          "package said\n",
		"said/doc.go":        "// Package said is one that says what it is.\npackage said\n",
		"tests/a_test.go":    "// Package tests has nothing but tests of it.\npackage tests_test\n",
		"said/testdata/a.go": "package x\n",
		"command/main.go":    "// Command thing does this and that and more.\npackage main\n",
		"empty/readme.md":    "",
	} {
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	findings, err := lint.Docs(dir)
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, f := range findings {
		got = append(got, filepath.Base(f.Pos.Filename))
	}
	if want := []string{"elsewhere", "none", "short"}; fmt.Sprint(got) != fmt.Sprint(want) {
		t.Errorf("found %v, want %v", got, want)
	}
}

// TestModulesFindsThem checks that Modules returns some modules for the binary.
func TestModulesFindsThem(t *testing.T) {
	modules, err := lint.Modules(root, "./broker/storage/batch")
	if err != nil || !slices.Contains(modules, "github.com/klauspost/compress") {
		t.Errorf("broker/storage/batch is made of %v, %v", modules, err)
	}
}
