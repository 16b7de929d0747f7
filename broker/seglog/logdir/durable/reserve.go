package durable

import (
	"cmp"
	"errors"

	"github.com/moldau/moldau/disk/vfs"
	"github.com/moldau/moldau/internal/base/longlock"
)

// Reserve is the file system for the small writes that a log directory needs even on a full disk.
// Without them no log could be truncated and no journal block emptied, so nothing could be deleted
// to free space.
//
// Reserve keeps a file whose only purpose is to occupy space. When a write finds the disk full,
// Reserve removes that file and retries the write. The background lane refills the file as soon as
// it can, before records take the space. Records and new journal blocks never use the reserve.
type Reserve struct {
	vfs.FS // the underlying file system
	name   string

	mu   longlock.Lock // also held while the file is filled and while a write uses its space
	want int64         // target size of the file
	have int64         // current size; -1 until it is first checked
}

// fillBytes is the size of each write that fills the file.
const fillBytes = 1 << 20

// ReserveFile is the name of the reserve file in the log directory.
const ReserveFile = "moldau.reserve"

// Hold sets the target size for the next Fill.
func (r *Reserve) Hold(bytes int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.want = bytes
}

// Fill grows the file to its target size, as far as space allows.
func (r *Reserve) Fill() (err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.have >= r.want {
		return nil
	}
	f, err := OpenOrCreate(r.FS, r.name)
	if err != nil {
		return IgnoreGoneOrFull(err)
	}
	defer func() { err = cmp.Or(err, f.Close()) }()
	if r.have, err = f.Size(); err != nil || r.have >= r.want {
		return err
	}
	zeros := make([]byte, min(fillBytes, r.want-r.have))
	for r.have < r.want {
		n, err := f.WriteAt(zeros[:min(fillBytes, r.want-r.have)], r.have)
		if r.have += int64(n); err != nil {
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

// Insist calls write. If the disk is full, it frees the reserve and calls write again.
func (r *Reserve) Insist(write func() error) error {
	err := write()
	if !errors.Is(err, vfs.ErrNoSpace) || errors.Is(err, vfs.ErrNoFiles) {
		return err
	}
	r.mu.Lock() // prevents a concurrent Fill
	defer r.mu.Unlock()
	r.have = -1
	if gone := IgnoreMissing(r.Remove(r.name)); gone != nil {
		return errors.Join(err, gone)
	}
	return write()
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
	return r.Insist(func() error { return r.FS.Rename(oldName, newName) })
}

// reserveFile is a file whose writes may use the reserve.
type reserveFile struct {
	vfs.File
	r *Reserve
}

// WriteAt implements vfs.File.
func (f *reserveFile) WriteAt(b []byte, off int64) (n int, err error) {
	err = f.r.Insist(func() (err error) { n, err = f.File.WriteAt(b, off); return err })
	return n, err
}

// WriteVecAt implements vfs.File.
func (f *reserveFile) WriteVecAt(bufs [][]byte, off int64) (n int64, err error) {
	err = f.r.Insist(func() (err error) { n, err = f.File.WriteVecAt(bufs, off); return err })
	return n, err
}
