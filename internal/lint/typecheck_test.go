package lint_test

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/moldau/moldau/internal/lint"
)

// TestOtherBuilds type-checks the builds that the tests of this host do not compile.
func TestOtherBuilds(t *testing.T) {
	if testing.Short() {
		t.Skip("type-checks the whole repository: use make lint or make test-long")
	}
	// macOS on arm64 and wasip1 together select every file that Linux on amd64 omits.
	builds := map[string]lint.Build{
		"darwin":   {Dir: root, OS: "darwin", Arch: "arm64", Patterns: []string{"./cmd/moldau", "./sim/host"}},
		"wasip1":   {Dir: root, OS: "wasip1", Arch: "wasm", Tags: "moldau_sim,explore", Patterns: []string{"./broker/...", "./sim/guest"}},
		"operator": {Dir: filepath.Join(root, "deploy", "operator"), OS: "linux", Arch: "amd64", Patterns: []string{"./..."}},
	}
	for name, build := range builds {
		t.Run(name, func(t *testing.T) {
			problems, err := lint.TypeCheck(build)
			if err != nil {
				t.Fatal(err)
			}
			for _, problem := range problems {
				t.Error(problem)
			}
		})
	}
}

func TestTypeCheckFindsErrorsOfAnotherPlatform(t *testing.T) {
	build := lint.Build{Dir: ".", OS: "linux", Arch: "amd64", Patterns: []string{"./testdata/linuxonly"}}
	problems, err := lint.TypeCheck(build)
	if err != nil || len(problems) > 0 {
		t.Fatalf("on Linux: %v, %v", problems, err)
	}
	build.OS = "darwin"
	problems, err = lint.TypeCheck(build)
	if err != nil || len(problems) != 1 || !strings.Contains(problems[0].Error(), "undefined: syscall.Fdatasync") {
		t.Fatalf("on macOS: %v, %v", problems, err)
	}
}
