package main

import (
	"compress/gzip"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/moldau/moldau/tools/dist/layout"
)

// archive writes a tar.gz with the binary and its related files in one directory.
func (r *release) archive(t target, binary string, documents layout.Documents) error {
	dir := "moldau_" + r.version + "_" + t.os + "_" + t.arch
	samples, err := os.ReadDir(files + "/config")
	if err != nil {
		return err
	}
	// Kafka's quick start expects the scripts in bin and the sample files in config.
	kafka := append([]layout.Entry{{Name: dir + "/bin/", Mode: 0o755}, {Name: dir + "/config/", Mode: 0o755}}, layout.Links(dir+"/bin", r.tools, "../moldau")...)
	for _, sample := range samples {
		kafka = append(kafka, layout.Entry{Name: dir + "/config/" + sample.Name(), Mode: 0o644, From: files + "/config/" + sample.Name()})
	}
	file, err := os.Create(r.path(t.os + "_" + t.arch + ".tar.gz"))
	if err != nil {
		return err
	}
	zipped := gzip.NewWriter(file)
	err = layout.WriteTar(zipped, r.date, slices.Concat([]layout.Entry{
		{Name: dir + "/", Mode: 0o755},
		{Name: dir + "/moldau", Mode: 0o755, From: binary},
		{Name: dir + "/LICENSE", Mode: 0o644, From: "LICENSE"},
		{Name: dir + "/README.md", Mode: 0o644, From: "README.md"},
		{Name: dir + "/server.properties", Mode: 0o644, From: files + "/server.properties"},
		{Name: dir + "/moldau.service", Mode: 0o644, From: files + "/moldau.service"},
	}, documents.Entries(dir), kafka))
	return errors.Join(err, zipped.Close(), file.Close())
}

// sums writes the checksums of all release files.
func (r *release) sums() error {
	names, err := filepath.Glob(filepath.Join(r.out, "moldau*"))
	if err != nil {
		return err
	}
	text := ""
	for _, name := range names {
		content, err := os.ReadFile(name)
		if err != nil {
			return err
		}
		text += fmt.Sprintf("%x  %s\n", sha256.Sum256(content), filepath.Base(name))
	}
	return os.WriteFile(filepath.Join(r.out, "SHA256SUMS"), []byte(text), 0o644)
}
