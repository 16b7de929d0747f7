package vfs

import (
	"io"
	"unsafe"
)

// PageBytes is the alignment of direct writes. Their position, length and address are multiples of it.
const PageBytes = 4096

// DirectFS is implemented by file systems that may support direct writes and reservations.
type DirectFS interface {
	// CheckDirect returns nil if the files in dir support OpenDirect and implement Reserver. Otherwise
	// the error gives the reason. It may create and remove a file whose name ends in ".tmp". The result
	// may differ after a restart.
	CheckDirect(dir string) error
	// OpenDirect opens an existing file for writes that bypass the page cache.
	OpenDirect(name string, mode DirectMode) (DirectFile, error)
	// Allocate returns n bytes of zeroed memory for direct writes. n is a multiple of PageBytes. Nothing
	// may use the memory after the call of free.
	Allocate(n int) (memory []byte, free func(), err error)
}

// DirectMode states what a completed direct write guarantees.
type DirectMode uint8

const (
	// Volatile writes and the new length may be lost in a power loss, until a File of the same name is synced.
	Volatile DirectMode = iota
	// Synchronous writes are durable when they return (O_DSYNC). They make no other write durable. Treat
	// an error like that of File.Sync.
	Synchronous
)

// DirectFile writes to a file without the page cache. Files of the same name read the written bytes.
//
// During a write, the caller must not change its buffer, write to or truncate the file through any
// handle, or read the written range. A kill may interrupt a write at any page boundary.
type DirectFile interface {
	io.WriterAt
	io.Closer
}

// Reserver is implemented by files that can reserve disk space. Use it only if DirectFS.CheckDirect succeeds.
type Reserver interface {
	// Reserve allocates space for n bytes at off without changing the length. It may reserve a part and
	// fail with ErrNoSpace. A write to reserved space can still fail.
	//
	// Truncate releases the space after the new length, even if the length stays the same. Reservations
	// survive a kill, and may be lost in a power loss.
	Reserve(off, n int64) error
}

// Aligned returns n bytes on the heap whose address is a multiple of PageBytes.
func Aligned(n int) []byte {
	b := make([]byte, n+PageBytes)
	skip := (PageBytes - pageOffset(b)) % PageBytes
	return b[skip : skip+n : skip+n]
}

// IsAligned reports whether p may be written directly at off.
func IsAligned(p []byte, off int64) bool {
	return pageOffset(p) == 0 && len(p)%PageBytes == 0 && off%PageBytes == 0
}

func pageOffset(b []byte) int { return int(uintptr(unsafe.Pointer(unsafe.SliceData(b))) % PageBytes) }
