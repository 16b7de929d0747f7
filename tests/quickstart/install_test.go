package quickstart

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/moldau/moldau/internal/testkit/node"
)

// TestGoInstall checks that `go install MODULE/cmd/moldau@VERSION` works, using a proxy that serves
// the repository as a module. Go rejects a module with a replace directive and omits directories
// that have their own go.mod. By default, the test compiles nothing that other tests have not
// compiled.
func TestGoInstall(t *testing.T) {
	root, err := node.Root()
	if err != nil {
		t.Fatal(err)
	}
	const module, version = "github.com/moldau/moldau", "v0.0.1"
	run := func(env []string, program string, args ...string) string {
		t.Helper()
		c := exec.Command(program, args...)
		c.Dir, c.Env = root, append(os.Environ(), env...)
		out, err := c.CombinedOutput()
		if err != nil {
			t.Fatalf("%s %s: %v\n%s", program, strings.Join(args, " "), err, out)
		}
		return strings.TrimSpace(string(out))
	}
	served := filepath.Join(t.TempDir(), "proxy")
	dir := filepath.Join(served, module, "@v")
	if err := os.MkdirAll(dir, 0o755); err != nil {
		t.Fatal(err)
	}
	goMod, err := os.ReadFile(filepath.Join(root, "go.mod"))
	if err != nil {
		t.Fatal(err)
	}
	for name, text := range map[string]string{
		"list": version + "\n", version + ".info": fmt.Sprintf(`{"Version": %q}`, version), version + ".mod": string(goMod),
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	archive := []string{"archive", "--format=zip", "--prefix=" + module + "@" + version + "/", "-o", filepath.Join(dir, version+".zip"), "HEAD", "."}
	for _, other := range strings.Fields(run(nil, "git", "ls-files", "*/go.mod")) {
		archive = append(archive, ":!"+filepath.Dir(other))
	}
	run(nil, "git", archive...)

	cache := run(nil, "go", "env", "GOMODCACHE")
	env := []string{
		"GOPROXY=file://" + served + ",file://" + cache + "/cache/download," + run(nil, "go", "env", "GOPROXY"),
		"GOMODCACHE=" + filepath.Join(t.TempDir(), "modules"), "GOFLAGS=-modcacherw", "GOSUMDB=off", "GOWORK=off", "GOBIN=" + t.TempDir(),
	}
	args := []string{"install", "-trimpath", "-n", module + "/cmd/moldau@" + version}
	if os.Getenv("MOLDAU_INSTALL") != "" { // a full build takes minutes
		args = append(args[:2], args[3:]...)
	}
	run(env, "go", args...)
}
