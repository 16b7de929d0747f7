package wrappers

import (
	"compress/gzip"
	"encoding/json"
	"errors"
	"io"
	"maps"
	"path/filepath"

	"github.com/moldau/moldau/tools/dist/layout"
)

func (p platform) npmSuffix() string { return p.npmOS + "-" + p.npmCPU }

// npmBinary writes the package with the binary for one platform.
func (r Release) npmBinary(b Binary, p platform) error {
	entries := append(b.Documents.Entries("package"),
		layout.Entry{Name: "package/bin/moldau", Mode: 0o755, From: b.Path})
	return r.npm("moldau-"+p.npmSuffix()+"-", entries, map[string]any{
		"name": "@moldau/" + p.npmSuffix(), "os": []string{p.npmOS}, "cpu": []string{p.npmCPU},
		"preferUnplugged": true, // Yarn must extract the binary
	})
}

// npmMain writes the package that users import. It has no install script.
func (r Release) npmMain(platforms []platform) error {
	entries, err := tree(filepath.Join(r.Root, sources, "node"), "package/", ".cjs", ".ts")
	if err != nil {
		return err
	}
	binaries := map[string]string{}
	for _, p := range platforms {
		binaries["@moldau/"+p.npmSuffix()] = r.Version
	}
	return r.npm("moldau-", entries, map[string]any{
		"name": "moldau", "main": "index.cjs", "types": "types.d.ts", "bin": map[string]string{"moldau": "cli.cjs"},
		"engines": map[string]string{"node": ">=26"}, "optionalDependencies": binaries,
	})
}

// npm writes a package with the file name that `npm pack` would choose.
func (r Release) npm(prefix string, entries []layout.Entry, fields map[string]any) error {
	maps.Copy(fields, map[string]any{
		"version": r.Version, "description": summary, "license": license, "homepage": homepage,
	})
	manifest, err := json.MarshalIndent(fields, "", "  ")
	if err != nil {
		return err
	}
	entries = append(entries,
		layout.Entry{Name: "package/package.json", Mode: 0o644, Text: string(manifest) + "\n"}, r.license("package"))
	return r.create(prefix+r.Version+".tgz", func(w io.Writer) error {
		zipped := gzip.NewWriter(w)
		return errors.Join(layout.WriteTar(zipped, r.Date, entries), zipped.Close())
	})
}
