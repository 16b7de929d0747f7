package memfs

import (
	"bytes"
	"errors"
	"io/fs"

	"github.com/moldau/moldau/disk/vfs"
	"github.com/moldau/moldau/internal/base/invariant"
)

var _ vfs.DirectFS = (*FS)(nil)

// SetDirect sets whether direct writes and reservations are available, which they are by default.
// Clones inherit the setting.
func (fsys *FS) SetDirect(available bool) {
	fsys.mu.Lock()
	defer fsys.mu.Unlock()
	fsys.noDirect = !available
}

// supportsDirect returns an error after SetDirect(false).
func (fsys *FS) supportsDirect(op, name string) error {
	fsys.mu.RLock()
	defer fsys.mu.RUnlock()
	if fsys.noDirect {
		return pathError(op, name, errors.ErrUnsupported)
	}
	return nil
}

// CheckDirect implements vfs.DirectFS. The hook sees no call.
func (fsys *FS) CheckDirect(dir string) error {
	if _, err := fsys.Stat(dir); err != nil {
		return err
	}
	return fsys.supportsDirect("direct I/O in", dir)
}

// OpenDirect implements vfs.DirectFS. The result is a Stager.
func (fsys *FS) OpenDirect(name string, mode vfs.DirectMode) (vfs.DirectFile, error) {
	if err := fsys.supportsDirect("open", name); err != nil {
		return nil, err
	}
	f, err := fsys.open(name, true)
	if err != nil {
		return nil, err
	}
	return directFile{f.(*file), mode}, nil
}

// Stager is implemented by the direct files of an FS, for wrappers that inject delays and faults
// between the stages of a write.
type Stager interface {
	// Begin starts a write of p at off, which has no effect yet. The caller must call End.
	Begin(p []byte, off int64) (*DirectWrite, error)
	// File returns the same handle as a buffered file.
	File() vfs.File
}

// directFile is a file that is open for direct writes.
type directFile struct {
	file *file
	mode vfs.DirectMode
}

// WriteAt implements io.WriterAt.
func (d directFile) WriteAt(p []byte, off int64) (int, error) {
	w, err := d.Begin(p, off)
	if err != nil {
		return 0, err
	}
	defer w.End()
	n, err := w.Put(int64(len(p)))
	if err == nil && d.mode == vfs.Synchronous {
		err = w.Sync() // the caller states the guarantee
	}
	return int(n), err
}

// Close implements io.Closer.
func (d directFile) Close() error { return d.file.Close() }

// File implements Stager.
func (d directFile) File() vfs.File { return d.file }

// Begin implements Stager.
func (d directFile) Begin(p []byte, off int64) (*DirectWrite, error) {
	f := d.file
	if err := f.usable("write", true); err != nil {
		return nil, err
	}
	if off < 0 {
		return nil, pathError("write", f.name, fs.ErrInvalid)
	}
	invariant.Check(vfs.IsAligned(p, off), "misaligned direct write to %s: %d bytes at %d from address %p", f.name, len(p), off, p)
	c := Call{Op: OpWrite, Name: f.name, Off: off, Len: int64(len(p)), Direct: true, Synchronous: d.mode == vfs.Synchronous}
	w := &DirectWrite{file: f, buffer: p, access: access{node: f.node, call: c, data: bytes.Clone(p)}}
	w.end = f.fsys.begin(&w.access, p)
	return w, nil
}

// DirectWrite is a direct write in progress.
type DirectWrite struct {
	file   *file
	buffer []byte // the caller's
	access access
	end    func()
}

// Put writes the first n bytes without making them durable. It may be called repeatedly.
func (w *DirectWrite) Put(n int64) (int64, error) {
	return w.file.put(w.access.call, w.access.data[:n])
}

// Sync makes the range of the write durable. All its bytes must have been put.
func (w *DirectWrite) Sync() error {
	fsys, c := w.file.fsys, w.access.call
	c.Op = OpSync
	if err := fsys.call(c); err != nil {
		return pathError("write", c.Name, err)
	}
	if c.Len == 0 {
		return nil
	}
	fsys.mu.Lock()
	w.file.node.syncPages(c.Off, c.Off+c.Len)
	synced := fsys.synced
	fsys.mu.Unlock()
	if synced != nil {
		synced(c.Name, [][]byte{w.access.data})
	}
	return nil
}

// End ends the write and checks that its buffer is unchanged.
func (w *DirectWrite) End() {
	w.end()
	if bytes.Equal(w.buffer, w.access.data) {
		return
	}
	fsys := w.file.fsys
	fsys.mu.RLock()
	defer fsys.mu.RUnlock()
	fsys.misuse("the buffer was changed or freed during a %v", &w.access)
}
