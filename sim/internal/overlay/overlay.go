package overlay

import (
	"crypto/sha256"
	_ "embed"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// Kind selects the patches of an overlay.
type Kind int

// The overlays.
const (
	RunQueue Kind = iota + 1 // only goroutine scheduling; works with any Go that the patterns match
	Native                   // all patches for a native guest; requires one of TriedVersions
)

// TriedVersions lists the Go versions with which Native is known to work on linux/amd64.
var TriedVersions = []string{"go1.27.5"}

// ErrUnknownToolchain is returned by New if Native does not support the toolchain.
var ErrUnknownToolchain = errors.New("the native overlay does not support this toolchain")

// These files are added to package runtime. The patches call them.
var (
	//go:embed runtime/sched.go.txt
	schedSource string
	//go:embed runtime/native.go.txt
	nativeSource string
)

// Toolchain describes a Go installation.
type Toolchain struct {
	Root    string // GOROOT
	Version string // output of "go env GOVERSION"
	Target  string // GOOS/GOARCH that the native engine would build for
}

// Overlay is a set of files that replace files in GOROOT.
type Overlay struct {
	Hash  string            // hash of all names and contents, in hexadecimal
	Files map[string]string // contents by path, which is absolute or relative to GOROOT/src
	root  string
}

// nativeTarget is the platform that the native patches support.
const nativeTarget = "linux/amd64"

// New generates the overlay for a toolchain from the toolchain's sources. Each pattern must match
// exactly once.
func New(kind Kind, t Toolchain) (*Overlay, error) {
	patches, added := runQueuePatches[:], map[string]string{"runtime/moldau_sched.go": schedSource}
	if kind == Native {
		if !slices.Contains(TriedVersions, t.Version) || t.Target != nativeTarget {
			return nil, fmt.Errorf("%w: %s for %s (tried: %s for %s)",
				ErrUnknownToolchain, t.Version, t.Target, strings.Join(TriedVersions, ", "), nativeTarget)
		}
		patches = append(slices.Clone(patches), nativePatches[:]...)
		added["runtime/moldau_native.go"] = nativeSource
	}
	files, err := apply("overlay for "+t.Version, filepath.Join(t.Root, "src"), patches)
	if err != nil {
		return nil, err
	}
	maps.Copy(files, added)
	return &Overlay{Hash: hash(files), Files: files, root: t.Root}, nil
}

// With returns a copy of the overlay that also replaces files of the module in dir. The keys of
// files are slash-separated paths relative to dir.
func (o *Overlay) With(dir string, files map[string][]byte) *Overlay {
	all := maps.Clone(o.Files)
	for name, text := range files {
		all[filepath.Join(dir, filepath.FromSlash(name))] = string(text)
	}
	return &Overlay{Hash: hash(all), Files: all, root: o.root}
}

// apply returns the patched contents of the files below dir that the patches change.
func apply(what, dir string, patches []patch) (map[string]string, error) {
	files := map[string]string{}
	for _, p := range patches {
		text, read := files[p.file]
		if !read {
			data, err := os.ReadFile(filepath.Join(dir, filepath.FromSlash(p.file)))
			if err != nil {
				return nil, fmt.Errorf("%s: %w", what, err)
			}
			text = string(data)
		}
		if n := strings.Count(text, p.old); n != 1 {
			return nil, fmt.Errorf("%s: %s: the pattern of patch %q occurs %d times instead of once:\n%s", what, p.file, p.name, n, p.old)
		}
		files[p.file] = strings.Replace(text, p.old, p.new, 1)
	}
	return files, nil
}

func hash(files map[string]string) string {
	h := sha256.New()
	for _, name := range slices.Sorted(maps.Keys(files)) {
		fmt.Fprintf(h, "%d %s %d\n%s", len(name), name, len(files[name]), files[name])
	}
	return hex.EncodeToString(h.Sum(nil))
}

// Write writes the files to dir and returns the path of the JSON file for "go build -overlay".
func (o *Overlay) Write(dir string) (string, error) {
	replace := map[string]string{}
	for name, text := range o.Files {
		path := filepath.Join(dir, filepath.FromSlash(name))
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			return "", err
		}
		if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
			return "", err
		}
		if !filepath.IsAbs(name) {
			name = filepath.Join(o.root, "src", filepath.FromSlash(name))
		}
		replace[name] = path
	}
	data, err := json.MarshalIndent(map[string]any{"Replace": replace}, "", "\t")
	if err != nil {
		return "", err
	}
	path := filepath.Join(dir, "overlay.json")
	return path, os.WriteFile(path, data, 0o644)
}
