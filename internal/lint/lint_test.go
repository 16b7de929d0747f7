package lint_test

import (
	"flag"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/moldau/moldau/internal/lint"
)

// rewrite makes TestModules write its golden files instead of comparing them.
var rewrite = flag.Bool("rewrite", false, "rewrite the golden files")

// root is the repository's root directory.
const root = "../.."

// source is the whole repository, loaded once for all tests.
var source = sync.OnceValues(func() (*lint.Source, error) {
	return lint.Load(modules()...)
})

// modules returns the directories of the workspace's modules.
func modules() []string {
	dirs := []string{root}
	for _, name := range []string{"tests", "bench"} {
		if _, err := os.Stat(filepath.Join(root, name, "go.mod")); err == nil {
			dirs = append(dirs, filepath.Join(root, name))
		}
	}
	return dirs
}

func load(t *testing.T) *lint.Source {
	t.Helper()
	if testing.Short() {
		t.Skip("type-checks the whole repository: use make lint or make test-long")
	}
	s, err := source()
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func report(t *testing.T, findings []lint.Finding) {
	t.Helper()
	top, err := filepath.Abs(root)
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range findings {
		if short, err := filepath.Rel(top, f.Pos.Filename); err == nil && filepath.IsAbs(f.Pos.Filename) {
			f.Pos.Filename = short
		}
		t.Error(f)
	}
}

// TestCompiles checks that all packages compile, because the other checks miss findings in a
// package that does not.
func TestCompiles(t *testing.T) {
	for _, pkg := range load(t).Packages {
		for _, err := range pkg.Errors {
			t.Errorf("%s: %v", pkg.Path, err)
		}
	}
}

func TestImports(t *testing.T)  { report(t, lint.Imports(load(t))) }
func TestPurity(t *testing.T)   { report(t, lint.Purity(load(t))) }
func TestDirectIO(t *testing.T) { report(t, lint.DirectIO(load(t))) }
func TestGlobals(t *testing.T)  { report(t, lint.Globals(load(t))) }
func TestLocks(t *testing.T)    { report(t, lint.Locks(load(t))) }

// TestExtensions checks that the table of protocol extensions has every tagged field.
func TestExtensions(t *testing.T) { report(t, lint.Extensions(load(t))) }

// TestSyncComments checks that each sync documents its guarantee.
func TestSyncComments(t *testing.T) { report(t, lint.SyncComments(load(t))) }

// TestLeftOut checks that each required sync has a test that fails without it.
func TestLeftOut(t *testing.T) {
	left, err := lint.PlacesLeftOut(filepath.Join(root, "broker"))
	if err != nil {
		t.Fatal(err)
	}
	report(t, lint.LeftOut(load(t), left))
}

func TestDocs(t *testing.T) {
	findings, err := lint.Docs(root)
	if err != nil {
		t.Error(err)
	}
	report(t, findings)
}

// TestNamedTestsExist checks that each test that the docs name, such as `logdir.TestRecovery`,
// exists.
func TestNamedTestsExist(t *testing.T) {
	there := map[string]bool{}
	function := regexp.MustCompile(`(?m)^func ((?:Test|Fuzz)\w+)\(`)
	err := filepath.WalkDir(root, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() || !strings.HasSuffix(path, "_test.go") {
			return err
		}
		text, err := os.ReadFile(path)
		for _, f := range function.FindAllSubmatch(text, -1) {
			there[filepath.Base(filepath.Dir(path))+"."+string(f[1])] = true
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	for path, text := range trackedText(t) {
		if filepath.Ext(path) != ".md" {
			continue
		}
		for _, name := range regexp.MustCompile(`\b[a-z]+\.(?:Test|Fuzz)\w+`).FindAllString(text, -1) {
			if !there[name] {
				t.Errorf("%s names %s, which does not exist", path, name)
			}
		}
	}
}

// TestModules compares the modules of the binary and of package broker with golden files, so that a
// new dependency is visible in review. docs/dependencies.md must list exactly these modules.
func TestModules(t *testing.T) {
	data, err := os.ReadFile(filepath.Join(root, "docs", "dependencies.md"))
	if err != nil {
		t.Fatal(err)
	}
	reasons, _, _ := strings.Cut(string(data), "## In tests")
	broker := expectModules(t, "broker.txt", root, "./broker")
	program := expectModules(t, "moldau.txt", root, "./cmd/moldau")
	used := append(broker, program...)
	for _, module := range used {
		if !strings.Contains(reasons, "| `"+module+"` |") {
			t.Errorf("docs/dependencies.md has no reason for %s", module)
		}
	}
	for _, row := range regexp.MustCompile("(?m)^\\| `([^`]+)` \\|").FindAllStringSubmatch(reasons, -1) {
		if !slices.Contains(used, row[1]) {
			t.Errorf("docs/dependencies.md has a reason for %s, which nothing uses", row[1])
		}
	}
}

// expectModules compares the modules of a package pattern with a golden file.
func expectModules(t *testing.T, golden, dir, pattern string) []string {
	t.Helper()
	modules, err := lint.Modules(dir, pattern)
	if err != nil {
		t.Fatal(err)
	}
	got, name := strings.Join(modules, "\n")+"\n", filepath.Join("testdata", "deps", golden)
	if *rewrite {
		if err := os.WriteFile(name, []byte(got), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	if got != string(want) {
		t.Errorf("%s depends on\n%sbut the golden file lists\n%sif the change is intended, run: go test ./internal/lint -run TestModules -rewrite", pattern, got, want)
	}
	return modules
}
