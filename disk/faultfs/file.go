package faultfs

import (
	"fmt"

	"github.com/moldau/moldau/disk/vfs"
)

// file wraps an open file. It deliberately exposes no descriptor.
type file struct {
	fsys  *FS
	inner vfs.File
}

// ReadAt implements io.ReaderAt.
func (f *file) ReadAt(p []byte, off int64) (int, error) {
	if err := f.fsys.faulty(call{OpRead, f.inner.Name(), off, off + int64(len(p))}); err != nil {
		return 0, err
	}
	return f.inner.ReadAt(p, off)
}

// WriteAt implements io.WriterAt.
func (f *file) WriteAt(p []byte, off int64) (int, error) {
	part, fault := f.fsys.rules.apply(call{op: OpWrite, name: f.inner.Name()})
	if fault == nil {
		return f.inner.WriteAt(p, off)
	}
	n, err := f.inner.WriteAt(p[:min(int64(len(p)), part)], off)
	if err == nil {
		err = writeFailed(f.inner.Name(), fault)
	}
	return n, err
}

// WriteVecAt implements vfs.File.
func (f *file) WriteVecAt(bufs [][]byte, off int64) (int64, error) {
	part, fault := f.fsys.rules.apply(call{op: OpWrite, name: f.inner.Name()})
	if fault == nil {
		return f.inner.WriteVecAt(bufs, off)
	}
	var done int64
	for _, b := range bufs {
		n, err := f.inner.WriteAt(b[:min(int64(len(b)), part-done)], off+done)
		done += int64(n)
		if err != nil {
			return done, err
		}
	}
	return done, writeFailed(f.inner.Name(), fault)
}

func writeFailed(name string, fault error) error {
	return fmt.Errorf("%s %s: %w", OpWrite, name, fault)
}

// Truncate implements vfs.File.
func (f *file) Truncate(size int64) error {
	if err := f.fsys.fault(OpTruncate, f.inner.Name()); err != nil {
		return err
	}
	return f.inner.Truncate(size)
}

// Sync implements vfs.File.
func (f *file) Sync() error {
	if err := f.fsys.fault(OpSync, f.inner.Name()); err != nil {
		return err
	}
	return f.inner.Sync() // the caller states the guarantee
}

// Size implements vfs.File.
func (f *file) Size() (int64, error) { return f.inner.Size() }

// Name implements vfs.File.
func (f *file) Name() string { return f.inner.Name() }

// Close implements vfs.File.
func (f *file) Close() error { return f.inner.Close() }
