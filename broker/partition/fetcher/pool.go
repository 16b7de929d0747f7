package fetcher

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/moldau/moldau/broker/storage/buffer"
	"github.com/moldau/moldau/broker/storage/seglog/logdir"
	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/base/invariant"
	"github.com/moldau/moldau/internal/base/reuse"
	"github.com/moldau/moldau/internal/simhook/mark"
)

// pool provides the memory for a peer's responses. It implements buffer.Home.
type pool struct {
	wholeBytesMax int    // see Config
	freed         func() // called when a log directory is no longer full; must not block
	allotment     func() allotment
	frames        buffer.Frames
	shares        reuse.Pool[share]

	mu     sync.Mutex
	cache  buffer.Kept
	inUse  int64 // by responses, as pinnedBy counts them
	pinned map[*logdir.Dir]pinned

	everFull atomic.Bool // a log directory has been full; used only by the simulator
}

// pinned accounts for the responses that have a part waiting in one log directory.
type pinned struct {
	bytes int64
	limit int64 // it does not change while full is set
	full  bool  // bytes exceeded limit and has not yet fallen to half of it
}

// share is one log directory's reference to a response. Any waiting part pins the whole response,
// so the whole size is counted. It implements buffer.Home.
type share struct {
	pool  *pool
	dir   *logdir.Dir
	data  buffer.Slice
	frame *buffer.Frame // its slices are the directory's parts
}

// share returns a log directory's share of a response.
func (p *pool) share(frame *buffer.Frame, dir *logdir.Dir) *share {
	s := p.shares.Get()
	*s = share{pool: p, dir: dir, data: frame.Slice(frame.Bytes())}
	s.frame = p.frames.New(s.data.Bytes, s)
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.pinned == nil {
		p.pinned = make(map[*logdir.Dir]pinned)
	}
	d := p.pinned[dir]
	d.bytes += pinnedBy(s.data.Bytes)
	if !d.full {
		d.limit = p.allotment().pinnedBytes
		d.full = d.bytes > d.limit
	}
	p.pinned[dir] = d
	if invariant.Enabled {
		p.everFull.CompareAndSwap(false, d.full)
	}
	return s
}

// pinnedBy returns the memory that a waiting response is charged with. A small one has the smallest buffer.
func pinnedBy(response []byte) int64 { return int64(max(len(response), buffer.ClassSize(1))) }

// TakeBack implements buffer.Home.
func (s *share) TakeBack(b []byte) {
	p := s.pool
	p.mu.Lock()
	d := p.pinned[s.dir]
	d.bytes -= pinnedBy(b)
	freed := d.full && d.bytes <= d.limit/2
	d.full = d.full && !freed
	p.pinned[s.dir] = d
	p.mu.Unlock()
	s.data.Release()
	*s = share{}
	p.shares.Put(s)
	if freed {
		mark.Hit("fetcher.resumed-after-backlog")
		p.freed()
	}
}

// full reports whether a log directory's write backlog is too large.
func (p *pool) full(dir *logdir.Dir) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.pinned[dir].full
}

// cachedBytesMax returns the cache limit, which is enough for the outstanding responses.
func (p *pool) cachedBytesMax() int64 {
	return fetchesMax * int64(buffer.ClassSize(wholeBytes(p.allotment().answerBytes)))
}

// get returns an empty buffer for a response of size bytes. It reuses the smallest sufficient
// cached buffer of at most twice that size, or allocates one. Above wholeBytesMax, the buffer is
// smaller than size and grows as bytes arrive.
func (p *pool) get(size int) []byte {
	size = min(size, p.wholeBytesMax)
	fresh := buffer.ClassSize(size)
	p.mu.Lock()
	defer p.mu.Unlock()
	if n := p.cache.Least(fresh, max(fresh, 2*size)); n > 0 {
		return p.cache.Take(n)[:0]
	}
	p.cache.Shrink(p.cachedBytesMax() - int64(fresh)) // evict unsuitable buffers to make room for the new one
	return make([]byte, 0, fresh)
}

// use accounts for a response that is passed on, and returns its frame.
func (p *pool) use(b []byte) *buffer.Frame {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.inUse += pinnedBy(b)
	return p.frames.New(b, p)
}

// TakeBack implements buffer.Home.
func (p *pool) TakeBack(b []byte) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.inUse -= pinnedBy(b)
	p.cache.Put(b, p.cachedBytesMax())
}

// trim frees unused buffers and returns the delay until it should run again.
func (p *pool) trim(now clock.Mono) time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.cache.Trim(now)
	if p.inUse == 0 && p.cache.Size() == 0 {
		return time.Hour // until a message arrives
	}
	return buffer.TrimEvery
}
