package main

import (
	"bytes"
	"io"
	"slices"

	"github.com/google/go-containerregistry/pkg/name"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/tarball"

	"github.com/moldau/moldau/tools/dist/layout"
)

// image writes a container image for `docker load`. Package layout defines its files.
func (r *release) image(t target, binary string, documents layout.Documents) error {
	shell, err := shellEntries(t.arch)
	if err != nil {
		return err
	}
	var files bytes.Buffer
	err = layout.WriteTar(&files, r.date, slices.Concat(layout.Image(".", binary, r.tools, documents), rootEntries(), shell))
	if err != nil {
		return err
	}
	layer, err := tarball.LayerFromOpener(func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(files.Bytes())), nil })
	if err != nil {
		return err
	}
	image, err := mutate.AppendLayers(empty.Image, layer)
	if err != nil {
		return err
	}
	image, err = mutate.ConfigFile(image, &v1.ConfigFile{
		OS: t.os, Architecture: t.arch, Created: v1.Time{Time: r.date}, RootFS: rootFS(image),
		Config: v1.Config{
			Cmd: []string{"moldau", "container"}, User: "appuser", WorkingDir: "/var/lib/kafka",
			Env:          []string{"PATH=/usr/bin:/opt/kafka/bin"},
			ExposedPorts: map[string]struct{}{"9092/tcp": {}, "9644/tcp": {}},
			Volumes:      map[string]struct{}{"/var/lib/kafka/data": {}, "/mnt/shared/config": {}, "/etc/kafka/secrets": {}},
			Labels:       map[string]string{"org.opencontainers.image.title": "moldau", "org.opencontainers.image.version": r.version, "org.opencontainers.image.licenses": "Apache-2.0 AND GPL-2.0-only AND GPL-3.0-or-later AND LGPL-2.1-or-later AND X11"},
		},
	})
	if err != nil {
		return err
	}
	tag, err := name.NewTag("moldau:" + r.version)
	if err != nil {
		return err
	}
	return tarball.WriteToFile(r.path(t.arch+".image.tar"), tag, image)
}

func rootFS(image v1.Image) v1.RootFS {
	file, err := image.ConfigFile()
	if err != nil {
		return v1.RootFS{}
	}
	return file.RootFS
}
