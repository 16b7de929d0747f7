package durable

import (
	"cmp"
	"errors"
	"io/fs"

	"github.com/moldau/moldau/disk/vfs"
)

// TruncateTo truncates a file to size if it exists and is longer.
func TruncateTo(fsys vfs.FS, name string, size int64) error {
	f, err := fsys.Open(name)
	if err != nil {
		return IgnoreMissing(err)
	}
	have, err := f.Size()
	if err == nil && have > size {
		err = f.Truncate(size)
	}
	return cmp.Or(err, f.Close())
}

func IgnoreMissing(err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

// IgnoreGoneOrFull ignores the errors of a concurrently deleted file and of a full disk. Use it for
// files that can be rebuilt.
func IgnoreGoneOrFull(err error) error {
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, vfs.ErrNoSpace) {
		return nil
	}
	return err
}

// AppendTo writes b at offset off of a file, and creates the file if it is missing.
func AppendTo(fsys vfs.FS, name string, b []byte, off int64, evenEmpty bool) error {
	if len(b) == 0 && !evenEmpty {
		return nil
	}
	f, err := OpenOrCreate(fsys, name)
	if err != nil {
		return err
	}
	if len(b) > 0 {
		_, err = f.WriteAt(b, off)
	}
	return cmp.Or(err, f.Close())
}

// OpenOrCreate opens a file, and creates it if it is missing.
func OpenOrCreate(fsys vfs.FS, name string) (vfs.File, error) {
	f, err := fsys.Open(name)
	if errors.Is(err, fs.ErrNotExist) {
		return fsys.Create(name)
	}
	return f, err
}
