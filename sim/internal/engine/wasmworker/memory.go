//go:build !wasip1

package main

import (
	"sync"
	"time"

	"github.com/tetratelabs/wazero/api"
	"github.com/tetratelabs/wazero/experimental"
	"golang.org/x/sys/unix"
)

// reach is the largest distance from the start of a guest's memory that an instruction can access:
// a 32-bit address, a 32-bit offset, and a page for the width of the access. The worker reserves
// that much, because wazero is built without bounds checks (see sim/internal/overlay).
const reach = 1<<33 + 1<<16

// memory is a guest's linear memory. It is also the means to stop the guest. A spinning guest
// cannot be interrupted, but each of its loops checks the memory size. After the memory has shrunk,
// the next iteration traps, and wazero reports the guest's stack.
type memory struct {
	mu       sync.Mutex
	reserved []byte // accessible only up to given
	given    uint64 // number of bytes that the guest may access
	revoked  bool
}

// newMemory reserves the address space.
func newMemory() (*memory, error) {
	reserved, err := unix.Mmap(-1, 0, reach, unix.PROT_NONE, unix.MAP_PRIVATE|unix.MAP_ANON|unix.MAP_NORESERVE)
	return &memory{reserved: reserved}, err
}

// allocate implements experimental.MemoryAllocatorFunc.
func (m *memory) allocate(_, _ uint64) experimental.LinearMemory { return m }

// Reallocate implements experimental.LinearMemory.
func (m *memory) Reallocate(size uint64) []byte {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.revoked {
		return m.reserved[:1]
	}
	if size > m.given {
		if err := unix.Mprotect(m.reserved[m.given:size], unix.PROT_READ|unix.PROT_WRITE); err != nil {
			return nil // the guest's runtime reports that it is out of memory
		}
		m.given = size
	}
	return m.reserved[:size]
}

// Free implements experimental.LinearMemory. It does nothing, because the guest may still run
// briefly.
func (m *memory) Free() {}

// release unmaps the address space. The guest must have stopped.
func (m *memory) release() error { return unix.Munmap(m.reserved) }

// revoke revokes the memory of a running guest and never returns. wazero requests a new length only
// when the memory grows. The guest may be growing it concurrently, so revoke repeats the attempt.
func (m *memory) revoke(guest api.Memory) {
	m.mu.Lock()
	m.revoked = true
	m.mu.Unlock()
	for {
		guest.Grow(1)
		time.Sleep(quitTimeout / 100) // there is no notification when a concurrent growth ends
	}
}
