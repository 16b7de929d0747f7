package peer

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"github.com/moldau/moldau/internal/testkit/ports"
)

// Root returns the repository's root directory.
func Root() (string, error) {
	out, err := exec.Command("go", "list", "-m", "-f", "{{.Dir}}", "github.com/moldau/moldau").Output()
	if err != nil {
		return "", fmt.Errorf("find the repository: %w", err)
	}
	return strings.TrimSpace(string(out)), nil
}

// BuildMoldau builds the binary as `make build` does and returns its path. If MOLDAU_BINARY is set,
// it returns that path instead.
func BuildMoldau(root string) (string, error) {
	if path := os.Getenv("MOLDAU_BINARY"); path != "" {
		return path, nil
	}
	return build(root, filepath.Join(root, "bin", "moldau-bench"))
}

// BuildRevision builds the binary of a git revision in the new directory dir, and returns its path.
// If revision is the absolute path of a binary, it returns that path instead.
func BuildRevision(root, revision, dir string) (string, error) {
	if filepath.IsAbs(revision) {
		return revision, nil
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return "", err
	}
	archive := filepath.Join(dir, "source.tar")
	for _, command := range [][]string{{"git", "-C", root, "archive", "-o", archive, revision}, {"tar", "-xf", archive, "-C", dir}} {
		if out, err := exec.Command(command[0], command[1:]...).CombinedOutput(); err != nil {
			return "", fmt.Errorf("check out %s: %w\n%s", revision, err, out)
		}
	}
	return build(dir, filepath.Join(dir, "moldau"))
}

// build builds the source tree at root into the file path, and returns path.
func build(root, path string) (string, error) {
	cmd := exec.Command("go", "build", "-trimpath", "-o", path, "./cmd/moldau")
	cmd.Dir = root
	cmd.Env = append(cmd.Environ(), "CGO_ENABLED=0")
	if out, err := cmd.CombinedOutput(); err != nil {
		return "", fmt.Errorf("build moldau: %w\n%s", err, out)
	}
	return path, nil
}

// Moldau starts a node on free ports. It passes flags to `moldau start`.
func Moldau(binary, data string, flags ...string) (*Server, error) {
	addrs, err := ports.Reserve(3)
	if err != nil {
		return nil, err
	}
	return Start(Spec{
		Name: "moldau", Addr: addrs[0], HTTP: addrs[2], Data: data,
		Command: append([]string{binary, "start", "--data", data,
			"--listen", addrs[0], "--controller-listen", addrs[1], "--http", addrs[2]}, flags...),
	})
}
