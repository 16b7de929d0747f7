package api

import (
	"container/list"
	"encoding/binary"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metaimage"
	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/simhook/bound"
	"github.com/moldau/moldau/internal/simhook/mark"
)

const (
	sessionless       = -1 // epoch of a full fetch that has no session or closes its session
	sessionEpochFirst = 0
	// sessionEvictAfter is the idle time after which a new session can evict a session
	// (min.incremental.fetch.session.eviction.ms).
	sessionEvictAfter = 2 * time.Minute
	// sessionsBytesMax is the memory limit for all sessions. A full fetch that would exceed it gets
	// no session.
	sessionsBytesMax = 64 << 20
	// sessionPartitionBytes is the approximate memory that a session uses per partition.
	sessionPartitionBytes = 192
)

// sessionCache holds the incremental fetch sessions (KIP-227) of a broker.
type sessionCache struct {
	slots   int
	clock   clock.Clock
	entropy clock.Entropy
	bytes   atomic.Int64 // total for all sessions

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
	epoch int32
	parts map[sessionKey]*sessionPartition
	order []*sessionPartition
	bytes int64
}

type sessionKey struct {
	topic string // empty if topic IDs are used
	id    kafka.UUID
	index int32
}

// sessionPartition holds the client's fetch parameters for a partition and the offsets that were
// last sent to it.
type sessionPartition struct {
	key       sessionKey
	offset    int64
	maxBytes  int32
	epoch     int32
	lastEpoch int32

	sent     bool
	hw       int64
	logStart int64
	gone     bool
}

func newSessionCache(slots int, c clock.Clock, e clock.Entropy) *sessionCache {
	return &sessionCache{slots: slots, clock: c, entropy: e, sessions: make(map[int32]*fetchSession)}
}

// fetchContext is one fetch's view of its session.
type fetchContext struct {
	cache       *sessionCache
	id          int32 // returned to the client; 0 without a session
	session     *fetchSession
	incremental bool
}

// end releases the session for the next fetch.
func (x *fetchContext) end() {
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

// begin finds or creates the request's session and acquires it.
func (s *sessionCache) begin(r *fetchRequest) (fetchContext, kafka.ErrorCode) {
	useIDs := r.version >= 13
	if r.version < 7 {
		return fetchContext{}, kafka.ErrNone
	}
	if r.sessionEpoch == sessionless || r.sessionEpoch == sessionEpochFirst {
		if r.sessionID != 0 {
			s.remove(r.sessionID)
		}
		if r.sessionEpoch == sessionless {
			return fetchContext{}, kafka.ErrNone
		}
		return s.create(r, useIDs), kafka.ErrNone
	}
	s.mu.Lock()
	fs := s.sessions[r.sessionID]
	s.mu.Unlock()
	switch {
	case fs == nil:
		return fetchContext{}, kafka.ErrFetchSessionIDNotFound
	case !fs.busy.CompareAndSwap(false, true):
		return fetchContext{}, kafka.ErrInvalidFetchSessionEpoch
	}
	x := fetchContext{cache: s, id: fs.id, session: fs, incremental: true}
	switch {
	case fs.epoch != r.sessionEpoch:
		x.end()
		return fetchContext{}, kafka.ErrInvalidFetchSessionEpoch
	case fs.useIDs != useIDs:
		x.end()
		return fetchContext{}, kafka.ErrFetchSessionTopicIDError
	}
	if fs.epoch++; fs.epoch <= 0 { // the epoch wraps around to 1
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
func (s *sessionCache) create(r *fetchRequest, useIDs bool) fetchContext {
	now := s.clock.Mono()
	var b [4]byte
	s.entropy.Read(b[:])
	s.mu.Lock()
	defer s.mu.Unlock()
	for len(s.sessions) >= bound.Of("session.slots", s.slots, 1, 2) || s.bytes.Load()+int64(len(r.partitions))*sessionPartitionBytes > sessionsBytesMax {
		if !s.evictOldest(now) {
			mark.Hit("session.no-slot")
			return fetchContext{}
		}
	}
	fs := &fetchSession{useIDs: useIDs, used: now, epoch: bound.Raise[int32]("session.consumer-epoch", 1, math.MaxInt32), parts: make(map[sessionKey]*sessionPartition)}
	fs.id = int32(binary.BigEndian.Uint32(b[:]) & math.MaxInt32)
	for fs.id == 0 || s.sessions[fs.id] != nil {
		fs.id = (fs.id + 1) & math.MaxInt32
	}
	s.sessions[fs.id], fs.element = fs, s.byUse.PushBack(fs)
	fs.busy.Store(true)
	return fetchContext{cache: s, id: fs.id, session: fs}
}

// evictOldest evicts the least recently used session if it has been idle long enough.
func (s *sessionCache) evictOldest(now clock.Mono) bool {
	front := s.byUse.Front()
	if front == nil {
		return false
	}
	oldest := front.Value.(*fetchSession)
	if now.Sub(oldest.used) < bound.Of("session.idle-ns", sessionEvictAfter, 20*time.Millisecond, time.Second) {
		return false
	}
	s.unlink(oldest)
	s.close(oldest)
	mark.Hit("session.evicted")
	s.evicted++
	return true
}

// unlink removes a session from the map and the LRU list. The caller must hold the lock.
func (s *sessionCache) unlink(fs *fetchSession) {
	delete(s.sessions, fs.id)
	s.byUse.Remove(fs.element)
}

func (s *sessionCache) remove(id int32) {
	s.mu.Lock()
	fs := s.sessions[id]
	if fs != nil {
		s.unlink(fs)
	}
	s.mu.Unlock()
	if fs != nil {
		s.close(fs)
	}
}

// close closes a session that has been unlinked. A fetch that is using the session finishes first.
func (s *sessionCache) close(fs *fetchSession) {
	fs.closed.Store(true)
	if fs.busy.CompareAndSwap(false, true) {
		s.drop(fs)
	}
}

// drop frees the memory of a session. The caller must hold busy and never release it.
func (s *sessionCache) drop(fs *fetchSession) {
	s.bytes.Add(-fs.bytes)
	fs.bytes, fs.parts, fs.order = 0, nil, nil
}

// len returns the number of sessions.
func (s *sessionCache) len() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.sessions)
}

// partitions appends the partitions to fetch: those of the request, or those of the session after
// applying the request's changes.
func (x *fetchContext) partitions(out []fetchPartition, r *fetchRequest, img *metaimage.Image) []fetchPartition {
	if x.session != nil {
		if !x.session.update(x.cache, r) {
			x.cache.remove(x.id)
		}
		for _, sp := range x.session.order {
			p := fetchPartition{
				name: sp.key.topic, id: sp.key.id, index: sp.key.index, offset: sp.offset,
				maxBytes: sp.maxBytes, epoch: sp.epoch, lastEpoch: sp.lastEpoch, sp: sp,
			}
			if x.session.useIDs {
				p.topic = img.Topic(p.id)
			} else {
				p.topic = img.TopicByName(p.name)
			}
			out = append(out, p)
		}
		return out
	}
	last, topic, name := int32(-1), (*metaimage.Topic)(nil), ""
	for i := range r.partitions {
		a := &r.partitions[i]
		t := &r.topics[a.topic]
		if a.topic != last {
			if last, name = a.topic, ""; r.version >= 13 {
				topic = img.Topic(t.id)
			} else if topic = img.TopicByName(string(t.name)); topic == nil {
				name = string(t.name)
			}
		}
		out = append(out, fetchPartition{
			name: name, id: t.id, index: a.index, topic: topic, offset: a.offset,
			maxBytes: a.maxBytes, epoch: a.epoch, lastEpoch: a.lastEpoch,
		})
	}
	return out
}

// update applies the request's additions, changes and removals. It skips partitions that would
// exceed the memory limit for all sessions. In that case it returns false, and the session ends
// with this fetch.
func (fs *fetchSession) update(s *sessionCache, r *fetchRequest) bool {
	last, name, fits := int32(-1), "", true
	for i := range r.partitions {
		a := &r.partitions[i]
		if a.topic != last {
			last, name = a.topic, string(r.topics[a.topic].name)
		}
		key := sessionKey{topic: name, id: r.topics[a.topic].id, index: a.index}
		sp := fs.parts[key]
		if sp == nil {
			cost := int64(sessionPartitionBytes + len(name))
			if s.bytes.Add(cost) > sessionsBytesMax+sessionsBytesMax/4 {
				s.bytes.Add(-cost)
				fits = false
				continue
			}
			fs.bytes += cost
			sp = &sessionPartition{key: key}
			fs.parts[key] = sp
			fs.order = append(fs.order, sp)
		}
		sp.offset, sp.maxBytes, sp.epoch, sp.lastEpoch = a.offset, a.maxBytes, a.epoch, a.lastEpoch
	}
	if len(r.forgotten) > 0 {
		fs.forget(s, r)
	}
	return fits
}

// forget removes partitions from the session.
func (fs *fetchSession) forget(s *sessionCache, r *fetchRequest) {
	freed := int64(0)
	for _, f := range r.forgotten {
		key := sessionKey{topic: string(r.topics[f.topic].name), id: r.topics[f.topic].id, index: f.index}
		if sp := fs.parts[key]; sp != nil {
			sp.gone = true
			delete(fs.parts, key)
			freed += int64(sessionPartitionBytes + len(key.topic))
		}
	}
	kept := fs.order[:0]
	for _, sp := range fs.order {
		if !sp.gone {
			kept = append(kept, sp)
		}
	}
	clear(fs.order[len(kept):])
	fs.order = kept
	fs.bytes -= freed
	s.bytes.Add(-freed)
}

// choose marks the partitions to include in the response. A full fetch includes all partitions. An
// incremental fetch includes those that have records, an error or changed offsets.
func (x *fetchContext) choose(parts []fetchPartition) {
	moved := false
	for i := range parts {
		p := &parts[i]
		p.listed = p.sp == nil || p.sp.hasUpdate(p) || !x.incremental
		moved = moved || p.extent != nil
	}
	if moved && x.incremental {
		x.session.rotate(parts)
	}
}

// hasUpdate reports whether p differs from what was last sent to the client, and records p as sent.
func (sp *sessionPartition) hasUpdate(p *fetchPartition) bool {
	if p.code != kafka.ErrNone {
		sp.sent = false // repeat an error until it clears
		return true
	}
	same := sp.sent && sp.hw == p.result.HighWatermark && sp.logStart == p.result.LogStart
	sp.sent, sp.hw, sp.logStart = true, p.result.HighWatermark, p.result.LogStart
	return !same || p.extent != nil || p.redirected || p.result.Diverging.Epoch >= 0
}

// rotate moves the partitions with data behind the others.
func (fs *fetchSession) rotate(parts []fetchPartition) {
	order := fs.order[:0]
	for i := range parts {
		if parts[i].extent == nil {
			order = append(order, parts[i].sp)
		}
	}
	for i := range parts {
		if parts[i].extent != nil {
			order = append(order, parts[i].sp)
		}
	}
	fs.order = order
}
