package simfs

import (
	"github.com/moldau/moldau/disk/memfs"
	"github.com/moldau/moldau/disk/vfs"
)

var _ vfs.DirectFS = (*FS)(nil)

// CheckDirect implements vfs.DirectFS. Config.Direct decides the result.
func (fsys *FS) CheckDirect(dir string) error {
	return fsys.inspect(OpStat, dir, func() error { return fsys.inner.CheckDirect(dir) })
}

// Allocate implements vfs.DirectFS.
func (fsys *FS) Allocate(n int) (memory []byte, free func(), err error) {
	return fsys.inner.Allocate(n)
}

// OpenDirect implements vfs.DirectFS.
func (fsys *FS) OpenDirect(name string, mode vfs.DirectMode) (f vfs.DirectFile, err error) {
	err = fsys.inspect(OpOpen, name, func() error {
		inner, err := fsys.inner.OpenDirect(name, mode)
		if err != nil {
			return err
		}
		stager := inner.(memfs.Stager)
		f = &directFile{file: fsys.wrap(stager.File()), stager: stager, mode: mode}
		return nil
	})
	return f, err
}

// directFile is a file that is open for direct writes.
type directFile struct {
	file   *file // the same handle as stager
	stager memfs.Stager
	mode   vfs.DirectMode
}

// WriteAt implements io.WriterAt.
func (d *directFile) WriteAt(p []byte, off int64) (int, error) {
	w, err := d.stager.Begin(p, off)
	if err != nil {
		return 0, err
	}
	defer w.End()
	f := d.file
	n, err := f.write([][]byte{p}, off, w.Put)
	if err != nil || d.mode == vfs.Volatile {
		return int(n), err
	}
	// After a failure the bytes stay unsynced, so any part of them may survive a power loss.
	if err = f.beginSync(); err == nil {
		err = w.Sync() // the caller states the guarantee
	}
	if err == nil {
		f.fsys.note(func(l ledger) { l.synced(f.raw.ID(), off, off+n) })
	}
	f.fsys.fence.Leave(OpSync, f.Name())
	return int(n), err
}

// Close implements io.Closer.
func (d *directFile) Close() error { return d.file.Close() }
