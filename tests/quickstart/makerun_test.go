package quickstart

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/peer"
)

// If the data directory holds unrelated files, `make run` writes nothing to it. The error names the
// directory and shows how to choose another.
func TestMakeRunWithUnrelatedData(t *testing.T) {
	root, err := node.Root()
	if err != nil {
		t.Fatal(err)
	}
	data := filepath.Join(t.TempDir(), "data")
	if err := os.Mkdir(data, 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(data, "sales.csv"), []byte("a,b\n"), 0o644); err != nil {
		t.Fatal(err)
	}
	run := exec.Command(peer.Program(t, "make"), "run", "DATA="+data)
	run.Dir = root
	out, err := run.CombinedOutput()
	if want := data + " is not empty and is not a Moldau data directory; choose another one, for example: make run DATA=node-data\n"; err == nil || !strings.Contains(string(out), want) {
		t.Errorf("%v\n%s", err, out)
	}
	if files, err := os.ReadDir(data); err != nil || len(files) != 1 {
		t.Errorf("the directory contains %v, %v", files, err)
	}
}
