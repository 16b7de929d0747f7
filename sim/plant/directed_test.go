package plant

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/moldau/moldau/internal/testkit/peer"
)

func TestDirectedPlantsFitTheSource(t *testing.T) {
	for _, p := range Directed() {
		if _, err := p.Files("../.."); err != nil {
			t.Error(err)
		}
	}
}

// TestDirectedPlantsAreFound runs each bug's test with the bug, and expects the test to fail.
func TestDirectedPlantsAreFound(t *testing.T) {
	peer.Heavy(t)
	root, err := filepath.Abs("../..")
	if err != nil {
		t.Fatal(err)
	}
	for _, p := range Directed() {
		t.Run(p.Name, func(t *testing.T) {
			test := exec.Command("go", "test", "-vet=off", "-overlay", overlayOf(t, root, &p), "-run", "^"+p.By[0]+"$", "./broker")
			test.Dir = root
			out, _ := test.CombinedOutput() // the exit status does not distinguish a failed build
			if t.Logf("%s", out); !strings.Contains(string(out), "--- FAIL: "+p.By[0]) {
				t.Errorf("%s did not find the bug", p.By[0])
			}
		})
	}
}

// overlayOf writes a plant's files, and returns the path of the file for go test -overlay.
func overlayOf(t *testing.T, root string, p *Plant) string {
	dir := t.TempDir()
	write := func(name string, data []byte) string {
		if err := os.WriteFile(filepath.Join(dir, name), data, 0o600); err != nil {
			t.Fatal(err)
		}
		return filepath.Join(dir, name)
	}
	files, err := p.Files(root)
	if err != nil {
		t.Fatal(err)
	}
	replace := map[string]string{}
	for file, text := range files { //det:ok the entries are independent
		replace[filepath.Join(root, file)] = write(strings.ReplaceAll(file, "/", "_"), text)
	}
	overlay, err := json.Marshal(map[string]any{"Replace": replace})
	if err != nil {
		t.Fatal(err)
	}
	return write("overlay.json", overlay)
}
