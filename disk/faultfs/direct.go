package faultfs

import (
	"errors"
	"fmt"

	"github.com/moldau/moldau/disk/vfs"
)

var _ vfs.DirectFS = (*FS)(nil)

// as returns inner as a T, or an error if it does not implement T.
func as[T any](inner any) (T, error) {
	t, ok := inner.(T)
	if !ok {
		return t, fmt.Errorf("direct I/O on %T: %w", inner, errors.ErrUnsupported)
	}
	return t, nil
}

// CheckDirect implements vfs.DirectFS. No rule applies to it.
func (fsys *FS) CheckDirect(dir string) error {
	inner, err := as[vfs.DirectFS](fsys.inner)
	if err != nil {
		return err
	}
	return inner.CheckDirect(dir)
}

// Allocate implements vfs.DirectFS.
func (fsys *FS) Allocate(n int) (memory []byte, free func(), err error) {
	inner, err := as[vfs.DirectFS](fsys.inner)
	if err != nil {
		return nil, nil, err
	}
	return inner.Allocate(n)
}

// OpenDirect implements vfs.DirectFS.
func (fsys *FS) OpenDirect(name string, mode vfs.DirectMode) (vfs.DirectFile, error) {
	inner, err := as[vfs.DirectFS](fsys.inner)
	if err != nil {
		return nil, err
	}
	if err := fsys.fault(OpOpen, name); err != nil {
		return nil, err
	}
	f, err := inner.OpenDirect(name, mode)
	if err != nil {
		return nil, err
	}
	return &directFile{DirectFile: f, fsys: fsys, name: name, mode: mode}, nil
}

// directFile wraps a file that is open for direct writes.
type directFile struct {
	vfs.DirectFile
	fsys *FS
	name string
	mode vfs.DirectMode
}

// WriteAt implements io.WriterAt.
func (f *directFile) WriteAt(p []byte, off int64) (n int, err error) {
	part, fault := f.fsys.rules.apply(call{op: OpWrite, name: f.name})
	if fault != nil {
		if part = min(int64(len(p)), part-part%vfs.PageBytes); part > 0 {
			n, err = f.DirectFile.WriteAt(p[:part], off)
		}
		return n, errors.Join(writeFailed(f.name, fault), err)
	}
	if f.mode == vfs.Synchronous {
		if err := f.fsys.fault(OpSync, f.name); err != nil {
			return 0, err
		}
	}
	return f.DirectFile.WriteAt(p, off)
}

// Reserve implements vfs.Reserver.
func (f *file) Reserve(off, n int64) error {
	inner, err := as[vfs.Reserver](f.inner)
	if err != nil {
		return err
	}
	if err := f.fsys.fault(OpReserve, f.inner.Name()); err != nil {
		return err
	}
	return inner.Reserve(off, n)
}
