package api

import (
	"math"
	"sync/atomic"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/quota"
	"github.com/moldau/moldau/broker/replica"
	"github.com/moldau/moldau/broker/shard"
	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/simhook/bound"
)

// followerSession holds the partitions that a follower fetches on one connection.
type followerSession struct {
	id     int32
	epoch  int32 // expected in the next request
	wait   atomic.Pointer[shard.FollowerSession]
	byKey  map[kafka.TopicPartition]int
	parts  []followerPart
	free   []int      // indices in parts that forgotten partitions have vacated
	unread []int      // indices of partitions whose data did not fit in the response
	held   []int      // indices of partitions that are throttled
	heldTo clock.Mono // when to recheck the throttled partitions
}

// followerPart is a partition of a session.
type followerPart struct {
	id        kafka.TopicPartition
	request   requestedPartition
	requested bool // requested, and no records, error or diverging epoch returned since
	queued    bool // in dirty
	held      bool // in the session's list of throttled partitions
	// The offsets last sent to the follower, or -1 if the follower may have discarded them.
	hw, logStart int64
	sent         bool // records were sent for request
	again        bool // records had already been sent for the same request
	repeats      int  // repetitions since the leader last verified the records
	arrival      quota.Arrival

	handle *shard.Handle
	code   kafka.ErrorCode
	result replica.FetchAnswer
}

// hasUpdate reports whether the response must include the partition, and whether the response must
// be sent immediately.
func (p *followerPart) hasUpdate() (some, urgent bool) {
	switch {
	case !p.requested || p.code == kafka.ErrUnknownLeaderEpoch:
		return false, false // wait until this broker learns of the leader epoch
	case p.code != kafka.ErrNone, p.result.Available > 0, p.result.Diverging.Epoch >= 0:
		return true, true
	}
	return p.hw != p.result.HighWatermark || p.logStart != p.result.LogStart, false
}

func newFollowerSession(id int32) *followerSession {
	s := &followerSession{id: id, epoch: 1, byKey: make(map[kafka.TopicPartition]int)}
	s.wait.Store(shard.NewFollowerSession())
	return s
}

// begin finds the request's session or starts a new one.
func (c *followerConn) begin(r *fetchRequest) kafka.ErrorCode {
	s := c.session
	switch {
	case r.sessionEpoch == sessionless || r.sessionEpoch == sessionEpochFirst:
		id := s.id
		for id == s.id || id == 0 {
			var b [4]byte
			c.h.cfg.Entropy.Read(b[:])
			id = int32(uint32(b[0])<<24|uint32(b[1])<<16|uint32(b[2])<<8|uint32(b[3])) & 0x7fffffff
		}
		if code := c.h.followers.claim(c, r.replica, r.replicaEpoch); code != kafka.ErrNone {
			return code
		}
		s.id, s.epoch = id, bound.Raise[int32]("session.follower-epoch", 1, math.MaxInt32)
		s.byKey, s.parts, s.free, s.unread, s.held = make(map[kafka.TopicPartition]int), nil, nil, nil, nil
		c.mu.Lock()
		clear(c.reported)
		c.mu.Unlock()
		c.dirty = c.dirty[:0]
		return kafka.ErrNone
	case s.id == 0 || r.sessionID != s.id:
		return kafka.ErrFetchSessionIDNotFound
	case r.sessionEpoch != s.epoch || len(s.parts) > followerPartitionsMax:
		return kafka.ErrInvalidFetchSessionEpoch
	}
	if s.epoch++; s.epoch <= 0 { // the epoch wraps around to 1
		s.epoch = 1
	}
	return kafka.ErrNone
}

// update applies the request's new and forgotten partitions to the session.
func (c *followerConn) update(r *fetchRequest) {
	s := c.session
	for _, at := range s.unread {
		c.queue(at)
	}
	s.unread = s.unread[:0]
	for _, f := range r.forgotten {
		c.forget(kafka.TopicPartition{Topic: r.topics[f.topic].id, Partition: f.index})
	}
	for i := range r.partitions {
		a := &r.partitions[i]
		id := kafka.TopicPartition{Topic: r.topics[a.topic].id, Partition: a.index}
		at, known := s.byKey[id]
		if !known {
			at = s.allocate()
			s.byKey[id], s.parts[at].id = at, id
		}
		s.parts[at].setRequest(a)
		c.queue(at)
	}
	c.dropReports(r)
}

// dropReports discards the reports for partitions that a request forgets and does not add again.
// Other reports are retained, because a report may be newer than the request and is not repeated.
func (c *followerConn) dropReports(r *fetchRequest) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, f := range r.forgotten {
		id := kafka.TopicPartition{Topic: r.topics[f.topic].id, Partition: f.index}
		if _, known := c.session.byKey[id]; !known {
			delete(c.reported, id)
		}
	}
}

// forget removes a partition from the session.
func (c *followerConn) forget(id kafka.TopicPartition) {
	s := c.session
	at, known := s.byKey[id]
	if !known {
		return
	}
	delete(s.byKey, id)
	s.parts[at] = followerPart{queued: s.parts[at].queued}
	s.free = append(s.free, at)
}

// allocate returns the index for a new partition of the session. A shard may still watch the
// partition that had the index before. A change to that partition only causes a redundant query for
// the new one.
func (s *followerSession) allocate() int {
	if n := len(s.free); n > 0 {
		at := s.free[n-1]
		s.free = s.free[:n-1]
		return at
	}
	s.parts = append(s.parts, followerPart{})
	return len(s.parts) - 1
}

// setRequest records a new request for the partition. The offsets must be sent again in three
// cases: the follower was sent no records, its leader epoch has changed, or it was sent the same
// records twice and discarded one of the responses. In each case it may have dropped the high
// watermark and log start offset, and no later response may be due.
func (p *followerPart) setRequest(a *requestedPartition) {
	if !p.sent || p.again || a.epoch != p.request.epoch {
		p.hw, p.logStart = -1, -1
	}
	switch {
	case a.offset != p.request.offset || a.epoch != p.request.epoch:
		p.again, p.repeats = false, 0
	case p.sent:
		p.again = true
		p.repeats++
	}
	p.request, p.requested, p.sent = *a, true, false
}

// queue marks a partition for the next shard query.
func (c *followerConn) queue(at int) {
	if p := &c.session.parts[at]; p.requested && !p.queued {
		p.queued = true
		c.dirty = append(c.dirty, at)
	}
}
