package fetchsession

import (
	"cmp"
	"container/list"
	"encoding/binary"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/partition/shard"
	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/simhook/bound"
	"github.com/moldau/moldau/internal/simhook/mark"
)

const (
	// sessionEvictAfter is the idle time after which a new session can evict a session
	// (min.incremental.fetch.session.eviction.ms).
	sessionEvictAfter = 2 * time.Minute
	// sessionsBytesMax is the memory limit for all sessions. A full fetch that would exceed it gets
	// no session.
	sessionsBytesMax = 64 << 20
	// sessionPartitionBytes is the approximate memory that a session uses per partition, with its watch.
	sessionPartitionBytes = 256
)

// Cache holds the incremental fetch sessions (KIP-227) of a broker.
type Cache struct {
	bytesMax int64
	slots    int
	clock    clock.Clock
	entropy  clock.Entropy
	bytes    atomic.Int64 // total for all sessions

	mu       sync.Mutex
	sessions map[int32]*fetchSession
	byUse    list.List // the sessions, least recently used first
	evicted  uint64
}

// fetchSession is one client's fetch session. Responses list partitions in the session's order. A
// partition that returned data moves to the end, so that no partition starves.
//
// Only one fetch at a time uses a session. A second fetch never waits for the first, whose
// connection may be dead. It either gets INVALID_FETCH_SESSION_EPOCH or closes the session while
// the first fetch is still running.
type fetchSession struct {
	id      int32
	useIDs  bool          // created by a request with topic IDs (v13+)
	used    clock.Mono    // guarded by the cache
	element *list.Element // in the cache's byUse
	busy    atomic.Bool
	closed  atomic.Bool

	// The remaining fields belong to the fetch that holds busy.
	epoch  int32
	parts  map[Key]*Partition
	active []*Partition
	ranks  uint64 // the highest rank of a partition
	view   View
	wait   *shard.FetchWait
	bytes  int64
}

// NewCache returns a Cache for the given number of sessions. If maxBytes is not 0, it lowers their memory limit.
func NewCache(slots int, maxBytes int64, c clock.Clock, e clock.Entropy) *Cache {
	maxBytes = min(cmp.Or(maxBytes, sessionsBytesMax), sessionsBytesMax)
	return &Cache{slots: slots, bytesMax: maxBytes, clock: c, entropy: e, sessions: make(map[int32]*fetchSession)}
}

// Context is one fetch's view of its session.
type Context struct {
	cache       *Cache
	id          int32
	session     *fetchSession
	incremental bool
}

// ID returns the session ID for the response, or 0 if the fetch has no session.
func (x *Context) ID() int32 { return x.id }

// End releases the session for the next fetch.
func (x *Context) End() {
	fs := x.session
	if fs == nil {
		return
	}
	if fs.closed.Load() {
		x.cache.drop(fs)
		return // the session is no longer in the cache and stays busy
	}
	fs.busy.Store(false)
	if fs.closed.Load() && fs.busy.CompareAndSwap(false, true) {
		x.cache.drop(fs) // closed concurrently
	}
}

// Begin finds or creates the request's session and acquires it.
func (s *Cache) Begin(r *Request) (Context, kafka.ErrorCode) {
	useIDs := r.Version >= 13
	if r.Version < 7 {
		return Context{}, kafka.ErrNone
	}
	if r.IsFull() {
		if r.SessionID != 0 {
			s.remove(r.SessionID)
		}
		if r.SessionEpoch == Sessionless {
			return Context{}, kafka.ErrNone
		}
		return s.create(r, useIDs), kafka.ErrNone
	}
	s.mu.Lock()
	fs := s.sessions[r.SessionID]
	s.mu.Unlock()
	switch {
	case fs == nil:
		return Context{}, kafka.ErrFetchSessionIDNotFound
	case !fs.busy.CompareAndSwap(false, true):
		return Context{}, kafka.ErrInvalidFetchSessionEpoch
	}
	x := Context{cache: s, id: fs.id, session: fs, incremental: true}
	switch {
	case fs.epoch != r.SessionEpoch:
		x.End()
		return Context{}, kafka.ErrInvalidFetchSessionEpoch
	case fs.useIDs != useIDs:
		x.End()
		return Context{}, kafka.ErrFetchSessionTopicIDError
	}
	fs.epoch++
	if fs.epoch <= 0 { // the epoch wraps around to 1
		mark.Hit("session.epoch-wrapped")
		fs.epoch = 1
	}
	now := s.clock.Mono()
	s.mu.Lock()
	fs.used = now
	s.byUse.MoveToBack(fs.element)
	s.mu.Unlock()
	return x, kafka.ErrNone
}

// create creates a session if there is enough memory and a slot is free or can be evicted.
// Otherwise the fetch has no session.
func (s *Cache) create(r *Request, useIDs bool) Context {
	now := s.clock.Mono()
	var b [4]byte
	s.entropy.Read(b[:])
	var evicted []*fetchSession
	defer func() { // without the lock, because it takes time for each partition
		for _, fs := range evicted {
			fs.free()
		}
	}()
	s.mu.Lock()
	defer s.mu.Unlock()
	added := int64(len(r.Partitions)) * sessionPartitionBytes
	for len(s.sessions) >= bound.Of("session.slots", s.slots, 1, 2) || s.bytes.Load()+added > s.bytesMax {
		oldest := s.evictOldest(now)
		if oldest == nil {
			mark.Hit("session.no-slot")
			return Context{}
		}
		if oldest.close() {
			s.bytes.Add(-oldest.bytes)
			evicted = append(evicted, oldest)
		}
	}
	fs := &fetchSession{useIDs: useIDs, used: now, epoch: bound.Raise[int32]("session.consumer-epoch", 1, math.MaxInt32), parts: make(map[Key]*Partition)}
	fs.wait = shard.NewFetchWait()
	fs.id = int32(binary.BigEndian.Uint32(b[:]) & math.MaxInt32)
	for fs.id == 0 || s.sessions[fs.id] != nil {
		fs.id = (fs.id + 1) & math.MaxInt32
	}
	s.sessions[fs.id], fs.element = fs, s.byUse.PushBack(fs)
	fs.busy.Store(true)
	return Context{cache: s, id: fs.id, session: fs}
}

// evictOldest unlinks and returns the least recently used session if it has been idle long enough.
func (s *Cache) evictOldest(now clock.Mono) *fetchSession {
	front := s.byUse.Front()
	if front == nil {
		return nil
	}
	oldest := front.Value.(*fetchSession)
	if now.Sub(oldest.used) < bound.Of("session.idle-ns", sessionEvictAfter, 20*time.Millisecond, time.Second) {
		return nil
	}
	s.unlink(oldest)
	mark.Hit("session.evicted")
	s.evicted++
	return oldest
}

// unlink removes a session from the map and the LRU list. The caller must hold the lock.
func (s *Cache) unlink(fs *fetchSession) {
	delete(s.sessions, fs.id)
	s.byUse.Remove(fs.element)
}

func (s *Cache) remove(id int32) {
	s.mu.Lock()
	fs := s.sessions[id]
	if fs != nil {
		s.unlink(fs)
	}
	s.mu.Unlock()
	if fs != nil && fs.close() {
		s.drop(fs)
	}
}

// close closes a session that has been unlinked, and reports whether the caller must drop it. Otherwise, a
// fetch is using the session, and drops it at its end.
func (fs *fetchSession) close() bool {
	fs.closed.Store(true)
	return fs.busy.CompareAndSwap(false, true)
}

// drop frees the memory of a session. The caller must hold busy and never release it.
func (s *Cache) drop(fs *fetchSession) {
	s.bytes.Add(-fs.bytes)
	fs.free()
}

// free removes the partitions and their watches.
func (fs *fetchSession) free() {
	fs.unwatch(fs.inOrder())
	fs.bytes, fs.parts, fs.active = 0, nil, nil
}

// Len returns the number of sessions.
func (s *Cache) Len() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.sessions)
}
