package bootstrap

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"strings"

	"github.com/moldau/moldau/broker/metadata/historyid"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/disk/vfs"
)

// A broker stores no metadata. Without historyFile, it could start with the metadata of former voters,
// and would truncate the records of the leader epochs that they do not know.

const (
	// historyFile is the file in the metadata directory that has the cluster ID and the history ID.
	historyFile = "moldau.history"
	// historyFileBytesMax limits the read of historyFile.
	historyFileBytesMax = 1 << 10
)

// drawHistory returns the random part of the history ID for a recovery from an image.
func (f *Finder) drawHistory(img *metaimage.Image) uint64 {
	if img.Outdated() {
		return 0
	}
	var random [8]byte
	f.Entropy.Read(random[:])
	return max(binary.BigEndian.Uint64(random[:]), 1)
}

// ReadHistory returns the history in which the node has last run, or the zero ID.
func ReadHistory(fsys vfs.FS, dir, clusterID string) (historyid.ID, error) {
	path := dir + "/" + historyFile
	text, err := vfs.ReadFile(fsys, path, historyFileBytesMax)
	if errors.Is(err, fs.ErrNotExist) {
		return historyid.ID{}, nil
	}
	if err != nil {
		return historyid.ID{}, err
	}
	cluster, rest, _ := strings.Cut(strings.TrimSpace(string(text)), " ")
	id, err := historyid.Parse(rest)
	if err != nil {
		return historyid.ID{}, fmt.Errorf("%s is corrupt: %w: check that no former voter runs, and delete the file", path, err)
	}
	if cluster != clusterID {
		return historyid.ID{}, nil
	}
	return id, nil
}

// WriteHistory stores the history of an image, unless the node has stored it before. A full disk does
// not prevent the start, and the next start tries again.
func WriteHistory(fsys vfs.FS, dir string, img *metaimage.Image, stored historyid.ID) error {
	id := historyid.Of(img)
	if id == stored || id.Random == 0 {
		return nil
	}
	// Guarantee: the node knows its history before its logs have a leader epoch of that history.
	err := vfs.ReplaceFile(fsys, dir, historyFile, fmt.Appendln(nil, img.ClusterID(), id))
	if err != nil && !errors.Is(err, vfs.ErrNoSpace) {
		return fmt.Errorf("write %s/%s: %w", dir, historyFile, err)
	}
	return nil
}
