package simfs

import (
	"errors"
	"io"
	"io/fs"
	"sync"
	"sync/atomic"

	"github.com/moldau/moldau/disk/memfs"
	"github.com/moldau/moldau/disk/vfs"
	"github.com/moldau/moldau/internal/simhook/simcore"
)

// The calls that a fence sees, with the name of the file or directory.
const (
	OpCreate    simcore.Op = "disk.create"
	OpOpen      simcore.Op = "disk.open"
	OpRead      simcore.Op = "disk.read"
	OpWrite     simcore.Op = "disk.write" // WriteAt and WriteVecAt
	OpReserve   simcore.Op = "disk.reserve"
	OpTruncate  simcore.Op = "disk.truncate"
	OpSync      simcore.Op = "disk.sync" // also the second half of a synchronous write
	OpRemove    simcore.Op = "disk.remove"
	OpRemoveAll simcore.Op = "disk.removeall"
	OpRename    simcore.Op = "disk.rename" // with the new name
	OpMkdirAll  simcore.Op = "disk.mkdirall"
	OpList      simcore.Op = "disk.list"
	OpStat      simcore.Op = "disk.stat"
	OpSyncDir   simcore.Op = "disk.syncdir"
	OpLock      simcore.Op = "disk.lock"
	OpUsage     simcore.Op = "disk.usage"
	OpClose     simcore.Op = "disk.close"
)

// FS is one incarnation's view of a disk. Disk.Mount creates it.
type FS struct {
	disk  *Disk
	fence *simcore.Fence
	inner *memfs.FS
	open  atomic.Int64 // files and locks
}

func pathError(op, name string, err error) error {
	return &fs.PathError{Op: op, Path: name, Err: err}
}

// mutate performs a call that changes directory entries.
func (fsys *FS) mutate(op simcore.Op, name string, do func() error) error {
	err := fsys.begin(op, name)
	if err == nil && fsys.disk.injects(NameError, name) {
		fsys.disk.hit(NameError, name)
		err = ErrIO
	}
	if err != nil {
		err = pathError(string(op), name, err)
	} else {
		err = do()
	}
	fsys.fence.Leave(op, name)
	return err
}

// inspect performs a call that changes neither entries nor contents.
func (fsys *FS) inspect(op simcore.Op, name string, do func() error) error {
	err := fsys.begin(op, name)
	if err != nil {
		err = pathError(string(op), name, err)
	} else {
		err = do()
	}
	fsys.fence.Leave(op, name)
	return err
}

// Create implements vfs.FS. It cannot create a new file on a full disk.
func (fsys *FS) Create(name string) (f vfs.File, err error) {
	err = fsys.mutate(OpCreate, name, func() error {
		if fsys.full(name) {
			return pathError(string(OpCreate), name, vfs.ErrNoSpace)
		}
		f, err = fsys.file(fsys.inner.Create(name))
		if err == nil {
			f.(*file).emptied()
		}
		return err
	})
	return f, err
}

// full reports whether the disk is full and has no file of that name.
func (fsys *FS) full(name string) bool {
	usage, err := fsys.inner.Usage("/")
	if err != nil || usage.Free > 0 {
		return false
	}
	if _, err = fsys.inner.Stat(name); !errors.Is(err, fs.ErrNotExist) {
		return false
	}
	fsys.disk.marks.full.Hit(fsys.disk.config.Node + ":" + name)
	return true
}

// file wraps an open file of the underlying file system.
func (fsys *FS) file(inner vfs.File, err error) (vfs.File, error) {
	if err != nil {
		return nil, err
	}
	return fsys.wrap(inner), nil
}

func (fsys *FS) wrap(inner vfs.File) *file {
	fsys.open.Add(1)
	return &file{fsys: fsys, inner: inner, raw: inner.(rawFile)}
}

// Open implements vfs.FS.
func (fsys *FS) Open(name string) (f vfs.File, err error) {
	err = fsys.inspect(OpOpen, name, func() error {
		f, err = fsys.file(fsys.inner.Open(name))
		return err
	})
	return f, err
}

// OpenRead implements vfs.FS.
func (fsys *FS) OpenRead(name string) (f vfs.File, err error) {
	err = fsys.inspect(OpOpen, name, func() error {
		f, err = fsys.file(fsys.inner.OpenRead(name))
		return err
	})
	return f, err
}

// Remove implements vfs.FS.
func (fsys *FS) Remove(name string) error {
	return fsys.mutate(OpRemove, name, func() error { return fsys.inner.Remove(name) })
}

// RemoveAll implements vfs.FS.
func (fsys *FS) RemoveAll(name string) error {
	return fsys.mutate(OpRemoveAll, name, func() error { return fsys.inner.RemoveAll(name) })
}

// Rename implements vfs.FS.
func (fsys *FS) Rename(oldName, newName string) error {
	return fsys.mutate(OpRename, newName, func() error { return fsys.inner.Rename(oldName, newName) })
}

// MkdirAll implements vfs.FS.
func (fsys *FS) MkdirAll(dir string) error {
	return fsys.mutate(OpMkdirAll, dir, func() error { return fsys.inner.MkdirAll(dir) })
}

// List implements vfs.FS.
func (fsys *FS) List(dir string) (infos []vfs.Info, err error) {
	err = fsys.inspect(OpList, dir, func() error {
		infos, err = fsys.inner.List(dir)
		return err
	})
	return infos, err
}

// Stat implements vfs.FS.
func (fsys *FS) Stat(name string) (info vfs.Info, err error) {
	err = fsys.inspect(OpStat, name, func() error {
		info, err = fsys.inner.Stat(name)
		return err
	})
	return info, err
}

// SyncDir implements vfs.FS. A failed SyncDir drops nothing.
func (fsys *FS) SyncDir(dir string) error {
	return fsys.mutate(OpSyncDir, dir, func() error { return fsys.inner.SyncDir(dir) }) // the caller states the guarantee
}

// Lock implements vfs.FS. A crash releases the lock.
func (fsys *FS) Lock(name string) (c io.Closer, err error) {
	err = fsys.inspect(OpLock, name, func() error {
		c, err = fsys.inner.Lock(name)
		return err
	})
	if err != nil {
		return nil, err
	}
	fsys.open.Add(1)
	return &lock{fsys: fsys, name: name, inner: c}, nil
}

// lock is a held lock.
type lock struct {
	fsys  *FS
	name  string
	inner io.Closer
	once  sync.Once // decrements the open count
}

// Close releases the lock. Further calls do nothing.
func (l *lock) Close() error {
	l.fsys.fence.Enter(OpClose, l.name)
	err := l.inner.Close()
	l.once.Do(func() { l.fsys.open.Add(-1) })
	l.fsys.fence.Leave(OpClose, l.name)
	return err
}

// Usage implements vfs.FS.
func (fsys *FS) Usage(dir string) (usage vfs.Usage, err error) {
	err = fsys.inspect(OpUsage, dir, func() error {
		usage, err = fsys.inner.Usage(dir)
		return err
	})
	return usage, err
}

// ReadStored implements vfs.StoredReader. It is supported only with Config.CopyOnWrite.
func (fsys *FS) ReadStored(name string, p []byte, off int64) (n int, err error) {
	if !fsys.disk.config.CopyOnWrite {
		return 0, errors.ErrUnsupported
	}
	f, err := fsys.OpenRead(name)
	if err != nil {
		return 0, err
	}
	err = errors.Join(f.Sync(), f.Close()) // the caller states the guarantee
	if err != nil {
		return 0, err
	}
	err = fsys.inspect(OpRead, name, func() error {
		n, err = fsys.inner.ReadStored(name, p, off)
		return err
	})
	return n, err
}
