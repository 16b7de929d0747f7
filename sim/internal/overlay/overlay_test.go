package overlay

import (
	"errors"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/moldau/moldau/internal/testkit/peer"
)

// here returns the toolchain that runs the tests.
func here(t *testing.T) Toolchain {
	t.Helper()
	out, err := exec.Command("go", "env", "GOROOT", "GOVERSION").Output()
	must(t, err)
	lines := strings.Split(strings.TrimSpace(string(out)), "\n")
	return Toolchain{Root: lines[0], Version: lines[1], Target: nativeTarget}
}

// allPatches returns the patches of the native overlay.
func allPatches() []patch { return slices.Concat(runQueuePatches[:], nativePatches[:]) }

// copied returns a modifiable toolchain that has only the patched files.
func copied(t *testing.T) Toolchain {
	t.Helper()
	from, to := here(t), t.TempDir()
	for _, p := range allPatches() {
		write(t, filepath.Join(to, "src", p.file), read(t, filepath.Join(from.Root, "src", p.file)))
	}
	return Toolchain{Root: to, Version: from.Version, Target: nativeTarget}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func read(t *testing.T, path string) string {
	t.Helper()
	data, err := os.ReadFile(path)
	must(t, err)
	return string(data)
}

func write(t *testing.T, path, text string) {
	t.Helper()
	must(t, os.MkdirAll(filepath.Dir(path), 0o755))
	must(t, os.WriteFile(path, []byte(text), 0o644))
}

// TestFits checks that the patches apply to the installed Go and give the same result twice.
func TestFits(t *testing.T) {
	for _, kind := range []Kind{RunQueue, Native} {
		if kind == Native && !slices.Contains(TriedVersions, here(t).Version) {
			peer.Skip(t, "native engine", "the overlay does not know "+here(t).Version)
		}
		a, err := New(kind, here(t))
		must(t, err)
		b, err := New(kind, copied(t))
		must(t, err)
		if a.Hash != b.Hash || !maps.Equal(a.Files, b.Files) {
			t.Errorf("overlay %d of the same files differs from itself", kind)
		}
	}
}

// TestEachPatternOnce checks, for every patch, that a missing or duplicate pattern causes an error
// that names the file and the patch.
func TestEachPatternOnce(t *testing.T) {
	for i, p := range allPatches() {
		kind := RunQueue
		if i >= len(runQueuePatches) {
			kind = Native
		}
		toolchain := copied(t)
		toolchain.Version = TriedVersions[0]
		path := filepath.Join(toolchain.Root, "src", p.file)
		data := read(t, path)
		if kind == Native && !slices.Contains(TriedVersions, here(t).Version) {
			peer.Skip(t, "native engine", "the overlay does not know "+here(t).Version)
		}
		for how, text := range map[string]string{
			"0 times": strings.Replace(data, p.old, "", 1),
			"2 times": data + p.old,
		} {
			write(t, path, text)
			_, err := New(kind, toolchain)
			if err == nil || !strings.Contains(err.Error(), p.file) || !strings.Contains(err.Error(), p.name) || !strings.Contains(err.Error(), how) {
				t.Errorf("%s, %q %s: %v", p.file, p.name, how, err)
			}
		}
	}
}

// TestUnknownToolchain checks that Native rejects another Go version or platform and that RunQueue
// accepts it.
func TestUnknownToolchain(t *testing.T) {
	for _, unknown := range []Toolchain{
		{Version: "go1.99.1", Target: nativeTarget},
		{Version: TriedVersions[0], Target: "linux/arm64"},
	} {
		unknown.Root = copied(t).Root
		if _, err := New(Native, unknown); !errors.Is(err, ErrUnknownToolchain) || !strings.Contains(err.Error(), unknown.Version) {
			t.Errorf("native overlay for %v: %v", unknown, err)
		}
		if _, err := New(RunQueue, unknown); err != nil {
			t.Error(err)
		}
	}
}

// TestHash checks that changing a patch changes the hash.
func TestHash(t *testing.T) {
	files := map[string]string{"a": "b", "c": "d"}
	before := hash(files)
	files["c"] = "e"
	if hash(files) == before {
		t.Error("other content, same hash")
	}
}

// wazeroSources returns a copy of the wazero files that the patches change.
func wazeroSources(t *testing.T) string {
	t.Helper()
	from, err := exec.Command("go", "list", "-f", "{{.Module.Dir}}", "github.com/tetratelabs/wazero").Output()
	must(t, err)
	to := t.TempDir()
	for _, p := range wazeroPatches {
		write(t, filepath.Join(to, p.file), read(t, filepath.Join(strings.TrimSpace(string(from)), p.file)))
	}
	return to
}

// TestWazero checks that the patches apply to the wazero version in go.mod, that the overlay
// contains the relocated module and the go.mod file, and that other sources are rejected.
func TestWazero(t *testing.T) {
	source, place, goMod := wazeroSources(t), filepath.FromSlash("/place"), filepath.FromSlash("/program/go.mod")
	o, err := Wazero(source, place, goMod, "replaced")
	must(t, err)
	changed := filepath.Join(place, wazeroPatches[0].file)
	if o.Files[goMod] != "replaced" || !strings.Contains(o.Files[changed], "c.simLoop()") {
		t.Errorf("go.mod is %q, and %s, of %d bytes, is not changed", o.Files[goMod], changed, len(o.Files[changed]))
	}
	for _, p := range wazeroPatches {
		source := wazeroSources(t)
		path := filepath.Join(source, p.file)
		write(t, path, strings.Replace(read(t, path), p.old, "", 1))
		if _, err := Wazero(source, place, goMod, ""); err == nil || !strings.Contains(err.Error(), p.file) || !strings.Contains(err.Error(), p.name) {
			t.Errorf("without the pattern of %q: %v", p.name, err)
		}
	}
}
