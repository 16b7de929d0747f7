package restore

import (
	"errors"
	"io/fs"
	"strings"

	"github.com/moldau/moldau/disk/vfs"
)

// stageFile holds a node's Stage in its metadata directory.
const stageFile = "moldau.restore"

// Stage is a node's progress through a restore.
type Stage string

// The stages of a restore.
const (
	NotStarted Stage = ""
	Started    Stage = "started"
	Completed  Stage = "completed"
)

// ReadStage returns the stage that WriteStage has recorded in a directory.
func ReadStage(fsys vfs.FS, dir string) (Stage, error) {
	const bytesMax = 1 << 10
	switch b, err := vfs.ReadFile(fsys, dir+"/"+stageFile, bytesMax); {
	case errors.Is(err, fs.ErrNotExist):
		return NotStarted, nil
	case Stage(strings.TrimSpace(string(b))) == Started:
		return Started, err
	default: // a node that has run for years must start although the file is corrupt
		return Completed, err
	}
}

// WriteStage durably records the stage.
func WriteStage(fsys vfs.FS, dir string, s Stage) error {
	return writeFile(fsys, dir, stageFile, []byte(s+"\n"))
}

// writeFile makes a small file durable, together with all other entries of its directory.
func writeFile(fsys vfs.FS, dir, name string, data []byte) error {
	return vfs.ReplaceFile(fsys, dir, name, data)
}
