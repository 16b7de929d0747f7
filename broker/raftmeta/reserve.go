package raftmeta

import (
	"errors"
	"io/fs"

	"github.com/moldau/moldau/disk/vfs"
	"github.com/moldau/moldau/internal/base/longlock"
)

const (
	// reserveName is the file in Folder that occupies the reserved space.
	reserveName = "moldau.reserve"
	// reserveSliceBytes is the space that is released in addition to the size of a write. It covers
	// the partly used blocks at both ends.
	reserveSliceBytes = 8 << 10
	// reserveShare divides the size of the disk to give the maximum size of the reserve.
	reserveShare = 32
)

// Reserve is disk space that only the Raft log and the vote may use. The changes that free a full
// disk, such as the deletion of a topic or the commit of an upload, must be stored first.
//
// A write that finds the disk full releases only as much space as it needs, because producers would
// take the rest. The file is rebuildable and is never synced. A Reserve is safe for concurrent use.
type Reserve struct {
	fsys  vfs.FS
	dir   string
	bytes int64
	used  chan struct{}
	mu    longlock.Lock // held while the file's size changes
}

// NewReserve returns the reserve of a metadata log directory, with a size of at most bytes.
func NewReserve(fsys vfs.FS, logDir string, bytes int64) *Reserve {
	return &Reserve{fsys: fsys, dir: logDir + "/" + Folder, bytes: bytes, used: make(chan struct{}, 1)}
}

// Used receives a value after a write has taken space from the reserve.
func (r *Reserve) Used() <-chan struct{} { return r.used }

// Fill grows the reserve to its size. It returns vfs.ErrNoSpace unless as much space remains free,
// so that it does not take the space that a log directory has released from its own reserve.
func (r *Reserve) Fill() (err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	usage, err := r.fsys.Usage(r.dir)
	if err != nil {
		return err
	}
	file, err := r.fsys.Open(r.dir + "/" + reserveName)
	if errors.Is(err, fs.ErrNotExist) {
		file, err = r.fsys.Create(r.dir + "/" + reserveName)
	}
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, file.Close()) }()
	size, err := file.Size()
	missing := min(r.bytes, usage.Total/reserveShare) - size
	switch {
	case err != nil || missing <= 0:
		return err
	case usage.Free < missing+r.bytes:
		return vfs.ErrNoSpace
	}
	_, err = file.WriteAt(make([]byte, missing), size)
	return err
}

// retry calls write, which needs about n bytes, until it does not fail for lack of space or the
// reserve is empty.
func (r *Reserve) retry(n int, write func() error) error {
	for {
		err := write()
		if !errors.Is(err, vfs.ErrNoSpace) || errors.Is(err, vfs.ErrNoFiles) || !r.release(int64(n)+reserveSliceBytes) {
			return err
		}
	}
}

// release frees up to n bytes, and reports whether it has freed any. After a failure, the caller's
// write reports the full disk.
func (r *Reserve) release(n int64) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	file, err := r.fsys.Open(r.dir + "/" + reserveName)
	if err != nil {
		return false
	}
	defer file.Close()
	size, err := file.Size()
	if err != nil || size == 0 || file.Truncate(max(size-n, 0)) != nil {
		return false
	}
	select {
	case r.used <- struct{}{}:
	default:
	}
	return true
}

// over returns a file system whose writes use the reserve. r may be nil.
func (r *Reserve) over(fsys vfs.FS) vfs.FS {
	if r == nil {
		return fsys
	}
	return reservedFS{fsys, r}
}

type reservedFS struct {
	vfs.FS
	r *Reserve
}

// Create implements vfs.FS.
func (f reservedFS) Create(name string) (vfs.File, error) { return f.open(f.FS.Create, name) }

// Open implements vfs.FS.
func (f reservedFS) Open(name string) (vfs.File, error) { return f.open(f.FS.Open, name) }

func (f reservedFS) open(open func(string) (vfs.File, error), name string) (file vfs.File, err error) {
	err = f.r.retry(0, func() (err error) {
		file, err = open(name)
		return err
	})
	if err != nil {
		return nil, err
	}
	return reservedFile{file, f.r}, nil
}

// Rename implements vfs.FS.
func (f reservedFS) Rename(oldName, newName string) error {
	return f.r.retry(0, func() error { return f.FS.Rename(oldName, newName) })
}

type reservedFile struct {
	vfs.File
	r *Reserve
}

// WriteAt implements vfs.File.
func (f reservedFile) WriteAt(b []byte, off int64) (n int, err error) {
	err = f.r.retry(len(b), func() (err error) {
		n, err = f.File.WriteAt(b, off)
		return err
	})
	return n, err
}
