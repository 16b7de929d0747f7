package tail

import (
	"slices"
	"sync"
	"time"

	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/disk/vfs"
	"github.com/moldau/moldau/internal/simhook/bound"
)

const (
	// chunkBytesDefault is the size of a chunk, and therefore of most direct writes.
	chunkBytesDefault = 512 << 10
	// slabChunks is the number of chunks that are allocated together. They fill one huge page.
	slabChunks = 4
	// keepFor is how long a written chunk stays readable if no tail needs its memory, and how long
	// unused memory stays allocated.
	keepFor = 2 * time.Second
)

// Arena is a node's memory for tails. It allocates on demand. Its methods may be called concurrently.
type Arena struct {
	chunkBytes int64
	slabsMax   int

	mu     sync.Mutex
	slabs  []*slab
	kept   []*chunk // written and still readable, oldest first
	open   int      // number of open tails
	adding int      // number of slabs that are being allocated
}

// slab is one allocation.
type slab struct {
	free    []*chunk
	freedAt clock.Mono // when the last chunk became free
	release func()
}

// chunk holds the bytes of a file between two multiples of the chunk size, or a part of them. Its memory
// thus has the alignment of the file.
type chunk struct {
	memory []byte
	slab   *slab

	// The lock of the owner guards these fields.
	owner    *Tail
	from, to int64      // the positions in the file
	since    clock.Mono // when its oldest unwritten byte arrived

	keptAt clock.Mono
}

// NewArena returns an arena that uses at most budget bytes, or nil if that is too little. chunkBytes is a
// multiple of the page size, or zero for the default.
func NewArena(budget, chunkBytes int64) *Arena {
	if chunkBytes == 0 {
		chunkBytes = chunkBytesDefault
	}
	slabs := int(budget / (slabChunks * chunkBytes))
	if slabs < 1 {
		return nil
	}
	return &Arena{chunkBytes: chunkBytes, slabsMax: slabs}
}

// BusyBytes returns the number of bytes that a partition must receive in a period to have a tail: one chunk.
func (a *Arena) BusyBytes() int64 { return bound.Of("log.busy-bytes", a.chunkBytes, 1, 512) }

// Bytes returns the size of the allocated memory.
func (a *Arena) Bytes() int64 {
	a.mu.Lock()
	defer a.mu.Unlock()
	return int64(len(a.slabs)) * slabChunks * a.chunkBytes
}

// HasRoom reports whether another tail may open. Each needs one chunk to fill and one to write.
func (a *Arena) HasRoom() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.open < a.half()
}

// half returns half of the number of chunks that the budget allows.
func (a *Arena) half() int { return a.slabsMax * slabChunks / 2 }

// countOpen adds to the number of open tails.
func (a *Arena) countOpen(n int) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.open += n
}

// take returns a chunk, or nil if all of them hold unwritten bytes. The caller must not hold the lock of any tail.
func (a *Arena) take(fsys vfs.DirectFS, now clock.Mono) *chunk {
	if a.beginGrowth() {
		a.grow(fsys, now)
	}
	c, kept := a.pop()
	if kept {
		c.owner.evict(c, now)
	}
	return c
}

// beginGrowth reports whether the caller should add a slab, because no chunk is free. The arena does not grow
// while half of its budget is only kept for readers.
func (a *Arena) beginGrowth() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	if slices.ContainsFunc(a.slabs, (*slab).hasFree) || len(a.slabs)+a.adding >= a.slabsMax || len(a.kept) >= a.half() {
		return false
	}
	a.adding++
	return true
}

func (s *slab) hasFree() bool { return len(s.free) > 0 }

// pop returns a free chunk, or else the oldest kept chunk. It takes free chunks from the oldest slab, so
// that the others can be released when the load falls.
func (a *Arena) pop() (c *chunk, kept bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	i := slices.IndexFunc(a.slabs, (*slab).hasFree)
	if i >= 0 {
		s := a.slabs[i]
		last := len(s.free) - 1
		c, s.free = s.free[last], s.free[:last]
		return c, false
	}
	if len(a.kept) == 0 {
		return nil, false
	}
	c, a.kept = a.kept[0], a.kept[1:]
	return c, true
}

// grow adds a slab. Without memory, the appends use the page cache.
func (a *Arena) grow(fsys vfs.DirectFS, now clock.Mono) {
	memory, release, err := fsys.Allocate(int(slabChunks * a.chunkBytes))
	a.mu.Lock()
	defer a.mu.Unlock()
	a.adding--
	if err != nil {
		return
	}
	s := &slab{release: release, freedAt: now}
	for part := range slices.Chunk(memory, int(a.chunkBytes)) {
		s.free = append(s.free, &chunk{memory: part, slab: s})
	}
	a.slabs = append(a.slabs, s)
}

// keep takes back a chunk that stays readable until it is reused.
func (a *Arena) keep(c *chunk, now clock.Mono) {
	a.mu.Lock()
	defer a.mu.Unlock()
	c.keptAt = now
	a.kept = append(a.kept, c)
}

// put takes back chunks that no tail refers to.
func (a *Arena) put(now clock.Mono, chunks ...*chunk) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, c := range chunks {
		c.owner = nil
		c.slab.free, c.slab.freedAt = append(c.slab.free, c), now
	}
}

// expire frees the kept chunks that match.
func (a *Arena) expire(now clock.Mono, matches func(*chunk) bool) {
	var expired []*chunk
	a.mu.Lock()
	a.kept = slices.DeleteFunc(a.kept, func(c *chunk) bool {
		if !matches(c) {
			return false
		}
		expired = append(expired, c)
		return true
	})
	a.mu.Unlock()
	for _, c := range expired {
		c.owner.evict(c, now)
	}
	a.put(now, expired...)
}

// releaseFree returns the memory of the slabs that have not been in use since the given time.
func (a *Arena) releaseFree(since clock.Mono) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.slabs = slices.DeleteFunc(a.slabs, func(s *slab) bool {
		if len(s.free) < slabChunks || s.freedAt > since {
			return false
		}
		s.release()
		return true
	})
}

// at returns the memory for the file positions [from, to).
func (c *chunk) at(from, to int64) []byte {
	return c.memory[from%int64(len(c.memory)):][:to-from]
}

// limit returns the position at which the chunk is full.
func (c *chunk) limit() int64 { return roundDown(c.from, int64(len(c.memory))) + int64(len(c.memory)) }

func roundDown(n, unit int64) int64 { return n - n%unit }

func roundUp(n, unit int64) int64 { return roundDown(n+unit-1, unit) }
