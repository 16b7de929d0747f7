package leader

import (
	"math"
	"slices"
	"sync/atomic"

	"github.com/moldau/moldau/broker/coordinator/share/state"
	"github.com/moldau/moldau/broker/coordinator/share/window"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/internal/base/invariant"
)

// Special epochs of a share session.
const (
	EpochOpen  = 0
	EpochClose = -1
)

// entriesMax is the maximum number of partitions in all share sessions of a broker.
const entriesMax = 1_000_000

type member struct{ group, id string }

// Session is the share session of one member. It lasts until the member closes it or the connection
// that opened it closes. The member's records are then released.
type Session struct {
	member member
	wake   chan struct{} // signaled when a waiting fetch should try again
	closed atomic.Bool
	pacing pacing

	// Service.mu guards the rest.
	conn    any
	epoch   int32 // of the next request
	entries []*entry
	byID    map[kafka.TopicPartition]*entry
	turn    int // rotates the partition that is served first
	// used holds the share partitions in which the member may hold locks. It includes partitions
	// that the session has forgotten.
	used map[kafka.TopicPartition]*partition
}

// entry is a partition in a session.
type entry struct {
	id kafka.TopicPartition
	// known is true if the client has been sent a result without an error for this partition.
	known atomic.Bool
}

// Request holds the session fields of a ShareFetch or ShareAcknowledge request.
type Request struct {
	Group, Member string
	Epoch         int32
	// Conn identifies the connection. See Disconnected.
	Conn        any
	Add, Forget []kafka.TopicPartition
}

// Begin opens or continues a session. If the epoch is EpochClose, the caller must call End after it
// has applied the request's acknowledgements.
func (s *Service) Begin(r *Request) (*Session, kafka.ErrorCode) {
	limit := s.settingsOf(r.Group).MaxShareSessions
	s.mu.Lock()
	defer s.mu.Unlock()
	if invariant.Enabled {
		defer s.audit()
	}
	key := member{r.Group, r.Member}
	ss := s.sessions[key]
	switch {
	case r.Epoch != EpochOpen && ss == nil:
		return nil, kafka.ErrShareSessionNotFound
	case r.Epoch == EpochClose:
		return ss, kafka.ErrNone
	case r.Epoch != EpochOpen && r.Epoch != ss.epoch:
		return nil, kafka.ErrInvalidShareSessionEpoch
	case ss == nil && len(s.sessions) >= limit, s.entries+len(r.Add) > entriesMax:
		return nil, kafka.ErrShareSessionLimitReached
	case ss == nil:
		ss = &Session{member: key, wake: make(chan struct{}, 1), used: map[kafka.TopicPartition]*partition{}}
		s.sessions[key] = ss
	}
	s.entries -= len(ss.entries)
	if r.Epoch == EpochOpen { // as in Kafka, a member that opens its session again keeps its locks
		s.unbind(ss)
		ss.conn, ss.entries, ss.byID = r.Conn, nil, map[kafka.TopicPartition]*entry{}
		s.byConn[r.Conn] = append(s.byConn[r.Conn], ss)
	}
	ss.epoch = r.Epoch%math.MaxInt32 + 1
	ss.update(r)
	s.entries += len(ss.entries)
	return ss, kafka.ErrNone
}

func (ss *Session) update(r *Request) {
	for _, id := range r.Add {
		if ss.byID[id] == nil {
			ss.byID[id] = &entry{id: id}
			ss.entries = append(ss.entries, ss.byID[id])
		}
	}
	if len(r.Forget) == 0 || r.Epoch == EpochOpen {
		return
	}
	for _, id := range r.Forget {
		delete(ss.byID, id)
	}
	ss.entries = slices.DeleteFunc(ss.entries, func(e *entry) bool { return ss.byID[e.id] == nil })
}

// unbind separates a session from its connection.
func (s *Service) unbind(ss *Session) {
	if others := slices.DeleteFunc(s.byConn[ss.conn], func(o *Session) bool { return o == ss }); len(others) > 0 {
		s.byConn[ss.conn] = others
	} else {
		delete(s.byConn, ss.conn)
	}
}

// End closes a session and releases the member's records.
func (s *Service) End(ss *Session) {
	set, now := s.settingsOf(ss.member.group), s.now()
	s.mu.Lock()
	defer s.mu.Unlock()
	s.end(ss, set, now)
}

// end releases the records while it holds s.mu. The member's next session could otherwise acquire
// records first and lose them.
func (s *Service) end(ss *Session, set *settings, now window.Now) {
	if invariant.Enabled {
		defer s.audit()
	}
	if ss.closed.Swap(true) {
		return
	}
	s.unbind(ss)
	delete(s.sessions, ss.member)
	if len(s.sessions) == 0 {
		s.unsent.Clear()
		s.decoded.clear()
	}
	s.entries -= len(ss.entries)
	used := make([]*partition, 0, len(ss.used))
	for _, p := range ss.used { //det:ok sorted below
		used = append(used, p)
	}
	slices.SortFunc(used, func(a, b *partition) int { return a.key.Compare(b.key) })
	for _, p := range used {
		p.changeAt(set, now, func(w *window.Window, _ window.Now) { w.ReleaseAll(ss.member.id, &set.rules) })
		p.mu.Lock()
		p.sessions = slices.DeleteFunc(p.sessions, func(o *Session) bool { return o == ss })
		p.mu.Unlock()
		signal(p.kick)
	}
	signal(ss.wake)
}

// Disconnected ends the sessions that a connection opened.
func (s *Service) Disconnected(conn any) {
	s.mu.Lock()
	sessions := slices.Clone(s.byConn[conn])
	s.mu.Unlock()
	for _, ss := range sessions {
		set, now := s.settingsOf(ss.member.group), s.now()
		s.mu.Lock()
		if ss.conn == conn {
			s.end(ss, set, now)
		}
		s.mu.Unlock()
	}
}

// rotated returns the session's partitions. Each call starts at the next partition, so that a busy
// partition cannot starve the others.
func (s *Service) rotated(ss *Session) []*entry {
	s.mu.Lock()
	defer s.mu.Unlock()
	at := ss.turn % max(len(ss.entries), 1)
	ss.turn = at + 1
	return slices.Concat(ss.entries[at:], ss.entries[:at])
}

// led returns a partition's metadata, and an error code unless this broker leads the partition.
func (s *Service) led(img *metaimage.Image, id kafka.TopicPartition) (*metaimage.Partition, kafka.ErrorCode) {
	switch p := img.Partition(id); {
	case img.Topic(id.Topic) == nil:
		return nil, kafka.ErrUnknownTopicID
	case p == nil:
		return nil, kafka.ErrUnknownTopicOrPartition
	case p.Leader != s.cfg.Settings.NodeID:
		return p, kafka.ErrNotLeaderOrFollower
	default:
		return p, kafka.ErrNone
	}
}

// use returns the share partition for a session's fetch, and starts loading it if necessary.
func (s *Service) use(ss *Session, img *metaimage.Image, id kafka.TopicPartition) (*partition, kafka.ErrorCode) {
	meta, code := s.led(img, id)
	if code != kafka.ErrNone {
		return nil, code
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed || ss.closed.Load() {
		return nil, kafka.ErrNotLeaderOrFollower
	}
	key := state.Key{Group: ss.member.group, TopicPartition: id}
	p := s.partitions[key]
	if p != nil && p.leaderEpoch < meta.LeaderEpoch {
		s.drop(p, kafka.ErrNone, "")
		p = nil
	}
	if p == nil {
		topic := img.Topic(id.Topic)
		hd, code := s.cfg.Host.Replica(topic, id.Partition)
		if hd == nil {
			return nil, code
		}
		p = &partition{s: s, key: key, topic: topic.Name, replica: hd, leaderEpoch: meta.LeaderEpoch, kick: make(chan struct{}, 1)}
		s.partitions[key] = p
		defer s.wg.Go(p.run)
	}
	if ss.used[id] != p {
		ss.used[id] = p
		p.join(ss)
	}
	return p, kafka.ErrNone
}
