package monitoring

import (
	"bytes"
	"flag"
	"os"
	"path/filepath"
	"testing"
)

//go:generate go test -run TestFilesAreCurrent . -write-docs

var writeDocs = flag.Bool("write-docs", false, "regenerate the files")

// TestFilesAreCurrent checks that the generated files in the repository match the tables.
func TestFilesAreCurrent(t *testing.T) {
	files, err := Files()
	if err != nil {
		t.Fatal(err)
	}
	files["../../docs/reference/alerts.md"] = []byte(manual())
	files["../helm/moldau/files/alerts.yml"] = files["prometheus/alerts.yml"] // a chart cannot read files outside its directory
	files["../operator/install/monitoring.yaml"] = []byte(operatorObjects())
	for name, want := range files {
		if *writeDocs {
			if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
				t.Fatal(err)
			}
			if err := os.WriteFile(name, want, 0o644); err != nil {
				t.Fatal(err)
			}
			continue
		}
		if got, err := os.ReadFile(name); err != nil || !bytes.Equal(got, want) {
			t.Errorf("%s is out of date: run go generate ./deploy/monitoring (%v)", name, err)
		}
	}
}
