package buildinfo

import (
	"cmp"
	_ "embed"
	"regexp"
	"runtime"
	"runtime/debug"
	"strings"
)

// Info describes a build of the binary.
type Info struct {
	Version string `json:"version"`
	// Revision is the commit. It is empty for a source archive, and for `go install` of a tag.
	Revision string `json:"revision"`
	Go       string `json:"go"`
	Platform string `json:"platform"`
	Kafka    string `json:"kafka"`
}

//go:embed VERSION
var sourceVersion string

// The linker's -X flag sets these variables, so a new commit recompiles nothing.
var (
	release = "" // the version of a package, from `make dist`
	commit  = "" // from `make build` and `make dist`, because Go records none with -buildvcs=false
)

// revisionDigits is the length of a commit in Go's pseudo-versions.
const revisionDigits = 12

// Read returns the version of the running binary.
func Read() Info {
	build, ok := debug.ReadBuildInfo()
	if !ok {
		build = &debug.BuildInfo{}
	}
	version, revision := identify(build)
	return Info{
		Version:  cmp.Or(release, version, "v"+strings.TrimSpace(sourceVersion)),
		Revision: cmp.Or(revision, commit),
		Go:       runtime.Version(),
		Platform: runtime.GOOS + "/" + runtime.GOARCH,
		Kafka:    "4.4",
	}
}

// identify returns the tag and the commit that Go has recorded. Either can be empty.
func identify(build *debug.BuildInfo) (tag, revision string) {
	// A pseudo-version counts from the last tag, so only its commit is useful.
	version, _, _ := strings.Cut(build.Main.Version, "+")
	pseudo := regexp.MustCompile(`[-.]\d{14}-([0-9a-f]{12})$`).FindStringSubmatch(version)
	switch {
	case pseudo != nil:
		revision = pseudo[1]
	case strings.HasPrefix(version, "v"):
		tag = build.Main.Version
	}
	for _, s := range build.Settings {
		if s.Key == "vcs.revision" {
			revision = s.Value
		}
	}
	return tag, revision
}

// ShortRevision returns the abbreviated commit, or "".
func (i Info) ShortRevision() string { return i.Revision[:min(len(i.Revision), revisionDigits)] }

// Build returns the version that a node reports. It includes the commit if many commits have the
// same version, so that `moldau doctor` notices nodes with different builds.
func (i Info) Build() string {
	if i.Revision != "" && strings.HasSuffix(i.Version, "-dev") {
		return i.Version + "+" + i.ShortRevision()
	}
	return i.Version
}
