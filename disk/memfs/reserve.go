package memfs

import (
	"io/fs"

	"github.com/moldau/moldau/disk/vfs"
)

// Reserve implements vfs.Reserver.
func (f *file) Reserve(off, n int64) error {
	if err := f.usable("reserve", true); err != nil {
		return err
	}
	if off < 0 || n <= 0 {
		return pathError("reserve", f.name, fs.ErrInvalid)
	}
	if err := f.fsys.supportsDirect("reserve", f.name); err != nil {
		return err
	}
	if err := f.fsys.call(Call{Op: OpReserve, Name: f.name, Off: off, Len: n}); err != nil {
		return pathError("reserve", f.name, err)
	}
	f.fsys.mu.Lock()
	defer f.fsys.mu.Unlock()
	if f.node.reserved == nil {
		f.node.reserved = map[int64]bool{}
	}
	for i := off / pageBytes; i*pageBytes < off+n; i++ {
		if !f.fsys.take(f.node, i) {
			return pathError("reserve", f.name, vfs.ErrNoSpace)
		}
		if f.node.cur.page(i).data == nil {
			f.node.reserved[i] = true
		}
	}
	return nil
}

// Reserved implements Supervised.
func (f *file) Reserved(off, n int64) bool {
	f.fsys.mu.RLock()
	defer f.fsys.mu.RUnlock()
	for i := off / pageBytes; i*pageBytes < off+n; i++ {
		if f.node.reserved[i] {
			return true
		}
	}
	return false
}
