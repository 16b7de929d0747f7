// Package inventory lists the third-party code in a binary, as license texts and as a software bill of
// materials (SBOM). Like package layout, it needs no other module.
package inventory

import (
	"crypto/sha256"
	"debug/buildinfo"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime/debug"
	"strings"
	"time"
	"unicode"

	"github.com/moldau/moldau/tools/dist/layout"
)

// webLicenses are the files in which tools/js/bundle lists the npm packages that the console embeds.
var webLicenses = [...]string{
	"console/internal/web/static/third-party/codemirror.LICENSE.txt",
	"console/internal/web/static/third-party/lucide.LICENSE.txt",
	"console/internal/web/static/third-party/marked.LICENSE.txt",
	"console/internal/web/static/third-party/uplot.LICENSE.txt",
}

// inventory describes a binary and its third-party components.
type inventory struct {
	module     string
	sha256     [sha256.Size]byte
	components []component
}

// component is Go's standard library, a Go module or an npm package.
type component struct {
	name, version string
	purl          string // the package URL
	goSum         string // a module's checksum in go.sum
	licenses      []string
	files         []licenseFile
}

// toolchain holds the values of `go env` that locate the source code of the components.
type toolchain struct{ GOROOT, GOMODCACHE, GOVERSION string }

// Documents returns the license texts and the SBOM of a binary that this host has built. source is the
// repository's root directory. Documents fails if a component has no known license.
func Documents(source, binary, version string, date time.Time) (layout.Documents, error) {
	v, err := read(source, binary)
	if err != nil {
		return layout.Documents{}, err
	}
	sbom, err := v.sbom(version, date)
	return layout.Documents{Licenses: v.licenses(), SBOM: sbom}, err
}

func read(source, binary string) (*inventory, error) {
	info, err := buildinfo.ReadFile(binary)
	if err != nil {
		return nil, err
	}
	content, err := os.ReadFile(binary)
	if err != nil {
		return nil, err
	}
	env := exec.Command("go", "env", "-json", "GOROOT", "GOMODCACHE", "GOVERSION")
	env.Dir, env.Stderr = source, os.Stderr
	out, err := env.Output()
	if err != nil {
		return nil, fmt.Errorf("go env: %w", err)
	}
	var tools toolchain
	err = json.Unmarshal(out, &tools)
	if err != nil {
		return nil, fmt.Errorf("go env: %w", err)
	}
	modules, err := goComponents(info, tools)
	if err != nil {
		return nil, err
	}
	var packages []component
	for _, file := range webLicenses {
		listed, err := webComponents(filepath.Join(source, file))
		if err != nil {
			return nil, err
		}
		packages = append(packages, listed...)
	}
	return &inventory{module: info.Main.Path, sha256: sha256.Sum256(content), components: append(modules, packages...)}, nil
}

// goComponents returns the standard library and the linked modules, in the order of the build info.
func goComponents(info *debug.BuildInfo, tools toolchain) (list []component, err error) {
	if info.GoVersion != tools.GOVERSION {
		return nil, fmt.Errorf("the binary was built with %s, but the toolchain is %s", info.GoVersion, tools.GOVERSION)
	}
	// The other directories of GOROOT hold tools, which are not linked.
	version, _, _ := strings.Cut(strings.TrimPrefix(info.GoVersion, "go"), " ")
	std := component{name: "stdlib", version: version, purl: "pkg:golang/stdlib@" + version}
	errs := []error{std.readLicenses(tools.GOROOT, false)}
	list = append(list, std)
	for _, m := range info.Deps {
		if m.Replace != nil {
			m = m.Replace
		}
		c := component{name: m.Path, version: m.Version, goSum: m.Sum, purl: "pkg:golang/" + m.Path + "@" + strings.ReplaceAll(m.Version, "+", "%2B")}
		errs = append(errs, c.readLicenses(filepath.Join(tools.GOMODCACHE, cacheName(m.Path+"@"+m.Version)), true))
		list = append(list, c)
	}
	return list, errors.Join(errs...)
}

// cacheName returns a module's directory in the module cache, which writes "A" as "!a".
func cacheName(module string) string {
	var name strings.Builder
	for _, r := range module {
		if unicode.IsUpper(r) {
			name.WriteByte('!')
		}
		name.WriteRune(unicode.ToLower(r))
	}
	return name.String()
}

// webComponents reads a file in which each license follows a line "== NAME VERSION ==".
func webComponents(path string) (list []component, err error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	for _, section := range strings.Split("\n"+string(text), "\n== ")[1:] {
		title, license, _ := strings.Cut(section, " ==\n")
		name, version, _ := strings.Cut(title, " ")
		c := component{
			name: name, version: version, purl: "pkg:npm/" + strings.ReplaceAll(name, "@", "%40") + "@" + version,
			licenses: identify(license), files: []licenseFile{{"LICENSE", license}},
		}
		if len(c.licenses) == 0 {
			return nil, fmt.Errorf("%s: %s has no known license", path, title)
		}
		list = append(list, c)
	}
	if len(list) == 0 {
		return nil, fmt.Errorf("%s lists no package", path)
	}
	return list, nil
}
