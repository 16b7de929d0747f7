package lint_test

import (
	"io/fs"
	"os"
	"os/exec"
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

// TestEveryTestRunsInContinuousIntegration checks that make test-long runs what make test omits.
func TestEveryTestRunsInContinuousIntegration(t *testing.T) {
	output := func(program string, args ...string) []string {
		cmd := exec.Command(program, args...)
		cmd.Dir = root
		out, err := cmd.Output()
		if err != nil {
			t.Fatalf("%v: %v", cmd.Args, err)
		}
		return strings.Fields(string(out))
	}
	short := output(".ci/select", "short")
	long := output(".ci/select", "long")
	shortened := output(".ci/select", "shortened")
	// The tools and the operator have their own steps, and the examples of mistakes fail on purpose.
	sources := []string{"*.go", ":!tools", ":!deploy/operator", ":!*/testdata/*", ":!sim/simtest/examples/mistakes_test.go"}
	for _, file := range output("git", append([]string{"grep", "-l", "^func Test", "--"}, sources...)...) {
		dir := "./" + path.Dir(file)
		if strings.HasSuffix(file, "_test.go") && !slices.Contains(short, dir) && !slices.Contains(long, dir) {
			t.Errorf("neither make test nor make test-long runs %s", file)
		}
	}
	for _, file := range output("git", append([]string{"grep", "-lF", "testing.Short" + "()", "--"}, sources...)...) {
		dir := "./" + path.Dir(file)
		switch {
		case !strings.HasSuffix(file, "_test.go"):
			t.Errorf("%s checks for -short, so make test-long cannot find the tests that it shortens: check in the tests", file)
		case !slices.Contains(long, dir) && !slices.Contains(shortened, dir):
			t.Errorf("make test shortens %s, but make test-long does not run it", file)
		}
	}
}

func TestMissingPeersHaveOneLineEach(t *testing.T) {
	cmd := exec.Command(".ci/missing-peers")
	cmd.Dir = root
	cmd.Stdin = strings.NewReader("kcat: not installed (TestC)\njava: too old (17) (TestB/x)\njava: too old (17) (TestA)\n")
	out, err := cmd.Output()
	want := "  java: too old (17) (TestA and 1 more)\n  kcat: not installed (TestC)\n"
	if err != nil || string(out) != want {
		t.Errorf("got %q, %v, want %q", out, err, want)
	}
}
