package logdir

import (
	"bytes"

	"github.com/moldau/moldau/disk/vfs"
)

// replacedFile is the File of an extent whose bytes were replaced. Only its ReadAt and Name may be called.
type replacedFile struct {
	vfs.File
	bytes []byte
	free  func([]byte)
}

// ReadAt implements io.ReaderAt.
func (f *replacedFile) ReadAt(p []byte, off int64) (int, error) {
	return bytes.NewReader(f.bytes).ReadAt(p, off)
}

// Replace makes b the bytes of the extent. It passes b to free when the extent no longer needs them.
// A MemoryExtent releases its original bytes, so that a slow client does not keep them in a cache.
func (e *Extent) Replace(b []byte, free func([]byte)) {
	e.releaseCopy()
	if m := e.memory; m != nil {
		m.release()
		m.parts, m.release = nil, func() {}
	}
	e.File, e.Off, e.Len = &replacedFile{File: e.File, bytes: b, free: free}, 0, int64(len(b))
}

// Unsealed returns the bytes of the extent if Unseal or Replace has put them into memory, and
// otherwise nil. They are valid until Release.
func (e *Extent) Unsealed() []byte {
	if f, ok := e.File.(*replacedFile); ok {
		return f.bytes[e.Off : e.Off+e.Len]
	}
	return nil
}

// releaseCopy frees the memory of Replace.
func (e *Extent) releaseCopy() {
	if f, ok := e.File.(*replacedFile); ok {
		f.free(f.bytes)
		e.File = f.File
	}
}
