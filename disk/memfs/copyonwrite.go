package memfs

import (
	"errors"

	"github.com/moldau/moldau/disk/vfs"
)

var _ vfs.StoredReader = (*FS)(nil)

// SetCopyOnWrite makes a write need a free page for each page that it overwrites, as on btrfs and ZFS.
// It also turns off direct writes, which those file systems do not get.
func (fsys *FS) SetCopyOnWrite() {
	fsys.mu.Lock()
	defer fsys.mu.Unlock()
	fsys.copyOnWrite = true
	fsys.noDirect = true
}

// ReadStored implements vfs.StoredReader. It is supported only after SetCopyOnWrite.
func (fsys *FS) ReadStored(name string, p []byte, off int64) (n int, err error) {
	fsys.mu.RLock()
	supported := fsys.copyOnWrite
	fsys.mu.RUnlock()
	if !supported {
		return 0, errors.ErrUnsupported
	}
	f, err := fsys.OpenRead(name)
	if err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	if err := f.Sync(); err != nil { // the caller states the guarantee
		return 0, err
	}
	fsys.mu.RLock()
	defer fsys.mu.RUnlock()
	return f.(*file).node.base.readAt(p, off), nil
}
