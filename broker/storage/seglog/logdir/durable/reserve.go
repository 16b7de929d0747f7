package durable

import (
	"cmp"
	"errors"
	"sync/atomic"

	"github.com/moldau/moldau/disk/vfs"
	"github.com/moldau/moldau/internal/base/longlock"
)

// Reserve is the file system for the small writes that a log directory needs even on a full disk.
// Without them no log could be truncated and no journal block emptied, so nothing could be deleted
// to free space.
//
// Reserve keeps a file whose only purpose is to occupy space. A write that finds the disk full
// releases only as much of it as it needs, because producers and other programs would take the rest.
// The file takes back unused space after each such write, and after each removal or replacement of a
// file. The background lane refills the remainder. Records and new journal blocks never use the reserve.
type Reserve struct {
	vfs.FS // the underlying file system
	name   string

	mu   longlock.Lock // also held while the file is filled and while a write uses its space
	want int64         // target size of the file
	have int64         // current size; -1 until it is first checked
	err  error         // the first I/O error while space was released or taken back

	lent atomic.Int64 // released bytes that the file has not taken back; changes only while mu is held
}

const (
	// fillBytes is the size of each write that fills the file.
	fillBytes = 1 << 20
	// sliceBytes is the space that is released in addition to the size of a write. It covers the
	// partly used blocks at both ends.
	sliceBytes = 8 << 10
)

// ReserveFile is the name of the reserve file in the log directory.
const ReserveFile = "moldau.reserve"

// Hold sets the target size for the next Fill.
func (r *Reserve) Hold(bytes int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.want = bytes
}

// Err returns the first I/O error of the file that occurred during another call. That call cannot return
// it, because its own write, removal or renaming may have succeeded.
func (r *Reserve) Err() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.err
}

// Fill grows the file to its target size, as far as space allows. It also returns the result of Err.
func (r *Reserve) Fill() (err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.err != nil || r.have >= r.want {
		return r.err
	}
	f, err := OpenOrCreate(r.FS, r.name)
	if err != nil {
		return IgnoreGoneOrFull(err)
	}
	defer func() { err = cmp.Or(err, f.Close()) }()
	r.have, err = f.Size()
	if err != nil {
		return err
	}
	return r.grow(f, r.want)
}

// grow extends the file f to size, as far as space allows. The caller holds mu, and has set have.
func (r *Reserve) grow(f vfs.File, size int64) error {
	for r.have < size {
		n, err := vfs.Occupy(f, r.have, min(fillBytes, size-r.have))
		r.have += n
		r.lent.Store(max(r.lent.Load()-n, 0))
		if err != nil {
			return IgnoreGoneOrFull(err)
		}
	}
	return nil
}

// Whole reports whether the file has its target size.
func (r *Reserve) Whole() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.have >= r.want
}

// Insist calls write. While the disk is full, it releases a slice of the reserve and calls write again.
func (r *Reserve) Insist(write func() error) error { return r.insist(0, write) }

// insist is like Insist for a write of n bytes. n is 0 for a change of a directory.
func (r *Reserve) insist(n int64, write func() error) error {
	err := write()
	if !vfs.IsFull(err) {
		return err
	}
	defer r.reclaim()
	r.mu.Lock() // prevents a concurrent Fill
	defer r.mu.Unlock()
	for vfs.IsFull(err) {
		failed := r.release(n + sliceBytes)
		switch {
		case failed == nil:
			err = write()
		case errors.Is(failed, errEmpty) && n > 0:
			return err
		default:
			// The write may need the inode of the file, or the truncation may need space or a descriptor.
			r.have = -1
			r.lent.Store(0)
			gone := IgnoreMissing(r.FS.Remove(r.name))
			if gone != nil {
				return errors.Join(err, gone)
			}
			return write()
		}
	}
	return err
}

var errEmpty = errors.New("the reserve is empty")

// release frees up to n bytes. The caller holds mu.
func (r *Reserve) release(n int64) error {
	return r.resize(func(f vfs.File) error {
		if r.have == 0 {
			return errEmpty
		}
		n = min(n, r.have)
		r.have -= n
		r.lent.Add(n)
		return f.Truncate(r.have)
	})
}

// reclaim takes back released space before other writers find it.
func (r *Reserve) reclaim() {
	if r.lent.Load() == 0 {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	_ = r.resize(func(f vfs.File) error { return r.grow(f, r.have+r.lent.Load()) }) // Fill makes up for a failure, or reports it
}

// resize opens the file, sets have, and calls change. It must not create the file, because a missing
// reserve marks an interrupted recovery. The caller holds mu.
func (r *Reserve) resize(change func(vfs.File) error) (err error) {
	defer func() {
		if !errors.Is(err, errEmpty) {
			r.err = cmp.Or(r.err, IgnoreGoneOrFull(err))
		}
	}()
	f, err := r.FS.Open(r.name)
	if err != nil {
		return err
	}
	r.have, err = f.Size()
	if err == nil {
		err = change(f)
	}
	return cmp.Or(err, f.Close())
}

// Remove implements vfs.FS.
func (r *Reserve) Remove(name string) error {
	defer r.reclaim()
	return r.FS.Remove(name)
}

// Create implements vfs.FS.
func (r *Reserve) Create(name string) (vfs.File, error) { return r.open(r.FS.Create, name) }

// Open implements vfs.FS.
func (r *Reserve) Open(name string) (vfs.File, error) { return r.open(r.FS.Open, name) }

func (r *Reserve) open(open func(string) (vfs.File, error), name string) (f vfs.File, err error) {
	err = r.Insist(func() (err error) { f, err = open(name); return err })
	if err != nil {
		return nil, err
	}
	return &reserveFile{File: f, r: r}, nil
}

// Rename implements vfs.FS.
func (r *Reserve) Rename(oldName, newName string) error {
	defer r.reclaim() // the space of a replaced file
	return r.Insist(func() error { return r.FS.Rename(oldName, newName) })
}

// reserveFile is a file whose writes may use the reserve.
type reserveFile struct {
	vfs.File
	r *Reserve
}

// WriteAt implements vfs.File.
func (f *reserveFile) WriteAt(b []byte, off int64) (n int, err error) {
	err = f.r.insist(int64(len(b)), func() (err error) { n, err = f.File.WriteAt(b, off); return err })
	return n, err
}

// WriteVecAt implements vfs.File.
func (f *reserveFile) WriteVecAt(bufs [][]byte, off int64) (n int64, err error) {
	var size int64
	for _, b := range bufs {
		size += int64(len(b))
	}
	err = f.r.insist(size, func() (err error) { n, err = f.File.WriteVecAt(bufs, off); return err })
	return n, err
}
