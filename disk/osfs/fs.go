package osfs

import (
	"errors"
	"io/fs"
	"os"
	"syscall"

	"github.com/moldau/moldau/disk/vfs"
)

const (
	filePerm = 0o640 // other users must not read the data
	dirPerm  = 0o750
)

// New returns the host's file system.
func New() *FS { return &FS{} }

// Create implements vfs.FS.
func (*FS) Create(name string) (vfs.File, error) {
	return open(name, os.O_RDWR|os.O_CREATE|os.O_TRUNC)
}

// Open implements vfs.FS.
func (*FS) Open(name string) (vfs.File, error) { return open(name, os.O_RDWR) }

// OpenRead implements vfs.FS.
func (*FS) OpenRead(name string) (vfs.File, error) { return open(name, os.O_RDONLY) }

// Remove implements vfs.FS.
func (*FS) Remove(name string) error { return mapError(os.Remove(name)) }

// RemoveAll implements vfs.FS.
func (*FS) RemoveAll(name string) error { return mapError(os.RemoveAll(name)) }

// Rename implements vfs.FS.
func (*FS) Rename(oldName, newName string) error { return mapError(os.Rename(oldName, newName)) }

// MkdirAll implements vfs.FS.
func (*FS) MkdirAll(dir string) error { return mapError(os.MkdirAll(dir, dirPerm)) }

// List implements vfs.FS. It omits entries that are removed concurrently.
func (*FS) List(dir string) ([]vfs.Info, error) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, mapError(err)
	}
	infos := make([]vfs.Info, 0, len(entries))
	for _, entry := range entries {
		if entry.IsDir() { // needs no stat; a log directory has thousands of subdirectories
			infos = append(infos, vfs.Info{Name: entry.Name(), Dir: true})
			continue
		}
		info, err := entry.Info()
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return nil, err
		}
		infos = append(infos, toInfo(info))
	}
	return infos, nil
}

// Stat implements vfs.FS. It follows symbolic links.
func (*FS) Stat(name string) (vfs.Info, error) {
	info, err := os.Stat(name)
	if err != nil {
		return vfs.Info{}, err
	}
	return toInfo(info), nil
}

func toInfo(info fs.FileInfo) vfs.Info {
	out := vfs.Info{Name: info.Name(), Dir: info.IsDir(), ModTime: info.ModTime()}
	if !out.Dir {
		out.Size = info.Size()
	}
	return out
}

// SyncDir implements vfs.FS.
func (*FS) SyncDir(dir string) (err error) {
	f, err := os.Open(dir)
	if err != nil {
		return mapError(err)
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	return mapError(syncDir(f)) // the caller states the guarantee
}

// mapError wraps resource exhaustion errors in the corresponding vfs errors, and keeps the original
// error.
func mapError(err error) error {
	switch {
	case err == nil:
		return nil
	case isNoSpace(err):
		return &resourceError{kind: vfs.ErrNoSpace, cause: err}
	case errors.Is(err, syscall.EMFILE), errors.Is(err, syscall.ENFILE):
		return &resourceError{kind: vfs.ErrNoFiles, cause: err, advice: "; raise the open file limit with ulimit -n or systemd's LimitNOFILE"}
	}
	return err
}

// resourceError is a vfs error with its cause and advice for the operator.
type resourceError struct {
	kind, cause error
	advice      string
}

func (e *resourceError) Error() string   { return e.cause.Error() + e.advice }
func (e *resourceError) Unwrap() []error { return []error{e.kind, e.cause} }
