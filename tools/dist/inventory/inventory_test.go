package inventory

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strings"
	"testing"
	"time"
)

const (
	mit    = "Permission is hereby granted, free of\ncharge, to any person"
	bsd2   = "Redistribution and use in source and binary forms, with or without"
	bsd3   = bsd2 + " may be used to endorse or\n  promote products"
	apache = "      Apache License\n   Version 2.0, January 2004"
	mpl    = "Mozilla Public License, version 2.0 ... GNU General Public License, Version 2.0"
	gpl    = "GNU GENERAL PUBLIC LICENSE Version 3"
)

// components returns the components of a binary that links one module with the given files.
func components(t *testing.T, files map[string]string) ([]component, error) {
	t.Helper()
	dir := t.TempDir()
	write := func(name, text string) {
		name = filepath.Join(dir, name)
		err := os.MkdirAll(filepath.Dir(name), 0o755)
		if err == nil {
			err = os.WriteFile(name, []byte(text), 0o644)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	write("go/LICENSE", bsd3)
	write("go/src/cmd/LICENSE", gpl)
	for name, text := range files {
		write("cache/example.com/!fork@v2.0.0+incompatible/"+name, text)
	}
	fork := &debug.Module{Path: "example.com/Fork", Version: "v2.0.0+incompatible", Sum: "h1:sum"}
	info := &debug.BuildInfo{GoVersion: "go1.26.1", Deps: []*debug.Module{{Path: "example.com/original", Version: "v1.0.0", Replace: fork}}}
	return goComponents(info, toolchain{GOROOT: dir + "/go", GOMODCACHE: dir + "/cache", GOVERSION: "go1.26.1"})
}

func TestLicenses(t *testing.T) {
	list, err := components(t, map[string]string{
		"License.md": apache + " " + mit, "NOTICE.txt": "a notice", "THIRD-PARTY-NOTICES": "more notices", "copied/LICENSE": bsd2, "licenses/BSD.txt": bsd2,
		"testdata/COPYING": gpl, "notice_response.go": "package p", "check_license.sh": "exit",
	})
	if err != nil {
		t.Fatal(err)
	}
	text := (&inventory{components: list}).licenses()
	var titles []string
	for line := range strings.Lines(text) {
		if strings.HasPrefix(line, "====") || strings.HasPrefix(line, "----") {
			titles = append(titles, strings.Trim(line, "=- \n"))
		}
	}
	want := []string{
		"stdlib 1.26.1 (BSD-3-Clause)", "LICENSE",
		"example.com/Fork v2.0.0+incompatible (Apache-2.0, MIT)", "License.md", "NOTICE.txt", "THIRD-PARTY-NOTICES", "copied/LICENSE", "licenses/BSD.txt",
	}
	if !slices.Equal(titles, want) || !strings.Contains(text, "\na notice\n") {
		t.Errorf("got %q, want %q, in:\n%s", titles, want, text)
	}
}

func TestModuleWithTwoLicenseFiles(t *testing.T) {
	list, err := components(t, map[string]string{"LICENSE-BSD": bsd3, "LICENSE-MIT": mit})
	if err != nil {
		t.Fatal(err)
	}
	if got := list[1].licenses; !slices.Equal(got, []string{"BSD-3-Clause", "MIT"}) {
		t.Errorf("got %q", got)
	}
}

func TestModuleWithoutKnownLicense(t *testing.T) {
	for name, files := range map[string]map[string]string{
		"not in the cache":      nil,
		"no file":               {"main.go": "package p"},
		"empty file":            {"LICENSE": ""},
		"unknown license":       {"LICENSE": gpl},
		"only for copied code":  {"copied/LICENSE": mit},
		"only for dependencies": {"LICENSE-3RD-PARTY.md": mit},
	} {
		_, err := components(t, files)
		if !strings.Contains(fmt.Sprint(err), "example.com/Fork v2.0.0+incompatible") {
			t.Errorf("%s: got error %v", name, err)
		}
	}
}

func TestIdentify(t *testing.T) {
	for text, want := range map[string]string{mit: "MIT", bsd2: "BSD-2-Clause", bsd3: "BSD-3-Clause", apache: "Apache-2.0", mpl: "MPL-2.0", gpl: ""} {
		got := strings.Join(identify(text), " ")
		if got != want {
			t.Errorf("identify(%q) = %q, want %q", text, got, want)
		}
	}
}

// TestSBOM reads the test's own binary, the installed toolchain and the console's bundle.
func TestSBOM(t *testing.T) {
	binary, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	v, err := read("../../..", binary)
	if err != nil {
		t.Fatal(err)
	}
	modules, err := components(t, map[string]string{"LICENSE": mpl})
	if err != nil {
		t.Fatal(err)
	}
	v.components = append(v.components, modules[1])
	text, err := v.sbom("1.2.3", time.Date(2026, 1, 2, 3, 4, 5, 0, time.FixedZone("", 3600)))
	if err != nil {
		t.Fatal(err)
	}
	var bom struct {
		Metadata   struct{ Timestamp string }
		Components []struct {
			Purl     string
			Licenses []struct{ License struct{ ID string } }
		}
	}
	err = json.Unmarshal([]byte(text), &bom)
	if err != nil {
		t.Fatal(err)
	}
	got := fmt.Sprint(bom)
	for _, want := range []string{
		"{2026-01-02T02:04:05Z}", "{pkg:golang/stdlib@1.", "{pkg:npm/%40codemirror/view@6.", "{pkg:golang/example.com/Fork@v2.0.0%2Bincompatible [{{MPL-2.0}}]}",
	} {
		if !strings.Contains(got, want) {
			t.Errorf("%q is missing from %s", want, got)
		}
	}
}
