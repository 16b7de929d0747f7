package systemd

import (
	"bytes"
	"flag"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/moldau/moldau/internal/testkit/peer"
)

//go:generate go test -run TestPackagedUnitIsCurrent . -write-docs

var writeDocs = flag.Bool("write-docs", false, "regenerate the unit of the packages")

func TestPackagedUnitIsCurrent(t *testing.T) {
	const path = "../../../../tools/dist/files/moldau.service"
	want, err := Unit{}.Render()
	if err == nil && *writeDocs {
		err = os.WriteFile(path, want, 0o644)
	}
	if err != nil {
		t.Fatal(err)
	}
	if got, err := os.ReadFile(path); err != nil || !bytes.Equal(got, want) {
		t.Errorf("%s is out of date: run go generate ./cmd/internal/node/systemd (%v)", path, err)
	}
}

// systemd only warns about an unknown directive or an invalid value, so any output is a failure.
func TestSystemdAcceptsTheUnits(t *testing.T) {
	analyze := peer.Program(t, "systemd-analyze")
	odd := filepath.Join(t.TempDir(), "100%h of a disk")
	for name, u := range map[string]Unit{
		"packaged": {Program: filepath.Join(t.TempDir(), "moldau")},
		"odd paths": {
			Program: odd + "/moldau", Config: odd + "/server.properties", WorkingDirectory: odd, EnvironmentFile: odd + "/environment", User: "kafka",
			Arguments: []string{"--set", "a=\"$b\" \\ ;\n"},
		},
	} {
		text, err := u.Render()
		file := filepath.Join(t.TempDir(), "moldau.service")
		for _, err := range []error{err, os.MkdirAll(odd, 0o755), os.WriteFile(u.Program, nil, 0o755), os.WriteFile(file, text, 0o644)} {
			if err != nil {
				t.Fatal(err)
			}
		}
		out, err := exec.Command(analyze, "verify", "--man=no", file).CombinedOutput()
		if err != nil || strings.Contains(string(out), "moldau.service") {
			t.Errorf("%s: %v\n%s", name, err, out)
		}
	}
}

func TestInvalidUnits(t *testing.T) {
	for _, u := range []Unit{{Program: "moldau"}, {Config: "/a\nUser=root"}, {WorkingDirectory: `/a\`}, {EnvironmentFile: "/a/*"}, {User: "a b"}} {
		if _, err := u.Render(); err == nil {
			t.Errorf("%+v is accepted", u)
		}
	}
}
