// Package karapace runs Karapace and its integration tests from the source in KARAPACE_SOURCE, which
// `make karapace` downloads.
package karapace

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/peer"
	"github.com/moldau/moldau/tests/framework"
)

// Source is a temporary copy of Karapace's source, with fixtures that start Moldau instead of Karapace.
type Source struct {
	Dir    string
	python string
}

// Prepare copies the source and installs its dependencies. It skips the test if there is no source.
func Prepare(t *testing.T) *Source {
	t.Helper()
	original := os.Getenv("KARAPACE_SOURCE")
	if original == "" {
		peer.LeaveOut(t, "Karapace's tests", "`make karapace` runs them")
	}
	root, err := node.Root()
	if err != nil {
		t.Fatal(err)
	}
	testdata := filepath.Join(root, "tests", "framework", "karapace", "testdata")
	s := &Source{Dir: t.TempDir(), python: python(t, filepath.Join(testdata, "requirements.txt"))}
	for _, dir := range []string{"src", "tests"} {
		if err := os.CopyFS(filepath.Join(s.Dir, dir), os.DirFS(filepath.Join(original, dir))); err != nil {
			t.Fatal(err)
		}
	}
	s.Replace(t, "tests/conftest.py", filepath.Join(testdata, "conftest.py"))
	s.Replace(t, "tests/integration/conftest.py", os.DevNull)
	return s
}

// Replace overwrites a file of the source with another file, in which it replaces pairs of strings.
func (s *Source) Replace(t *testing.T, name, from string, pairs ...string) {
	t.Helper()
	text, err := os.ReadFile(from)
	if err == nil {
		err = os.WriteFile(filepath.Join(s.Dir, name), []byte(strings.NewReplacer(pairs...).Replace(string(text))), 0o644)
	}
	if err != nil {
		t.Fatal(err)
	}
}

// Command returns a Python command that can import Karapace.
func (s *Source) Command(args ...string) *exec.Cmd {
	cmd := exec.Command(s.python, args...)
	cmd.Dir = s.Dir
	cmd.Env = append(os.Environ(), "PYTHONPATH="+s.Dir+":"+filepath.Join(s.Dir, "src"))
	return cmd
}

// Test runs tests below tests/integration. Those in the file exclusions must fail. The variable ONLY is an
// expression for pytest's -k option.
func (s *Source) Test(t *testing.T, brokers, exclusions string, tests ...string) {
	t.Helper()
	exclusions, err := filepath.Abs(exclusions)
	if err != nil {
		t.Fatal(err)
	}
	only := os.Getenv("ONLY")
	cmd := s.Command("-m", "pytest", "-q", "-rfE", "--tb=short", "-o", "addopts=--import-mode=importlib", "-p", "no:cacheprovider", "--timeout=90", "-k", only)
	for _, name := range tests {
		cmd.Args = append(cmd.Args, "tests/integration/"+name)
	}
	cmd.Env = append(cmd.Env, "KAFKA="+brokers, "MOLDAU="+node.Binary(t), "EXCLUSIONS="+exclusions)
	out, err := cmd.CombinedOutput()
	t.Logf("%s", out)
	const noTests = 5
	if err != nil && (only == "" || cmd.ProcessState.ExitCode() != noTests) {
		t.Error(err)
	}
}

// python returns an interpreter with Karapace's dependencies.
func python(t *testing.T, requirements string) string {
	t.Helper()
	packages, err := os.ReadFile(requirements)
	if err != nil {
		t.Fatal(err)
	}
	return framework.Python(t, "karapace-python", strings.Fields(string(packages))...)
}
