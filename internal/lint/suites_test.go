package lint_test

import (
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// TestHeavyTestsBelongToASuite checks that some `make test-AREA` target runs each heavy test.
func TestHeavyTestsBelongToASuite(t *testing.T) {
	tree := os.DirFS(root)
	suites, err := fs.ReadFile(tree, ".ci/suites")
	if err != nil {
		t.Fatal(err)
	}
	patterns := regexp.MustCompile(`\./\S+`).FindAllString(string(suites), -1)
	heavy := regexp.MustCompile(`\bpeer\.Heavy(Enabled)?\(|\bkafkajvm\.[A-Z]|\bframework\.StartKafka\b`)
	found := 0
	err = fs.WalkDir(tree, ".", func(name string, entry fs.DirEntry, err error) error {
		if err == nil && entry.IsDir() && slices.Contains([]string{".git", "bin", "out", "dist", "internal/testkit/peer"}, name) {
			return fs.SkipDir
		}
		if err != nil || !strings.HasSuffix(name, "_test.go") {
			return err
		}
		source, err := fs.ReadFile(tree, name)
		if err != nil || !heavy.Match(source) {
			return err
		}
		found++
		dir := "./" + path.Dir(name)
		if !slices.ContainsFunc(patterns, func(pattern string) bool {
			parent, recursive := strings.CutSuffix(pattern, "/...")
			return dir == parent || recursive && strings.HasPrefix(dir, parent+"/")
		}) {
			t.Errorf("%s has a heavy test, but no area in .ci/suites lists %s", name, dir)
		}
		return nil
	})
	if err != nil || found == 0 {
		t.Fatalf("found %d files with heavy tests: %v", found, err)
	}
}
