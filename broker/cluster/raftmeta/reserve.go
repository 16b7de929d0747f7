package raftmeta

import (
	"errors"
	"io/fs"
	"math"
	"sync/atomic"

	"github.com/moldau/moldau/disk/vfs"
	"github.com/moldau/moldau/internal/base/longlock"
)

const (
	// reserveName is the file in Folder that occupies the reserved space.
	reserveName = "moldau.reserve"
	// reserveSliceBytes is the space that is released in addition to the size of a write. It covers
	// the partly used blocks at both ends.
	reserveSliceBytes = 8 << 10
	// reserveShare divides the size of the disk to give the maximum size of the reserve, apart from its room
	// for snapshots.
	reserveShare = 32
	// compactShare and logShare divide the size of the reserve. They give the growth of the log between
	// two compactions while the reserve is short, and the part that snapshots may not use.
	compactShare = 16
	logShare     = 4
	// growthStepBytes is the growth of the log after which the reserve grows too.
	growthStepBytes = 256 << 10
)

// Reserve is disk space that only the Raft store may use. The changes that free a full disk, such as
// the deletion of a topic or the commit of an upload, must be stored first (ADR 0085).
//
// A write that finds the disk full releases only as much space as it needs, because producers would
// take the rest. While the reserve is short, the log is compacted early, and the space of removed
// files returns to the reserve. The file is rebuildable and is never synced. A Reserve is safe for
// concurrent use.
type Reserve struct {
	fsys  vfs.FS
	dir   string
	bytes int64
	used  chan struct{}
	mu    longlock.Lock // held while the file's size changes

	snapshotBytes atomic.Int64 // size of the newest snapshot
	growthBytes   atomic.Int64 // size of the records after that snapshot, rounded down
	target        atomic.Int64 // size of the full reserve; 0 until it is known
	short         atomic.Bool  // the last Fill failed, or space was released since
}

// NewReserve returns the reserve of a metadata log directory. Its size is at most bytes, plus room
// for snapshots.
func NewReserve(fsys vfs.FS, logDir string, bytes int64) *Reserve {
	return &Reserve{fsys: fsys, dir: logDir + "/" + Folder, bytes: bytes, used: make(chan struct{}, 1)}
}

// Used receives a value when the reserve may be smaller than it should be.
func (r *Reserve) Used() <-chan struct{} { return r.used }

func (r *Reserve) signal() {
	select {
	case r.used <- struct{}{}:
	default:
	}
}

// Fill grows the reserve to its size. It returns vfs.ErrNoSpace unless as much space remains free,
// so that it does not take the space that a log directory has released from its own reserve.
func (r *Reserve) Fill() error {
	return r.change(func(file vfs.File, size, free int64) (err error) {
		switch missing := r.target.Load() - size; {
		case missing <= 0:
		case free < missing+r.bytes:
			err = vfs.ErrNoSpace
		default:
			_, err = vfs.Occupy(file, size, missing)
		}
		r.short.Store(errors.Is(err, vfs.ErrNoSpace))
		return err
	})
}

// change opens the file and passes it to do, with its size and the free space of the disk.
func (r *Reserve) change(do func(file vfs.File, size, free int64) error) (err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	usage, err := r.fsys.Usage(r.dir)
	if err != nil {
		return err
	}
	nextSnapshot := r.snapshotBytes.Load() + r.growthBytes.Load()
	r.target.Store(min(r.bytes, usage.Total/reserveShare) + 2*nextSnapshot)
	file, err := r.fsys.Open(r.dir + "/" + reserveName)
	if errors.Is(err, fs.ErrNotExist) {
		file, err = r.fsys.Create(r.dir + "/" + reserveName)
	}
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, file.Close()) }()
	size, err := file.Size()
	if err != nil {
		return err
	}
	return do(file, size, usage.Free)
}

// noteSnapshot makes room for the successor of a snapshot. r may be nil.
func (r *Reserve) noteSnapshot(bytes int64) {
	if r != nil && r.snapshotBytes.Swap(bytes) < bytes {
		r.signal()
	}
}

// compactBytes returns the growth after which the log must be compacted to spare the reserve. It is
// unlimited unless the reserve is short. r may be nil.
func (r *Reserve) compactBytes() int64 {
	if r == nil || !r.short.Load() {
		return math.MaxInt64
	}
	return max(r.target.Load()/compactShare, 2*reserveSliceBytes)
}

// retry calls write, which needs about n bytes, until it does not fail for lack of space or the
// reserve is empty. A snapshot leaves a part of the reserve to the log.
func (r *Reserve) retry(n int, snapshot bool, write func() error) error {
	for released := int64(0); ; released += int64(n) + reserveSliceBytes {
		err := write()
		if !vfs.IsFull(err) || !r.release(int64(n)+reserveSliceBytes, snapshot) {
			r.reclaim(released)
			return err
		}
	}
}

// release frees up to n bytes, and reports whether it has freed any. After a failure, the caller's
// write reports the full disk.
func (r *Reserve) release(n int64, snapshot bool) bool {
	err := r.change(func(file vfs.File, size, _ int64) error {
		kept := int64(0)
		if snapshot {
			kept = r.target.Load() / logShare
		}
		if size <= kept {
			return vfs.ErrNoSpace
		}
		r.short.Store(true)
		r.signal()
		return file.Truncate(max(size-n, kept))
	})
	return err == nil
}

// reclaim takes back up to n bytes that the store has just left unused, before producers find them.
func (r *Reserve) reclaim(n int64) {
	if n == 0 || !r.short.Load() {
		return
	}
	_ = r.change(func(file vfs.File, size, free int64) (err error) { // after a failure, Fill makes up for it
		n = min(n, r.target.Load()-size)
		if _, ok := file.(vfs.Occupier); !ok { // btrfs reports released space only after its next commit
			n = min(n, free)
		}
		if n > 0 {
			_, err = vfs.Occupy(file, size, n)
		}
		return err
	})
}

// over returns a file system whose writes use the reserve. r may be nil.
func (r *Reserve) over(fsys vfs.FS, snapshots bool) vfs.FS {
	if r == nil {
		return fsys
	}
	return reservedFS{fsys, r, snapshots}
}

type reservedFS struct {
	vfs.FS
	r         *Reserve
	snapshots bool
}

// Remove implements vfs.FS.
func (f reservedFS) Remove(name string) error {
	defer f.r.reclaim(math.MaxInt64)
	return f.FS.Remove(name)
}

// Create implements vfs.FS.
func (f reservedFS) Create(name string) (vfs.File, error) { return f.open(f.FS.Create, name) }

// Open implements vfs.FS.
func (f reservedFS) Open(name string) (vfs.File, error) { return f.open(f.FS.Open, name) }

func (f reservedFS) open(open func(string) (vfs.File, error), name string) (file vfs.File, err error) {
	err = f.r.retry(0, f.snapshots, func() (err error) {
		file, err = open(name)
		return err
	})
	if err != nil {
		return nil, err
	}
	return reservedFile{file, f.r, f.snapshots}, nil
}

// Rename implements vfs.FS.
func (f reservedFS) Rename(oldName, newName string) error {
	return f.r.retry(0, f.snapshots, func() error { return f.FS.Rename(oldName, newName) })
}

type reservedFile struct {
	vfs.File
	r         *Reserve
	snapshots bool
}

// Close implements vfs.File. It frees the space of a file that was replaced.
func (f reservedFile) Close() error {
	defer f.r.reclaim(math.MaxInt64)
	return f.File.Close()
}

// WriteAt implements vfs.File.
func (f reservedFile) WriteAt(b []byte, off int64) (n int, err error) {
	err = f.r.retry(len(b), f.snapshots, func() (err error) {
		n, err = f.File.WriteAt(b, off)
		return err
	})
	return n, err
}

// NoteGrowth reports the bytes of the records after the newest snapshot. The next snapshot can be larger by
// as much, so the reserve makes room for them.
func (st *Store) NoteGrowth(bytes int64) {
	r := st.Log.reserve
	bytes -= bytes % growthStepBytes
	if r != nil && r.growthBytes.Swap(bytes) < bytes {
		r.signal()
	}
}

// CompactBytes returns the number of record bytes after which a full disk requires a snapshot and
// DropCovered. It is unlimited while the disk has room.
func (st *Store) CompactBytes() int64 { return st.Log.reserve.compactBytes() }

// DropCovered removes the entries that the newest snapshot covers, except the last. Raft would keep
// them for lagging voters, which then need the snapshot instead.
func (st *Store) DropCovered() error {
	return st.Log.DeleteRange(1, max(st.Snapshots.LatestIndex(), 1)-1)
}
