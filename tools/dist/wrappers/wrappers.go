// Package wrappers packages the test wrappers in broker/brokertest with the binary, as wheels, npm packages
// and jars. Like package layout, it needs no other module.
package wrappers

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/moldau/moldau/tools/dist/layout"
)

const (
	sources  = "broker/brokertest"
	summary  = "A Kafka-compatible broker for tests, with its binary"
	homepage = "https://github.com/moldau/moldau"
	// license covers Moldau's own code. THIRD-PARTY-LICENSES has those of the libraries in the binary.
	license = "Apache-2.0"
)

// platform holds the names of a target in each ecosystem.
type platform struct {
	wheelTags     []string
	npmOS, npmCPU string
	classifier    string // as os-maven-plugin detects it
}

// platformOf returns the names of a target such as linux/amd64. The binary is static, so it runs with any C
// library. Go 1.27 needs macOS 13.
func platformOf(target string) (platform, error) {
	linux := func(arch string) []string {
		return []string{"manylinux2014_" + arch, "manylinux_2_17_" + arch, "musllinux_1_1_" + arch}
	}
	switch target {
	case "linux/amd64":
		return platform{linux("x86_64"), "linux", "x64", "linux-x86_64"}, nil
	case "linux/arm64":
		return platform{linux("aarch64"), "linux", "arm64", "linux-aarch_64"}, nil
	case "darwin/amd64":
		return platform{[]string{"macosx_13_0_x86_64"}, "darwin", "x64", "osx-x86_64"}, nil
	case "darwin/arm64":
		return platform{[]string{"macosx_13_0_arm64"}, "darwin", "arm64", "osx-aarch_64"}, nil
	}
	return platform{}, fmt.Errorf("the test packages do not support %s", target)
}

// Binary is the binary for one target.
type Binary struct {
	Target    string // such as linux/amd64
	Path      string
	Documents layout.Documents
}

// Release describes the packages to write.
type Release struct {
	Root    string // the repository
	Out     string
	Version string
	Date    time.Time
	Log     io.Writer // receives the name of each file
}

// Write writes a wheel, an npm package and a jar for each binary, and the npm package that selects the
// platform. It needs Maven and a JDK.
func (r Release) Write(binaries []Binary) error {
	classes, err := r.compileJava()
	if err != nil {
		return err
	}
	var platforms []platform
	for _, b := range binaries {
		p, err := platformOf(b.Target)
		if err != nil {
			return err
		}
		platforms = append(platforms, p)
		if err := errors.Join(r.wheel(b, p), r.npmBinary(b, p), r.jar(b, p, classes)); err != nil {
			return fmt.Errorf("%s: %w", b.Target, err)
		}
	}
	return r.npmMain(platforms)
}

// create writes a file of the release.
func (r Release) create(name string, write func(io.Writer) error) error {
	if err := os.MkdirAll(r.Out, 0o755); err != nil {
		return err
	}
	file, err := os.Create(filepath.Join(r.Out, name))
	if err != nil {
		return err
	}
	fmt.Fprintln(r.Log, file.Name())
	return errors.Join(write(file), file.Close())
}

// license returns Moldau's license as a file in dir.
func (r Release) license(dir string) layout.Entry {
	return layout.Entry{Name: dir + "/LICENSE", Mode: 0o644, From: filepath.Join(r.Root, "LICENSE")}
}

// tree returns the files below dir that have one of the extensions. Their names start with prefix instead of dir.
func tree(dir, prefix string, extensions ...string) (entries []layout.Entry, err error) {
	err = fs.WalkDir(os.DirFS(dir), ".", func(name string, _ fs.DirEntry, err error) error {
		if slices.Contains(extensions, filepath.Ext(name)) {
			entries = append(entries, layout.Entry{Name: prefix + name, Mode: 0o644, From: filepath.Join(dir, name)})
		}
		return err
	})
	return entries, err
}
