package tail

import (
	"slices"
	"sync"
	"sync/atomic"

	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/disk/vfs"
	"github.com/moldau/moldau/internal/base/longlock"
	"github.com/moldau/moldau/internal/simhook/mark"
	"github.com/moldau/moldau/internal/simhook/yield"
)

// Tail holds the newest bytes of one segment. It accepts appends while it is open, and the Writer closes it
// when they become rare. Written chunks stay readable after that.
//
// Open, Append, WriteThrough and Drop must come from one goroutine at a time. All other calls may be concurrent.
type Tail struct {
	w       *Writer
	readers *Readers
	open    atomic.Bool // changes only with both locks held
	size    Size        // changes only in Open
	queued  atomic.Bool // in the Writer's inbox
	// reserved is the position up to which the file has space.
	reserved atomic.Int64

	io     longlock.Lock  // held during each write, reservation and truncation of the file
	file   vfs.File       // nil while the tail is closed
	direct vfs.DirectFile // nil for a small tail
	err    error          // of the first failed write

	mu        sync.RWMutex
	chunks    []*chunk // in file order; the last ones are unwritten
	unwritten int      // number of chunks that are not yet kept
	written   int64    // the length of the file
	durable   int64    // the journal holds the unwritten bytes below this position
	end       int64
	appended  usage // since checkedAt
	checkedAt clock.Mono
	evictedTo int64 // the end of the newest chunk that was reused
	evictedAt clock.Mono
}

// IsOpen reports whether the tail accepts appends.
func (t *Tail) IsOpen() bool { return t.open.Load() }

// Size returns the size of an open tail, and None for a closed one. Only the caller of Open may call it.
func (t *Tail) Size() Size {
	if !t.IsOpen() {
		return None
	}
	return t.size
}

// pool returns the source of the tail's new chunks.
func (t *Tail) pool() *pool { return t.w.cfg.Arena.pool(t.size) }

// Open opens a closed tail. file must stay open until Close has returned, and name is its current name. Open
// returns false if a large tail's file cannot be opened for direct writes.
func (t *Tail) Open(size Size, file vfs.File, name string, now clock.Mono) bool {
	t.io.Lock()
	defer t.io.Unlock()
	if t.err != nil {
		return false
	}
	if size == Large {
		direct, err := t.w.cfg.FS.OpenDirect(name, vfs.Volatile)
		if err != nil { // the caller writes to the file, which reports any lasting problem
			return false
		}
		mark.Hit("log.tail-opened")
		t.direct = direct
	} else {
		mark.Hit("log.small-tail-opened")
	}
	t.file = file
	t.mu.Lock()
	t.size = size
	t.appended = usage{}
	t.checkedAt = now
	t.open.Store(true)
	t.mu.Unlock()
	t.w.add(t)
	return true
}

// Append copies whole batches to the end of the segment, which is at position. It returns false if the tail
// is closed or if memory or disk space is short. The caller must then use WriteThrough.
func (t *Tail) Append(data [][]byte, position int64, now clock.Mono) bool {
	end := position
	for _, b := range data {
		end += int64(len(b))
	}
	if end > t.reserved.Load() && !t.reserveNow(position, end) {
		return false
	}
	var fresh []*chunk
	for {
		missing := t.tryAppend(data, position, end, fresh, now)
		if missing == 0 {
			return true
		}
		var c *chunk
		if missing > 0 {
			c = t.pool().take(t.w.cfg.FS, now)
		}
		if c == nil {
			mark.Hit("log.tail-without-memory")
			t.pool().put(now, fresh...)
			return false
		}
		fresh = append(fresh, c)
	}
}

// unwrittenChunks limits the size of a tail, so that one partition or one hung disk cannot take the whole arena.
const unwrittenChunks = 16

// tryAppend appends if fresh has enough chunks, and otherwise returns how many are missing. It returns -1 if
// the tail is closed or would be too large.
func (t *Tail) tryAppend(data [][]byte, position, end int64, fresh []*chunk, now clock.Mono) (missing int) {
	yield.Point()
	t.mu.Lock()
	defer t.mu.Unlock()
	size := t.pool().chunkBytes
	if !t.open.Load() || t.end-t.written+end-position > unwrittenChunks*size {
		return -1
	}
	room := roundDown(position, size)
	var c *chunk
	if t.unwritten > 0 {
		c = t.chunks[len(t.chunks)-1]
		room = c.limit()
	}
	if missing = int((roundUp(end, size)-room)/size) - len(fresh); missing > 0 {
		return missing
	}
	if c == nil {
		t.written, t.durable, t.end = position, position, position
	} else if t.written == t.end {
		c.since = now
	}
	for _, b := range data {
		for len(b) > 0 {
			if c == nil || c.to == c.limit() {
				c, fresh = fresh[0], fresh[1:]
				c.owner, c.from, c.to, c.since = t, t.end, t.end, now
				t.chunks = append(t.chunks, c)
				t.unwritten++
			}
			n := copy(c.at(c.to, c.limit()), b)
			c.to += int64(n)
			t.end, b = c.to, b[n:]
		}
	}
	t.appended.bytes += end - position
	t.appended.appends++
	return 0
}

// Durable reports that the journal durably holds the bytes below position.
func (t *Tail) Durable(position int64) {
	t.mu.Lock()
	t.durable = max(t.durable, min(position, t.end))
	full := roundDown(t.durable, t.pool().chunkBytes) > t.written
	t.mu.Unlock()
	if full && !t.queued.Swap(true) {
		t.w.in.Offer(t)
	}
}

// ReadAt reads from memory, and from the segment's file what is not there.
func (t *Tail) ReadAt(file vfs.File, p []byte, off int64) (int, error) {
	for done := 0; done < len(p); {
		copied, gap := t.copyOut(p[done:], off+int64(done))
		done += copied
		if gap == 0 {
			continue
		}
		n, err := file.ReadAt(p[done:done+gap], off+int64(done))
		done += n
		if err != nil {
			return done, err
		}
	}
	return len(p), nil
}

// copyOut fills the start of p from one chunk. If no chunk has the first byte, it returns the number of
// bytes that must come from the file instead.
func (t *Tail) copyOut(p []byte, off int64) (copied, gap int) {
	yield.Point()
	t.mu.RLock()
	defer t.mu.RUnlock()
	c := t.chunkAfter(off)
	switch {
	case c == nil:
		return 0, len(p)
	case c.from > off:
		return 0, int(min(int64(len(p)), c.from-off))
	}
	return copy(p, c.at(off, c.to)), 0
}

// chunkAfter returns the first chunk that ends after position, or nil.
func (t *Tail) chunkAfter(position int64) *chunk {
	i, _ := slices.BinarySearchFunc(t.chunks, position, func(c *chunk, position int64) int {
		if c.to <= position {
			return -1
		}
		return 1
	})
	if i == len(t.chunks) {
		return nil
	}
	return t.chunks[i]
}

// Serves reports whether a reader of n bytes at off must use ReadAt, because some of them are in memory. It
// notes the reader, and whether it has come too late for a chunk.
func (t *Tail) Serves(off, n int64) bool {
	now := t.w.cfg.Clock.Mono()
	t.mu.RLock()
	defer t.mu.RUnlock()
	t.readers.note(now, t.distanceOf(off, now))
	c := t.chunkAfter(off)
	return c != nil && c.from < off+n
}

// distanceOf classifies a reader at a position. The caller holds mu.
func (t *Tail) distanceOf(position int64, now clock.Mono) distance {
	if position < t.evictedTo && now.Sub(t.evictedAt) < rememberFor {
		return readerBehind
	}
	c := t.chunkAfter(position)
	if c != nil && t.isKept(c) && now.Sub(c.keptAt) >= tick {
		return readerLagging
	}
	return readerCurrent
}

// isKept reports whether one of the tail's chunks is written. The caller holds mu.
func (t *Tail) isKept(c *chunk) bool {
	return t.unwritten == 0 || c.from < t.firstUnwritten().from
}

// evict ends the reads from a kept chunk.
func (t *Tail) evict(c *chunk, now clock.Mono) {
	yield.Point()
	t.mu.Lock()
	defer t.mu.Unlock()
	t.forget(c, now)
}

// forget is evict with mu held.
func (t *Tail) forget(c *chunk, now clock.Mono) {
	if i := slices.Index(t.chunks, c); i >= 0 {
		t.chunks = slices.Delete(t.chunks, i, i+1)
		t.evictedTo, t.evictedAt = max(t.evictedTo, c.to), now
	}
}

// Drop closes the tail and forgets its chunks, because bytes of the file are about to change.
func (t *Tail) Drop() error {
	err := t.Close()
	t.mu.Lock()
	defer t.mu.Unlock()
	t.chunks, t.written, t.durable, t.end, t.evictedTo = nil, 0, 0, 0, 0
	return err
}
