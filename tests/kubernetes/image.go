package kubernetes

import (
	"archive/tar"
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/moldau/moldau/internal/testkit/node"
)

// release is the commit from which the tests upgrade.
const release = node.LatestRelease

// Image loads an image that contains only a static binary, as /usr/bin/NAME, and returns the image's
// reference. It has no shell and no entry point, and it runs as
// user 1000. Its default command is the binary.
func (c *Cluster) Image(t testing.TB, name, binary string) string {
	t.Helper()
	content, err := os.ReadFile(binary)
	must(t, err)
	sum := sha256.Sum256(content)
	reference := fmt.Sprintf("localhost/%s:sha-%x", name, sum[:6])
	unlock, err := lock(c.dir)
	must(t, err)
	defer unlock()
	loaded, err := c.Run("", "ctr", "--namespace", "k8s.io", "images", "list", "--quiet")
	must(t, err)
	if !strings.Contains(loaded, reference) {
		archive := filepath.Join(t.TempDir(), "image.tar")
		must(t, writeImage(archive, reference, name, binary))
		_, err = c.Run("", "ctr", "--namespace", "k8s.io", "images", "import", archive)
		must(t, err)
	}
	return reference
}

// CurrentImage loads the Moldau binary of this source tree, or the binary that MOLDAU_BINARY names.
func (c *Cluster) CurrentImage(t testing.TB) string {
	t.Helper()
	return c.Image(t, "moldau", node.Binary(t))
}

// ReleasedImage loads the Moldau binary of the latest release. It builds that binary unless
// MOLDAU_RELEASED_BINARY names it.
func (c *Cluster) ReleasedImage(t testing.TB) string {
	t.Helper()
	binary := os.Getenv("MOLDAU_RELEASED_BINARY")
	if binary == "" {
		binary = node.Released(t, release)
	}
	return c.Image(t, "moldau", binary)
}

// entry is a member of a tar archive. The name of a directory ends in a slash.
type entry struct {
	name    string
	mode    int64
	content []byte
}

// writeImage writes an image in the format of `docker save`. args are the binary's default arguments.
func writeImage(path, reference, name, binary string, args ...string) error {
	content, err := os.ReadFile(binary)
	if err != nil {
		return err
	}
	layer, err := archive(
		entry{"etc/", 0o755, nil}, entry{"etc/passwd", 0o644, []byte("appuser:x:1000:1000::/:/sbin/nologin\n")},
		entry{"tmp/", 0o1777, nil}, entry{"usr/", 0o755, nil}, entry{"usr/bin/", 0o755, nil}, entry{"usr/bin/" + name, 0o755, content})
	if err != nil {
		return err
	}
	config, configErr := json.Marshal(map[string]any{
		"os": "linux", "architecture": runtime.GOARCH,
		"config": map[string]any{"Cmd": append([]string{name}, args...), "User": "1000", "Env": []string{"PATH=/usr/bin"}},
		"rootfs": map[string]any{"type": "layers", "diff_ids": []string{fmt.Sprintf("sha256:%x", sha256.Sum256(layer))}},
	})
	manifest, manifestErr := json.Marshal([]map[string]any{{"Config": "config.json", "RepoTags": []string{reference}, "Layers": []string{"layer.tar"}}})
	image, err := archive(entry{"layer.tar", 0o644, layer}, entry{"config.json", 0o644, config}, entry{"manifest.json", 0o644, manifest})
	if err := errors.Join(configErr, manifestErr, err); err != nil {
		return err
	}
	return os.WriteFile(path, image, 0o644)
}

func archive(entries ...entry) ([]byte, error) {
	var out bytes.Buffer
	w := tar.NewWriter(&out)
	for _, e := range entries {
		if err := w.WriteHeader(&tar.Header{Name: e.name, Mode: e.mode, Size: int64(len(e.content))}); err != nil {
			return nil, err
		}
		if _, err := w.Write(e.content); err != nil {
			return nil, err
		}
	}
	err := w.Close()
	return out.Bytes(), err
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
