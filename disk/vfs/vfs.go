// Package vfs defines the file system interface that the broker uses for storage.
//
// Package disk/osfs implements it on the real file system. Package disk/memfs implements it in
// memory, with crash clones that keep the synced data and a random part of the rest. The simulator
// adds faults on top of memfs. Wrappers that inject faults or delays can be stacked on any
// implementation.
//
// A power loss preserves a file's bytes as of its last completed Sync, and a directory's entries as
// of its last completed SyncDir. Any subset of later changes may survive, in any order: single
// pages of a file, its new length, a truncation, a new name, a rename or an unlink.
package vfs

import (
	"errors"
	"fmt"
	"io"
	"time"
)

// Errors in addition to fs.ErrNotExist and fs.ErrExist. Test for them with errors.Is.
var (
	// ErrNoSpace means that the file system is full (ENOSPC, EDQUOT). A failed write may leave
	// arbitrary partial data, which the caller must truncate. On a file system that copies on write,
	// any change can return it, even an overwrite, a truncation or a removal.
	ErrNoSpace = errors.New("no space left on device")
	// ErrNoFiles means that the process or the host cannot open more files (EMFILE, ENFILE). It
	// also matches ErrNoSpace, because nothing is broken and the same call succeeds later. A caller
	// that frees disk space on ErrNoSpace must test for ErrNoFiles first.
	ErrNoFiles error = noFiles{}
	// ErrLocked means that another process, or another open file in this process, holds the lock.
	ErrLocked = errors.New("locked by another process")
)

type noFiles struct{}

func (noFiles) Error() string        { return "too many open files" }
func (noFiles) Is(target error) bool { return target == ErrNoSpace }

// FS is a file system. All methods may be called concurrently. Names are
// slash-separated paths.
type FS interface {
	// Create creates or truncates a file and opens it for reading and writing.
	Create(name string) (File, error)
	// Open opens an existing file for reading and writing.
	Open(name string) (File, error)
	// OpenRead opens an existing file for reading only.
	OpenRead(name string) (File, error)
	// Remove unlinks a file or an empty directory. Files that are open stay readable.
	Remove(name string) error
	// RemoveAll removes a directory tree. A missing tree is not an error.
	RemoveAll(name string) error
	// Rename atomically renames oldName to newName, replacing any existing file.
	Rename(oldName, newName string) error
	// MkdirAll creates a directory and its parents.
	MkdirAll(dir string) error
	// List returns the entries of a directory, sorted by name.
	List(dir string) ([]Info, error)
	// Stat describes one entry.
	Stat(name string) (Info, error)
	// SyncDir makes the entries of a directory durable.
	SyncDir(dir string) error
	// Lock takes an exclusive lock on the named file, which it creates if necessary. The lock
	// excludes other processes (including Java's FileLock) and other calls in this process. Lock
	// fails immediately with ErrLocked if the lock is held. Closing the result releases the lock.
	Lock(name string) (io.Closer, error)
	// Usage returns the size of the file system that contains dir.
	Usage(dir string) (Usage, error)
}

// File is an open file. All methods except Close may be called concurrently. The caller must not
// write to overlapping ranges concurrently.
type File interface {
	io.ReaderAt
	io.WriterAt
	// WriteVecAt writes the buffers contiguously at off, in as few system calls as possible, and
	// returns the number of bytes written. It does not modify or retain bufs.
	WriteVecAt(bufs [][]byte, off int64) (int64, error)
	// Truncate sets the length. An extension reads as zeros.
	Truncate(size int64) error
	// Sync makes the contents and length durable (fdatasync). After an error the unsynced bytes may
	// be lost even if a later Sync succeeds, so never retry it without writing them again.
	Sync() error
	// Size returns the current length in bytes.
	Size() (int64, error)
	// Name returns the name that the file was opened under.
	Name() string
	// Close releases the handle. It does not make anything durable.
	Close() error
}

// Descriptor is implemented by files that have an operating system descriptor, which a real
// transport may pass to sendfile. Wrappers that must see every read do not implement it.
type Descriptor interface {
	// WithFd calls f with the descriptor, which stays open until f returns.
	WithFd(f func(fd uintptr) error) error
}

// WriterBack is implemented by files that can write ranges to disk ahead of a Sync, which then has
// little left to do.
type WriterBack interface {
	// WriteBack returns once n previously written bytes at off have been sent from the page cache
	// to the disk. It does not make anything durable. Treat an error like a Sync error.
	WriteBack(off, n int64) error
}

// Info describes a directory entry.
type Info struct {
	Name    string // last element of the path
	Size    int64
	Dir     bool
	ModTime time.Time // of a file
}

// Usage is the total and free size of a file system in bytes.
type Usage struct {
	Total, Free int64
}

// ReadFile reads a whole file. It returns an error if the file is longer than maxBytes.
func ReadFile(fsys FS, name string, maxBytes int64) (data []byte, err error) {
	f, err := fsys.OpenRead(name)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	size, err := f.Size()
	if err != nil {
		return nil, err
	}
	if size > maxBytes {
		return nil, errors.New(name + ": file is larger than its limit")
	}
	data = make([]byte, size)
	n, err := f.ReadAt(data, 0)
	if err == io.EOF && int64(n) == size {
		err = nil
	}
	return data[:n], err
}

// ErrNotReplaced means that the file still has its old contents.
var ErrNotReplaced = errors.New("not replaced")

// ReplaceFile atomically and durably replaces the contents of dir/name with data. It writes and
// syncs a temporary file in dir, renames it to name, and syncs dir. After a crash the file has
// either the old or the new contents. The error matches ErrNotReplaced if the file still has the
// old contents.
func ReplaceFile(fsys FS, dir, name string, data []byte) (err error) {
	path, tmp := dir+"/"+name, dir+"/"+name+".tmp"
	f, err := fsys.Create(tmp)
	if err != nil {
		return fmt.Errorf("%w: %w", ErrNotReplaced, err)
	}
	if _, err = f.WriteAt(data, 0); err == nil {
		err = f.Sync() // the caller's guarantee: contents are durable before the name
	}
	if err = errors.Join(err, f.Close()); err != nil {
		return errors.Join(fmt.Errorf("%w: %w", ErrNotReplaced, err), fsys.Remove(tmp))
	}
	err = fsys.Rename(tmp, path)
	if IsFull(err) {
		return errors.Join(fmt.Errorf("%w: %w", ErrNotReplaced, err), fsys.Remove(tmp))
	}
	if err != nil {
		return err
	}
	return fsys.SyncDir(dir) // the caller's guarantee: the name is durable
}
