package shard

import (
	"slices"

	"github.com/moldau/moldau/broker/partition/replica"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/internal/base/reuse"
)

// Fetcher fetches for this broker's follower replicas. Its methods are called on shard goroutines
// and must not block.
type Fetcher interface {
	// Moved reports the changes that one turn of a shard made to the followers of leader. The list is
	// valid only during the call.
	Moved(leader int32, list []Move)
}

// Move is the new state of a follower replica.
type Move struct {
	Handle *Handle
	// Gone reports that the replica no longer follows this leader. The other fields are then
	// ignored.
	Gone bool
	// Ready reports that Ask is the next request to send.
	Ready bool
	Ask   replica.Ask
	// Done reports that the replica has applied or dropped the last response.
	Done bool
	// Backoff reports that the same request would get the same unusable response.
	Backoff bool
	// Report is set if Position is an update for the leader.
	Report   bool
	Position replica.Position
	// StreamEnded is the number of a request whose stream the replica does not accept, or 0.
	StreamEnded uint64
}

// follower is a shard's state for a replica that may be a follower.
type follower struct {
	leader   int32 // the leader last reported to the fetcher, or noLeader
	listed   bool  // on the shard's list for this turn
	owesDone bool  // a response was delivered and the fetcher awaits the next request
	reports  bool  // there is an update for the leader
	backoff  bool
	moved    bool        // the replica has changed its log directory
	lastAsk  replica.Ask // the request last reported, if ready
	ready    bool        // as last reported

	streamEnded uint64 // for the next Move
}

const noLeader int32 = -1

// FollowAnswers holds a leader's responses for the replicas of one shard.
type FollowAnswers struct {
	Parts   []FollowAnswer
	batches []seglog.Batch             // the memory of the parts' Batches
	Home    *reuse.Pool[FollowAnswers] // gets the message back from the shard; may be nil
}

// FollowAnswer is a leader's response for one replica.
type FollowAnswer struct {
	Handle *Handle
	Answer replica.Answer
	// Owed reports that a Move with Done must follow.
	Owed bool
}

// Add appends a part, with a copy of its Batches.
func (f *FollowAnswers) Add(part FollowAnswer) {
	first := len(f.batches)
	f.batches = append(f.batches, part.Answer.Batches...)
	part.Answer.Batches = slices.Clip(f.batches[first:])
	f.Parts = append(f.Parts, part)
}

// Send sends f to its shard. All parts must have handles of that shard.
func (f *FollowAnswers) Send() {
	if !f.Parts[0].Handle.shard.in.Put(f) {
		for i := range f.Parts {
			f.Parts[i].Answer.Data.Release()
		}
	}
}

func (f *FollowAnswers) on(s *Shard) {
	for i := range f.Parts {
		p := &f.Parts[i]
		if p.Handle.closed {
			p.Answer.Data.Release()
			continue
		}
		p.Handle.machine.Fetched(s.now, p.Answer, &s.ready)
		p.Handle.follower.owesDone = p.Handle.follower.owesDone || p.Owed
		s.list(p.Handle)
		s.execute(p.Handle)
	}
	f.Parts = reuse.Emptied(f.Parts)
	f.batches = reuse.Emptied(f.batches)
	f.Home.Put(f)
}

// list marks a possible follower to be checked at the end of the turn.
func (s *Shard) list(h *Handle) {
	if !h.follower.listed {
		h.follower.listed = true
		s.following = append(s.following, h)
	}
}

// notifyFetcher reports the changes of follower replicas to the fetcher.
func (s *Shard) notifyFetcher() {
	for _, h := range s.following {
		h.follower.listed = false
		if !h.closed {
			s.follow(h)
		}
	}
	clear(s.following)
	s.following = s.following[:0]
	for _, leader := range s.leaders {
		s.fetcher.Moved(leader, s.moves[leader])
		s.moves[leader] = reuse.Emptied(s.moves[leader])
	}
	s.leaders = s.leaders[:0]
}

// follow compares a replica's state with the state last reported to the fetcher.
func (s *Shard) follow(h *Handle) {
	f := &h.follower
	ask, ready := h.machine.NextAsk()
	leader := h.machine.Marks().Leader
	if leader == s.node {
		leader = noLeader
	}
	if f.leader != leader {
		s.unfollow(h)
		f.leader = leader
	}
	if leader == noLeader {
		return
	}
	m := Move{Handle: h, Ready: ready, Ask: ask, Done: f.owesDone && ready, Backoff: f.backoff, StreamEnded: f.streamEnded}
	if f.reports {
		m.Position, m.Report = h.machine.Report()
	}
	if !f.isNews(&m, h.machine.Streaming()) {
		return
	}
	f.streamEnded = 0
	if m.Done {
		f.owesDone = false
	}
	f.ready, f.lastAsk, f.reports, f.backoff, f.moved = ready, ask, false, false, false
	s.move(leader, m)
}

// isNews reports whether the fetcher needs a Move.
func (f *follower) isNews(m *Move, streaming bool) bool {
	switch {
	case m.Done, m.Report, m.Backoff, m.StreamEnded != 0, f.moved:
		return true
	case streaming && f.ready:
		// The fetcher sends no request during a stream. It still has the current one if it loses the
		// stream, because each append ends in a Move with a report.
		return false
	}
	return m.Ready != f.ready || (m.Ready && m.Ask != f.lastAsk)
}

// unfollow reports that a replica no longer follows its leader.
func (s *Shard) unfollow(h *Handle) {
	if h.follower.leader != noLeader {
		s.move(h.follower.leader, Move{Handle: h, Gone: true})
	}
	listed := h.follower.listed
	h.follower = follower{leader: noLeader, listed: listed}
}

func (s *Shard) move(leader int32, m Move) {
	if !slices.Contains(s.leaders, leader) {
		s.leaders = append(s.leaders, leader)
	}
	s.moves[leader] = append(s.moves[leader], m)
}
