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
	// Small tails get 1/smallShare of the budget, in chunks of 1/smallPart of the size.
	smallShare = 16
	smallPart  = 16
	// frequentAppends is the number of appends in a period from which a partition has a small tail.
	frequentAppends = 16
	// appendsPerChunk is how many of them a small chunk must hold. Otherwise the copy costs more than it saves.
	appendsPerChunk = 8
)

// Size is the kind of a tail.
type Size uint8

const (
	// None is the size for a partition whose appends are too rare for a tail.
	None Size = iota
	// Small tails save a write call for each append of a slow partition. They use the page cache.
	Small
	// Large tails also save the copy into the page cache. They need a second descriptor.
	Large
)

// Arena is a node's memory for tails. It allocates on demand. Its methods may be called concurrently.
type Arena struct{ small, large pool }

// pool provides the chunks of one size.
type pool struct {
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
	pool    *pool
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

	// These fields change only with the locks of the owner and of the pool.
	keptAt, keptUntil clock.Mono
}

// NewArena returns an arena that uses at most budget bytes, or nil if that is too little. chunkBytes is a
// multiple of the page size, or zero for the default.
func NewArena(budget, chunkBytes int64) *Arena {
	if chunkBytes == 0 {
		chunkBytes = chunkBytesDefault
	}
	slabs := budget / (slabChunks * chunkBytes)
	if slabs < 1 {
		return nil
	}
	smallBytes := roundUp(chunkBytes/smallPart, vfs.PageBytes)
	return &Arena{
		small: pool{chunkBytes: smallBytes, slabsMax: int(slabs / smallShare * chunkBytes / smallBytes)},
		large: pool{chunkBytes: chunkBytes, slabsMax: int(slabs - slabs/smallShare)},
	}
}

func (a *Arena) pool(size Size) *pool {
	if size == Small {
		return &a.small
	}
	return &a.large
}

func (a *Arena) pools() [2]*pool { return [...]*pool{&a.small, &a.large} }

// Bytes returns the size of the allocated memory.
func (a *Arena) Bytes() int64 { return a.small.bytes() + a.large.bytes() }

// HasRoom reports whether another tail of a size may open.
func (a *Arena) HasRoom(size Size) bool { return a.pool(size).hasRoom() }

// justifies reports whether the appends of one period justify a tail of a size.
func (a *Arena) justifies(size Size, u usage) bool {
	if size == Large {
		return u.bytes >= bound.Of("log.busy-bytes", a.large.chunkBytes, 1, 512)
	}
	frequent := u.appends >= bound.Of("log.frequent-appends", frequentAppends, 1, 4)
	return frequent && u.bytes*appendsPerChunk <= int64(u.appends)*a.small.chunkBytes
}

// bytes returns the size of the allocated memory.
func (p *pool) bytes() int64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	return int64(len(p.slabs)) * slabChunks * p.chunkBytes
}

// hasRoom reports whether another tail may open. Each needs one chunk to fill and one to write.
func (p *pool) hasRoom() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.open < p.half()
}

// half returns half of the number of chunks that the budget allows.
func (p *pool) half() int { return p.slabsMax * slabChunks / 2 }

// countOpen adds to the number of open tails.
func (p *pool) countOpen(n int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.open += n
}

// take returns a chunk, or nil if all of them hold unwritten bytes. The caller must not hold the lock of any tail.
func (p *pool) take(fsys vfs.DirectFS, now clock.Mono) *chunk {
	if p.beginGrowth() {
		p.grow(fsys, now)
	}
	c, kept := p.pop()
	if kept {
		c.owner.evict(c, now)
	}
	return c
}

// beginGrowth reports whether the caller should add a slab, because no chunk is free. The arena does not grow
// while half of its budget is only kept for readers.
func (p *pool) beginGrowth() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if slices.ContainsFunc(p.slabs, (*slab).hasFree) || len(p.slabs)+p.adding >= p.slabsMax || len(p.kept) >= p.half() {
		return false
	}
	p.adding++
	return true
}

func (s *slab) hasFree() bool { return len(s.free) > 0 }

// pop returns a free chunk, or else the oldest kept chunk. It takes free chunks from the oldest slab, so
// that the others can be released when the load falls.
func (p *pool) pop() (c *chunk, kept bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	i := slices.IndexFunc(p.slabs, (*slab).hasFree)
	if i >= 0 {
		s := p.slabs[i]
		last := len(s.free) - 1
		c, s.free = s.free[last], s.free[:last]
		return c, false
	}
	if len(p.kept) == 0 {
		return nil, false
	}
	c, p.kept = p.kept[0], p.kept[1:]
	return c, true
}

// grow adds a slab. Without memory, the appends use the page cache.
func (p *pool) grow(fsys vfs.DirectFS, now clock.Mono) {
	memory, release, err := fsys.Allocate(int(slabChunks * p.chunkBytes))
	p.mu.Lock()
	defer p.mu.Unlock()
	p.adding--
	if err != nil {
		return
	}
	s := &slab{pool: p, release: release, freedAt: now}
	for part := range slices.Chunk(memory, int(p.chunkBytes)) {
		s.free = append(s.free, &chunk{memory: part, slab: s})
	}
	p.slabs = append(p.slabs, s)
}

// keep takes back a chunk that stays readable for d, or until it is reused.
func (p *pool) keep(c *chunk, now clock.Mono, d time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	c.keptAt, c.keptUntil = now, now.Add(d)
	p.kept = append(p.kept, c)
}

// put takes back chunks that no tail refers to.
func (p *pool) put(now clock.Mono, chunks ...*chunk) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, c := range chunks {
		c.owner = nil
		c.slab.free, c.slab.freedAt = append(c.slab.free, c), now
	}
}

// expire frees the kept chunks that match.
func (p *pool) expire(now clock.Mono, matches func(*chunk) bool) {
	var expired []*chunk
	p.mu.Lock()
	p.kept = slices.DeleteFunc(p.kept, func(c *chunk) bool {
		if !matches(c) {
			return false
		}
		expired = append(expired, c)
		return true
	})
	p.mu.Unlock()
	for _, c := range expired {
		c.owner.evict(c, now)
	}
	p.put(now, expired...)
}

// releaseFree returns the memory of the slabs that have not been in use since the given time.
func (p *pool) releaseFree(since clock.Mono) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.slabs = slices.DeleteFunc(p.slabs, func(s *slab) bool {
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
