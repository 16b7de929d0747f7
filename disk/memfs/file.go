package memfs

import (
	"bytes"
	"io"
	"io/fs"
	"sync/atomic"

	"github.com/moldau/moldau/disk/vfs"
	"github.com/moldau/moldau/internal/simhook/yield"
)

// file is an open file.
type file struct {
	fsys   *FS
	node   *node
	name   string
	write  bool
	closed atomic.Bool
}

// usable returns an error if the file is closed, or if write is set and the file is read-only.
func (f *file) usable(op string, write bool) error {
	if f.closed.Load() {
		return pathError(op, f.name, fs.ErrClosed)
	}
	if write && !f.write {
		return pathError(op, f.name, fs.ErrPermission)
	}
	return nil
}

// ReadAt implements io.ReaderAt.
func (f *file) ReadAt(p []byte, off int64) (int, error) {
	yield.Point()
	if err := f.usable("read", false); err != nil {
		return 0, err
	}
	if off < 0 {
		return 0, pathError("read", f.name, fs.ErrInvalid)
	}
	f.fsys.mu.RLock()
	defer f.fsys.mu.RUnlock()
	if f.fsys.alive == nil {
		f.fsys.checkConflicts(&access{node: f.node, call: Call{Op: opRead, Name: f.name, Off: off, Len: int64(len(p))}})
	}
	n := f.node.cur.readAt(p, off)
	if n < len(p) {
		return n, io.EOF
	}
	return n, nil
}

// WriteAt implements io.WriterAt.
func (f *file) WriteAt(p []byte, off int64) (int, error) {
	n, err := f.WriteVecAt([][]byte{p}, off)
	return int(n), err
}

// WriteVecAt implements vfs.File.
func (f *file) WriteVecAt(bufs [][]byte, off int64) (int64, error) {
	var length int64
	for _, b := range bufs {
		length += int64(len(b))
	}
	if err := f.usable("write", true); err != nil {
		return 0, err
	}
	if off < 0 {
		return 0, pathError("write", f.name, fs.ErrInvalid)
	}
	c := Call{Op: OpWrite, Name: f.name, Off: off, Len: length}
	data := bytes.Join(bufs, nil)
	defer f.fsys.begin(&access{node: f.node, call: c, data: data}, bufs...)()
	return f.put(c, data)
}

// put runs the hook and writes data, which it retains.
func (f *file) put(c Call, data []byte) (int64, error) {
	if err := f.fsys.call(c); err != nil {
		return 0, pathError("write", f.name, err)
	}
	f.fsys.mu.Lock()
	defer f.fsys.mu.Unlock()
	done := f.fsys.store(f.node, data, c.Off)
	if done < int64(len(data)) {
		return done, pathError("write", f.name, vfs.ErrNoSpace)
	}
	return done, nil
}

// store writes as much of data as space allows, and records the op. The caller holds mu.
func (fsys *FS) store(n *node, data []byte, off int64) (done int64) {
	var copied int64 // bytes that the old versions of overwritten pages take until the write ends
	for done < int64(len(data)) {
		at := off + done
		if fsys.copyOnWrite && n.cur.page(at/pageBytes).data != nil {
			copied += pageBytes
			if fsys.used+copied > fsys.capacity {
				break
			}
		}
		if !fsys.take(n, at/pageBytes) {
			break
		}
		delete(n.reserved, at/pageBytes)
		done += int64(copy(n.cur.writable(at/pageBytes, n.gen).data[at%pageBytes:], data[done:]))
	}
	if done > 0 {
		n.modTime = fsys.now()
		n.cur.size = max(n.cur.size, off+done)
		n.log(fileOp{off: off, data: data[:done], size: n.cur.size})
	}
	return done
}

// take counts page i as used, unless it has space already. It returns false if the disk is full.
func (fsys *FS) take(n *node, i int64) bool {
	if n.cur.page(i).data != nil || n.reserved[i] {
		return true
	}
	if fsys.used+pageBytes > fsys.capacity {
		return false
	}
	fsys.used += pageBytes
	return true
}

// Truncate implements vfs.File.
func (f *file) Truncate(size int64) error {
	if err := f.usable("truncate", true); err != nil {
		return err
	}
	if size < 0 {
		return pathError("truncate", f.name, fs.ErrInvalid)
	}
	defer f.Changing(OpTruncate)()
	if err := f.fsys.call(Call{Op: OpTruncate, Name: f.name, Len: size}); err != nil {
		return pathError("truncate", f.name, err)
	}
	f.fsys.mu.Lock()
	defer f.fsys.mu.Unlock()
	f.fsys.used -= f.node.space()
	f.node.truncate(size)
	f.fsys.used += f.node.space()
	f.node.modTime = f.fsys.now()
	return nil
}

// Sync implements vfs.File.
func (f *file) Sync() error {
	if err := f.usable("sync", false); err != nil {
		return err
	}
	err := f.fsys.call(Call{Op: OpSync, Name: f.name})
	f.fsys.mu.Lock()
	if err != nil {
		f.node.forgetOps()
		f.fsys.mu.Unlock()
		return pathError("sync", f.name, err)
	}
	ops, synced := f.node.ops, f.fsys.synced
	f.node.sync()
	f.fsys.mu.Unlock()
	if synced != nil {
		synced(f.name, writesOf(ops))
	}
	return nil
}

// Size implements vfs.File.
func (f *file) Size() (int64, error) {
	yield.Point()
	if err := f.usable("size", false); err != nil {
		return 0, err
	}
	f.fsys.mu.RLock()
	defer f.fsys.mu.RUnlock()
	return f.node.cur.size, nil
}

// Name implements vfs.File.
func (f *file) Name() string { return f.name }

// Close implements vfs.File. A second call fails with fs.ErrClosed.
func (f *file) Close() error {
	if f.closed.Swap(true) {
		return pathError("close", f.name, fs.ErrClosed)
	}
	f.fsys.mu.Lock()
	defer f.fsys.mu.Unlock()
	f.node.handles--
	f.fsys.free(f.node)
	return nil
}
