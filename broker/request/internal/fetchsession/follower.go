package fetchsession

import (
	"math"
	"sync"
	"sync/atomic"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/partition/shard"
	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/simhook/bound"
)

// Follower holds the partitions that a follower fetches on one connection. Wait, Report and
// Supersede are safe for concurrent use. The other methods belong to the connection's writer.
type Follower struct {
	all  *Followers
	conn Conn
	wait atomic.Pointer[shard.FollowerSession]

	mu sync.Mutex
	// reported holds the positions that arrived after their partition's last request, so that a
	// repeated shard query uses the latest values.
	reported map[kafka.TopicPartition]kafka.ReportedPosition

	// claimed and broker identify the connection's owner. They are guarded by Followers.mu.
	claimed bool
	broker  int32

	id     int32
	epoch  int32 // expected in the next request
	byKey  map[kafka.TopicPartition]int
	parts  []FollowerPart
	dirty  []int      // indices of partitions to query the shards for
	free   []int      // indices in parts that forgotten partitions have vacated
	unread []int      // indices of partitions whose data did not fit in the response
	held   []int      // indices of partitions that are throttled
	heldTo clock.Mono // when to recheck the throttled partitions

	standard    bool     // see BeginStandard
	granted     bool     // see AcceptsStreams
	streams     uint64   // the number of streams that have started
	windows     []window // by Grant.Directory
	storeWindow window
}

// Wait returns the handle through which the shards notify the current session.
func (s *Follower) Wait() *shard.FollowerSession { return s.wait.Load() }

// ID returns the session ID for the response.
func (s *Follower) ID() int32 { return s.id }

// Close cancels the shards' watches after the connection has closed.
func (s *Follower) Close() {
	s.all.leave(s)
	s.Wait().End()
}

// Begin finds the request's session or starts a new one.
func (s *Follower) Begin(r *Request, broker int32, brokerEpoch int64) kafka.ErrorCode {
	if r.IsFull() {
		if code := s.all.claim(s, broker, brokerEpoch); code != kafka.ErrNone {
			return code
		}
		s.standard = false
	} else if s.standard {
		return kafka.ErrFetchSessionIDNotFound
	}
	return s.begin(r)
}

// restartWait ends the shards' watches for the session, and prepares new ones.
func (s *Follower) restartWait() {
	s.wait.Load().End()
	s.wait.Store(shard.NewFollowerSession())
}

// begin is the part of Begin that does not depend on the kind of the session.
func (s *Follower) begin(r *Request) kafka.ErrorCode {
	switch {
	case r.IsFull():
		id := s.id
		for id == s.id || id == 0 {
			var b [4]byte
			s.all.cfg.Entropy.Read(b[:])
			id = int32(uint32(b[0])<<24|uint32(b[1])<<16|uint32(b[2])<<8|uint32(b[3])) & 0x7fffffff
		}
		s.id, s.epoch = id, bound.Raise[int32]("session.follower-epoch", 1, math.MaxInt32)
		s.byKey, s.parts, s.free, s.unread, s.held = make(map[kafka.TopicPartition]int), nil, nil, nil, nil
		s.mu.Lock()
		clear(s.reported)
		s.mu.Unlock()
		s.dirty = s.dirty[:0]
		s.granted = false
		s.windows = nil
		s.storeWindow = window{}
		return kafka.ErrNone
	case s.id == 0 || r.SessionID != s.id:
		return kafka.ErrFetchSessionIDNotFound
	case r.SessionEpoch != s.epoch || len(s.parts) > s.all.cfg.PartitionsMax:
		return kafka.ErrInvalidFetchSessionEpoch
	}
	s.epoch++
	if s.epoch <= 0 { // the epoch wraps around to 1
		s.epoch = 1
	}
	return kafka.ErrNone
}

// Update applies the request's new and forgotten partitions to the session.
func (s *Follower) Update(r *Request) {
	for _, at := range s.unread {
		s.Queue(at)
	}
	s.unread = s.unread[:0]
	for _, f := range r.Forgotten {
		s.forget(kafka.TopicPartition{Topic: r.Topics[f.Topic].ID, Partition: f.Index})
	}
	for i := range r.Partitions {
		a := &r.Partitions[i]
		id := kafka.TopicPartition{Topic: r.Topics[a.Topic].ID, Partition: a.Index}
		at, known := s.byKey[id]
		if !known {
			at = s.allocate()
			s.byKey[id], s.parts[at].ID = at, id
		}
		s.parts[at].setRequest(a)
		s.granted = s.granted || s.parts[at].mayStream()
		s.Queue(at)
	}
	s.dropReports(r)
}

// dropReports discards the reports for partitions that a request forgets and does not add again.
// Other reports are retained, because a report may be newer than the request and is not repeated.
func (s *Follower) dropReports(r *Request) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, f := range r.Forgotten {
		id := kafka.TopicPartition{Topic: r.Topics[f.Topic].ID, Partition: f.Index}
		if _, known := s.byKey[id]; !known {
			delete(s.reported, id)
		}
	}
}

// forget removes a partition from the session.
func (s *Follower) forget(id kafka.TopicPartition) {
	at, known := s.byKey[id]
	if !known {
		return
	}
	delete(s.byKey, id)
	s.parts[at].turn.release()
	s.parts[at] = FollowerPart{turn: s.parts[at].turn} // the index may still be in dirty
	s.free = append(s.free, at)
}

// allocate returns the index for a new partition of the session. A shard may still watch the
// partition that had the index before. A change to that partition only causes a redundant query for
// the new one.
func (s *Follower) allocate() int {
	if n := len(s.free); n > 0 {
		at := s.free[n-1]
		s.free = s.free[:n-1]
		return at
	}
	s.parts = append(s.parts, FollowerPart{})
	return len(s.parts) - 1
}

// Report records the positions that a follower reported between fetches.
func (s *Follower) Report(d *kafka.DurableReport) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for i := range d.Positions {
		if len(s.reported) < s.all.cfg.PartitionsMax {
			s.reported[d.Positions[i].ID] = d.Positions[i]
		}
	}
}

// Supersede discards the reports that a request replaces. The caller passes requests and reports in the
// order of their arrival. A follower may have discarded its log in between.
func (s *Follower) Supersede(r *Request) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for i := range r.Partitions {
		a := &r.Partitions[i]
		delete(s.reported, kafka.TopicPartition{Topic: r.Topics[a.Topic].ID, Partition: a.Index})
	}
}
