package memfs

import (
	"slices"
	"unsafe"
	"weak"

	"github.com/moldau/moldau/disk/vfs"
	"github.com/moldau/moldau/internal/base/invariant"
)

// poison fills freed memory, so that readers of it get wrong data.
const poison = 0xdb

// freedMemory is a freed result of Allocate. The pointer is weak, because memory that nothing refers
// to cannot be misused, and its address may be reused.
type freedMemory struct {
	first weak.Pointer[byte]
	bytes uintptr
}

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
	fsys.freed = slices.DeleteFunc(fsys.freed, func(m freedMemory) bool { return m.first.Value() == nil })
	fsys.freed = append(fsys.freed, freedMemory{weak.Make(&b[0]), uintptr(len(b))})
}

// isFreed reports whether b is in freed memory. The caller holds mu.
func (fsys *FS) isFreed(b []byte) bool {
	return len(b) > 0 && slices.ContainsFunc(fsys.freed, func(m freedMemory) bool {
		first := m.first.Value()
		return first != nil && uintptr(unsafe.Pointer(&b[0]))-uintptr(unsafe.Pointer(first)) < m.bytes
	})
}
