package node

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/moldau/moldau/internal/testkit/install"
	"github.com/moldau/moldau/internal/testkit/peer"
)

// LatestRelease is the commit of version 0.5.0.
const LatestRelease = "ff7044bad"

// Released returns the path of a commit's binary, bin/releases/COMMIT/moldau. It builds that file
// if it is missing, which takes minutes. It skips the test if the repository's history does not
// contain the commit.
func Released(t testing.TB, commit string) string {
	t.Helper()
	root, err := Root()
	if err != nil {
		t.Fatal(err)
	}
	path := filepath.Join(root, "bin", "releases", commit, "moldau")
	err = install.Locked(path, func() error {
		_, err := os.Stat(path)
		if !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		// An interrupted build must not leave a partial binary under the final name.
		compile(t, ReleasedSource(t, commit), "./cmd/moldau", path+".tmp")
		return os.Rename(path+".tmp", path)
	})
	if err != nil {
		t.Fatal(err)
	}
	return path
}

// ReleasedSource writes the files of a commit to a temporary directory and returns its path. It
// skips the test if the repository's history does not contain the commit.
func ReleasedSource(t testing.TB, commit string) string {
	t.Helper()
	root, err := Root()
	if err != nil {
		t.Fatal(err)
	}
	if err := exec.Command("git", "-C", root, "cat-file", "-e", commit+"^{commit}").Run(); err != nil {
		peer.Skip(t, "git history", fmt.Sprintf("commit %s is missing: %v", commit, err))
	}
	dir := t.TempDir()
	archive := filepath.Join(dir, "source.tar")
	for _, cmd := range []*exec.Cmd{
		exec.Command("git", "-C", root, "archive", "-o", archive, commit),
		exec.Command("tar", "-C", dir, "-xf", archive),
	} {
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("%v: %v: %s", cmd.Args, err, out)
		}
	}
	return dir
}

// Build compiles a main package or a single Go file in the module at dir, and returns the path of
// the binary.
func Build(t testing.TB, dir, target string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "program")
	compile(t, dir, target, path)
	return path
}

func compile(t testing.TB, dir, target, path string) {
	t.Helper()
	build := exec.Command("go", "build", "-ldflags=-w", "-o", path, target)
	build.Dir, build.Env = dir, append(os.Environ(), "CGO_ENABLED=0")
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("%v: %v: %s", build.Args, err, out)
	}
}

// StartReleased is like StartCluster, but runs the given binary.
func StartReleased(t testing.TB, program string, flags ...string) *Cluster {
	t.Helper()
	return startCluster(t, &Cluster{t: t, flags: flags, program: program})
}

// Upgrade stops a node and restarts it with the binary of this source tree.
func (c *Cluster) Upgrade(id int32) error {
	if err := c.Stop(id); err != nil {
		return err
	}
	c.program = ""
	c.programs[id] = ""
	return errors.Join(c.Restart(id), c.Fallen())
}

// binary returns the path of the binary to start.
func (c *Cluster) binary() string {
	if c.program != "" {
		return c.program
	}
	return Binary(c.t)
}
