package memfs

import (
	"slices"
	"unsafe"

	"github.com/moldau/moldau/disk/vfs"
	"github.com/moldau/moldau/internal/base/invariant"
)

const (
	// poison fills freed memory, so that readers of it get wrong data.
	poison = 0xdb
	// freedMax is the number of freed allocations whose use is detected. They are retained, so that
	// their addresses are not reused.
	freedMax = 32
)

// Allocate implements vfs.DirectFS.
func (fsys *FS) Allocate(n int) (memory []byte, free func(), err error) {
	invariant.Check(n > 0 && n%pageBytes == 0, "allocation of %d bytes, which are not whole pages", n)
	b := vfs.Aligned(n)
	return b, func() { fsys.freeMemory(b) }, nil
}

func (fsys *FS) freeMemory(b []byte) {
	fsys.mu.Lock()
	defer fsys.mu.Unlock()
	if fsys.isFreed(b) {
		fsys.misuse("%d bytes of memory were freed twice", len(b))
	}
	for i := range b {
		b[i] = poison
	}
	if len(fsys.freed) == freedMax {
		fsys.freed = slices.Delete(fsys.freed, 0, 1)
	}
	fsys.freed = append(fsys.freed, b)
}

// isFreed reports whether b is in freed memory. The caller holds mu.
func (fsys *FS) isFreed(b []byte) bool {
	return len(b) > 0 && slices.ContainsFunc(fsys.freed, func(freed []byte) bool {
		return uintptr(unsafe.Pointer(&b[0]))-uintptr(unsafe.Pointer(&freed[0])) < uintptr(len(freed))
	})
}
