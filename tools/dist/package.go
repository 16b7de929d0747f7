package main

import (
	"errors"
	"os"
	"path"
	"path/filepath"
	"strings"

	"github.com/goreleaser/nfpm/v2"
	_ "github.com/goreleaser/nfpm/v2/deb"
	contents "github.com/goreleaser/nfpm/v2/files"
	_ "github.com/goreleaser/nfpm/v2/rpm"

	"github.com/moldau/moldau/tools/dist/layout"
)

// pack writes a .deb or .rpm as defined by files/nfpm.yaml.
func (r *release) pack(t target, format, binary string, documents layout.Documents) error {
	// dpkg and rpm sort 1.0.0~dev before 1.0.0, and rpm allows no hyphen.
	version := strings.ReplaceAll(r.version, "-", "~")
	values := map[string]string{"GOARCH": t.arch, "VERSION": version, "BINARY": binary}
	config, err := nfpm.ParseFileWithEnvMapping(files+"/nfpm.yaml", func(name string) string { return values[name] })
	if err != nil {
		return err
	}
	info, err := config.Get(format)
	if err != nil {
		return err
	}
	for _, name := range r.tools {
		info.Contents = append(info.Contents, &contents.Content{Source: "/usr/bin/moldau", Destination: "/usr/lib/moldau/bin/" + name, Type: contents.TypeSymlink})
	}
	for _, e := range documents.Entries("/usr/share/doc/moldau") {
		source := filepath.Join(filepath.Dir(binary), path.Base(e.Name)) // nfpm reads only files
		err := os.WriteFile(source, []byte(e.Text), 0o644)
		if err != nil {
			return err
		}
		info.Contents = append(info.Contents, &contents.Content{Source: source, Destination: e.Name, FileInfo: &contents.ContentFileInfo{Mode: os.FileMode(e.Mode)}})
	}
	info.MTime = r.date
	info = nfpm.WithDefaults(info)
	packager, err := nfpm.Get(format)
	if err != nil {
		return err
	}
	file, err := os.Create(r.path(t.arch + "." + format))
	if err != nil {
		return err
	}
	return errors.Join(packager.Package(info, file), file.Close())
}
