package buildinfo

import (
	"os"
	"regexp"
	"runtime/debug"
	"strings"
	"testing"

	"github.com/moldau/moldau/internal/protocol/clusterlevel"
)

func TestIdentify(t *testing.T) {
	const full = "0123456789abcdef0123456789abcdef01234567"
	for _, c := range []struct{ name, module, vcs, tag, revision string }{
		{name: "source archive or -buildvcs=false", module: "(devel)"},
		{name: "workspace", module: "(devel)", vcs: full, revision: full},
		{name: "go install of a tag", module: "v0.5.0", tag: "v0.5.0"},
		{name: "go install of a candidate", module: "v0.5.0-rc.1", tag: "v0.5.0-rc.1"},
		{name: "go install without tags", module: "v0.0.0-20270102030405-0123456789ab", revision: full[:12]},
		{name: "go install after a tag", module: "v0.4.1-0.20270102030405-0123456789ab", revision: full[:12]},
		{name: "go install after a candidate", module: "v0.5.0-rc.1.0.20270102030405-0123456789ab", revision: full[:12]},
		{name: "modified checkout", module: "v0.4.1-0.20270102030405-0123456789ab+dirty", vcs: full, revision: full},
		{name: "modified tag", module: "v0.5.0+dirty", vcs: full, tag: "v0.5.0+dirty", revision: full},
	} {
		build := &debug.BuildInfo{Main: debug.Module{Version: c.module}}
		if c.vcs != "" {
			build.Settings = []debug.BuildSetting{{Key: "vcs.revision", Value: c.vcs}}
		}
		tag, revision := identify(build)
		if tag != c.tag || revision != c.revision {
			t.Errorf("%s: got %q and %q, want %q and %q", c.name, tag, revision, c.tag, c.revision)
		}
	}
}

func TestBuildDistinguishesCommitsOfOneVersion(t *testing.T) {
	for info, want := range map[Info]string{
		{Version: "v0.5.0-dev", Revision: "0123456789abcdef"}: "v0.5.0-dev+0123456789ab",
		{Version: "v0.5.0-dev"}:                               "v0.5.0-dev",
		{Version: "v0.5.0", Revision: "0123456789abcdef"}:     "v0.5.0",
	} {
		if info.Build() != want {
			t.Errorf("%+v: got %s, want %s", info, info.Build(), want)
		}
	}
}

func TestFilesHaveTheVersion(t *testing.T) {
	parts := regexp.MustCompile(`^((\d+\.\d+)\.\d+)(-dev)?\n$`).FindStringSubmatch(sourceVersion)
	if parts == nil {
		t.Fatalf("VERSION has %q, want X.Y.Z or X.Y.Z-dev", sourceVersion)
	}
	version := parts[1]
	for file, lines := range map[string][]string{
		"deploy/helm/moldau/Chart.yaml": {"version: " + version + "\n", `appVersion: "` + version + `"`},
		"CHANGELOG.md":                  {"## " + version + "\n"},
		"docs/upgrading.md":             {"| " + version + " |"},
	} {
		text, err := os.ReadFile("../../../../" + file)
		if err != nil {
			t.Fatal(err)
		}
		for _, line := range lines {
			if !strings.Contains(string(text), "\n"+line) {
				t.Errorf("%s has no line that starts with %q", file, line)
			}
		}
	}
	required := clusterlevel.RequiredVersion(clusterlevel.Newest)
	if required != parts[2]+".0" {
		t.Errorf("the newest cluster level belongs to version %q, but each minor version needs its own level", required)
	}
}
