// Command dist builds the release files for all platforms: archives, Debian and Red Hat packages,
// a container image, and the test packages for Python, Node.js and Java. It needs neither root nor Docker.
//
//	moldau_VERSION_OS_ARCH.tar.gz   the binary, Kafka's tools, license, configuration and systemd unit
//	moldau_VERSION_ARCH.deb, .rpm   the same as packages, which also create a user
//	moldau_VERSION_ARCH.image.tar   for `docker load`
//	moldau_VERSION_OS_ARCH.cdx.json the SBOM of the binary
//	moldau-*.whl, .tgz, .jar        the wrappers of broker/brokertest, with the binary
//	SHA256SUMS
//
// Each archive, package and image contains the SBOM and the licenses of the third-party code.
//
// Run it from the root of the repository. Its dependencies stay in the tools module. The image's shell
// comes from Debian's packages, which the command downloads once to bin/debian.
package main

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"github.com/moldau/moldau/tools/dist/inventory"
	"github.com/moldau/moldau/tools/dist/wrappers"
)

const files = "tools/dist/files"

// target is a platform for which the binary is built.
type target struct{ os, arch string }

// buildinfoDir is the package that reports the version. Its file VERSION is the version of the source tree.
const buildinfoDir = "cmd/internal/node/buildinfo"

// release is the version that is being built.
type release struct {
	out     string
	version string
	commit  string
	date    time.Time // the commit's date, so that builds are reproducible
	tools   []string  // the names of the links to Kafka's tools

	binaries []wrappers.Binary // of the targets that are written
}

func main() {
	out := flag.String("out", "dist", "output directory")
	targets := flag.String("targets", "linux/amd64 linux/arm64 darwin/amd64 darwin/arm64", "platforms to build for")
	version := flag.String("version", "", "version (default: derived from the commit)")
	flag.Parse()
	if err := run(*out, *version, strings.Fields(*targets)); err != nil {
		fmt.Fprintln(os.Stderr, "dist:", err)
		os.Exit(1)
	}
}

func run(out, version string, targets []string) error {
	r := release{out: out, version: strings.TrimPrefix(version, "v")}
	date, err := git("log", "-1", "--format=%cI")
	if err != nil {
		return err
	}
	if r.date, err = time.Parse(time.RFC3339, date); err != nil {
		return err
	}
	r.commit, err = git("rev-parse", "HEAD")
	if err != nil {
		return err
	}
	if r.version == "" {
		if r.version, err = r.commitVersion(); err != nil {
			return err
		}
	}
	if r.tools, err = toolNames(); err != nil {
		return err
	}
	if err := os.RemoveAll(out); err != nil {
		return err
	}
	for _, name := range targets {
		system, arch, ok := strings.Cut(name, "/")
		if !ok {
			return fmt.Errorf("invalid target %q: expected OS/ARCH", name)
		}
		if err := r.write(target{system, arch}); err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
	}
	err = wrappers.Release{Root: ".", Out: out, Version: r.version, Date: r.date, Log: os.Stdout}.Write(r.binaries)
	if err != nil {
		return err
	}
	return r.sums()
}

// write builds all release files for one target.
func (r *release) write(t target) error {
	binary := filepath.Join(r.out, "bin", t.os+"_"+t.arch, "moldau")
	ldflags := fmt.Sprintf("-ldflags=-s -w -X %[1]s.release=v%[2]s -X %[1]s.commit=%[3]s", "github.com/moldau/moldau/"+buildinfoDir, r.version, r.commit)
	build := exec.Command("go", "build", "-trimpath", ldflags, "-o", binary, "./cmd/moldau")
	build.Env = append(os.Environ(), "GOOS="+t.os, "GOARCH="+t.arch, "CGO_ENABLED=0", "GOWORK=off")
	build.Stderr = os.Stderr
	if err := build.Run(); err != nil {
		return fmt.Errorf("build: %w", err)
	}
	documents, err := inventory.Documents(".", binary, r.version, r.date)
	if err != nil {
		return err
	}
	err = os.WriteFile(r.path(t.os+"_"+t.arch+".cdx.json"), []byte(documents.SBOM), 0o644)
	if err != nil {
		return err
	}
	r.binaries = append(r.binaries, wrappers.Binary{Target: t.os + "/" + t.arch, Path: binary, Documents: documents})
	if err := r.archive(t, binary, documents); err != nil {
		return fmt.Errorf("archive: %w", err)
	}
	if t.os != "linux" {
		return nil
	}
	for _, format := range []string{"deb", "rpm"} {
		if err := r.pack(t, format, binary, documents); err != nil {
			return fmt.Errorf("%s: %w", format, err)
		}
	}
	if err := r.image(t, binary, documents); err != nil {
		return fmt.Errorf("image: %w", err)
	}
	return nil
}

// path returns the path of a release file, and prints it.
func (r *release) path(suffix string) string {
	name := filepath.Join(r.out, "moldau_"+r.version+"_"+suffix)
	fmt.Println(name)
	return name
}

func git(args ...string) (string, error) {
	out, err := exec.Command("git", args...).Output()
	if err != nil {
		return "", fmt.Errorf("git %s: %w", strings.Join(args, " "), err)
	}
	return strings.TrimSpace(string(out)), nil
}

// commitVersion returns the commit's tag, which must match the source tree. Without a tag, it returns
// a version that sorts below the coming release and increases with the commit date.
func (r *release) commitVersion() (string, error) {
	text, err := os.ReadFile(buildinfoDir + "/VERSION")
	if err != nil {
		return "", err
	}
	version := strings.TrimSpace(string(text))
	tag, err := git("describe", "--tags", "--exact-match", "--match", "v*")
	if err != nil {
		return fmt.Sprintf("%s-dev.%s.g%.9s", strings.TrimSuffix(version, "-dev"), r.date.UTC().Format("20060102150405"), r.commit), nil
	}
	if tag != "v"+version {
		return "", fmt.Errorf("the commit has the tag %s, but %s/VERSION has %s", tag, buildinfoDir, version)
	}
	return version, nil
}
