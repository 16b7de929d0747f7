package wrappers

import (
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"io"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/moldau/moldau/tools/dist/layout"
)

const wheelMetadata = `Metadata-Version: 2.4
Name: moldau
Version: %s
Summary: ` + summary + `
Project-URL: Homepage, ` + homepage + `
License-Expression: ` + license + `
License-File: LICENSE
License-File: THIRD-PARTY-LICENSES
Classifier: Framework :: Pytest
Classifier: Typing :: Typed
Requires-Python: >=3.14
`

const entryPoints = "[pytest11]\nmoldau = moldau.pytest_plugin\n"

// pythonVersion returns a version in the normalized form of PEP 440.
func pythonVersion(version string) (string, error) {
	const syntax = `^(\d+\.\d+\.\d+)(?:-(alpha|beta|rc|dev)\.?(\d*)(?:\.(g[0-9a-f]+))?)?$`
	parts := regexp.MustCompile(syntax).FindStringSubmatch(version)
	if parts == nil {
		return "", fmt.Errorf("version %s has no form for Python: use one such as 1.2.3 or 1.2.3-rc1", version)
	}
	result, phase, number, commit := parts[1], parts[2], parts[3], parts[4]
	if phase != "" {
		result += map[string]string{"alpha": "a", "beta": "b", "rc": "rc", "dev": ".dev"}[phase] + number
	}
	if phase != "" && number == "" {
		result += "0"
	}
	if commit != "" {
		result += "+" + commit
	}
	return result, nil
}

// wheel writes a wheel. The installer puts its binary among the environment's scripts.
func (r Release) wheel(b Binary, p platform) error {
	version, err := pythonVersion(r.Version)
	if err != nil {
		return err
	}
	entries, err := tree(filepath.Join(r.Root, sources, "python/moldau"), "moldau/", ".py", ".typed")
	if err != nil {
		return err
	}
	name := "moldau-" + version
	info := name + ".dist-info"
	tags := "Wheel-Version: 1.0\nGenerator: moldau-dist\nRoot-Is-Purelib: false\n"
	for _, tag := range p.wheelTags {
		tags += "Tag: py3-none-" + tag + "\n"
	}
	entries = append(entries,
		layout.Entry{Name: name + ".data/scripts/moldau", Mode: 0o755, From: b.Path},
		layout.Entry{Name: info + "/METADATA", Mode: 0o644, Text: fmt.Sprintf(wheelMetadata, version)},
		layout.Entry{Name: info + "/WHEEL", Mode: 0o644, Text: tags},
		layout.Entry{Name: info + "/entry_points.txt", Mode: 0o644, Text: entryPoints},
		r.license(info+"/licenses"),
		layout.Entry{Name: info + "/licenses/THIRD-PARTY-LICENSES", Mode: 0o644, Text: b.Documents.Licenses},
		layout.Entry{Name: info + "/sboms/sbom.cdx.json", Mode: 0o644, Text: b.Documents.SBOM},
	)
	record := ""
	for _, e := range entries {
		content, err := e.Content()
		if err != nil {
			return err
		}
		sum := sha256.Sum256(content)
		record += fmt.Sprintf("%s,sha256=%s,%d\n", e.Name, base64.RawURLEncoding.EncodeToString(sum[:]), len(content))
	}
	entries = append(entries, layout.Entry{Name: info + "/RECORD", Mode: 0o644, Text: record + info + "/RECORD,,\n"})
	return r.create(name+"-py3-none-"+strings.Join(p.wheelTags, ".")+".whl", func(w io.Writer) error {
		return layout.WriteZip(w, r.Date, entries, "")
	})
}
