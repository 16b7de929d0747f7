package shard

import (
	"slices"
	"sync"
	"sync/atomic"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/partition/replica"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/internal/base/reuse"
)

// FollowerFetch is the part of a follower's fetch that one shard serves. The shard fills in the
// results and counts Session down. It watches partitions that have nothing to read, on behalf of
// the session, until they change.
type FollowerFetch struct {
	Parts   []FollowerPart
	Session *FollowerSession
}

// FollowerPart is one partition of a FollowerFetch.
type FollowerPart struct {
	Handle   *Handle
	Position replica.Position
	Ask      replica.Fetch
	Answer   replica.FetchAnswer
	Index    int // for the caller's use; a Mark identifies the partition by it
	// MayStream reports that the follower accepts a stream, so that the partition is also watched after
	// records. Streaming reports that Ask continues a stream.
	MayStream, Streaming bool
}

// Mark reports that a watched partition of a session has changed.
type Mark struct {
	Index int
}

// FollowerSession collects the shards' results for a follower's fetch and then the changes in its
// partitions. A follower's connection has one FollowerSession per fetch session.
type FollowerSession struct {
	left  atomic.Int32
	ended atomic.Bool
	polls atomic.Bool // see Poll
	wake  chan struct{}

	mu    sync.Mutex
	marks []Mark
}

// NewFollowerSession returns a session without watches.
func NewFollowerSession() *FollowerSession {
	return &FollowerSession{wake: make(chan struct{}, 1)}
}

// Arm prepares for results from the given number of shards. Wake fires when all have arrived.
func (w *FollowerSession) Arm(shards int) { w.left.Store(int32(shards)) }

// Answered reports whether all shards have responded.
func (w *FollowerSession) Answered() bool { return w.left.Load() <= 0 }

// Wake returns a channel that receives when all shards have responded, when there are marks, and
// after Interrupt.
func (w *FollowerSession) Wake() <-chan struct{} { return w.wake }

// Interrupt fires Wake.
func (w *FollowerSession) Interrupt() {
	select {
	case w.wake <- struct{}{}:
	default:
	}
}

// End ends the session. The shards add no more marks and ignore the session's positions that are
// still in flight, because they predate those of any newer session.
func (w *FollowerSession) End() { w.ended.Store(true) }

// Marks appends the pending marks to dst and clears them. A partition may appear twice.
func (w *FollowerSession) Marks(dst []Mark) []Mark {
	w.mu.Lock()
	defer w.mu.Unlock()
	dst = append(dst, w.marks...)
	w.marks = w.marks[:0]
	return dst
}

// Marked reports whether there are pending marks.
func (w *FollowerSession) Marked() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return len(w.marks) > 0
}

// Poll sets whether the owner will soon read the marks in any case. While it will, a change of only the
// high watermark or the log start offset does not fire Wake.
func (w *FollowerSession) Poll(soon bool) { w.polls.Store(soon) }

func (w *FollowerSession) mark(m Mark) {
	w.add(m)
	w.Interrupt()
}

func (w *FollowerSession) markProgress(m Mark) {
	w.add(m)
	if !w.polls.Load() {
		w.Interrupt()
	}
}

func (w *FollowerSession) add(m Mark) {
	w.mu.Lock()
	w.marks = append(w.marks, m)
	w.mu.Unlock()
}

func (w *FollowerSession) shardDone() {
	if w.left.Add(-1) == 0 {
		w.Interrupt()
	}
}

// Send sends f to its shard. All parts must have handles of that shard.
func (f *FollowerFetch) Send() {
	if !f.Parts[0].Handle.shard.in.Put(f) {
		for i := range f.Parts {
			f.Parts[i].Answer = notLeader()
		}
		f.Session.shardDone()
	}
}

func notLeader() replica.FetchAnswer { return fetchError(kafka.ErrNotLeaderOrFollower) }

func fetchError(code kafka.ErrorCode) replica.FetchAnswer {
	return replica.FetchAnswer{
		Code: code, HighWatermark: -1, LastStable: -1, LogStart: -1,
		Diverging: replica.EpochEnd{Epoch: replica.NoEpoch, Offset: -1},
	}
}

// responseProducersMax limits the producer entries that one response carries for followers that
// restart their logs. The first such log is exempt.
const responseProducersMax = seglog.ProducersMax

func (f *FollowerFetch) on(s *Shard) {
	producers := 0
	for i := range f.Parts {
		p := &f.Parts[i]
		if p.Handle.closed || f.Session.ended.Load() {
			p.Answer = notLeader()
			continue
		}
		if p.Streaming {
			p.Answer = p.Handle.machine.FollowerStream(s.now, p.Position, p.Ask, &s.ready)
		} else {
			p.Answer = p.Handle.machine.FollowerFetch(s.now, p.Position, p.Ask, &s.ready)
		}
		if n := len(p.Answer.Producers); n > 0 {
			if producers > 0 && producers+n > responseProducersMax {
				p.Answer = fetchError(kafka.ErrThrottlingQuotaExceeded) // the follower retries shortly
			} else {
				producers += n
			}
		}
		s.execute(p.Handle)
		p.Handle.watchFor(f.Session, p)
	}
	f.Session.shardDone()
}

// followerWatch is the watch of a caught-up follower's session. There is one per session rather
// than one per follower, so that a late request on an old connection cannot replace the watch of
// the current connection.
type followerWatch struct {
	session  *FollowerSession
	index    int
	seen     replica.Marks
	urgent   bool // mark the partition when there are records to read
	progress bool // mark the partition when the high watermark or the log start offset moves
}

// watchFor starts or ends a follower's watch according to the result of its fetch. If this broker
// does not know the follower's leader epoch yet, the watch waits for it.
func (h *Handle) watchFor(session *FollowerSession, p *FollowerPart) {
	a := &p.Answer
	caughtUp := a.Code == kafka.ErrNone && a.Available == 0 && a.Diverging.Epoch < 0
	if p.MayStream && a.Streams {
		caughtUp = true // once the session has sent the records
	}
	watch := caughtUp || a.Code == kafka.ErrUnknownLeaderEpoch
	i := slices.IndexFunc(h.followers, func(w followerWatch) bool { return w.session == session })
	switch {
	case i < 0 && !watch:
		return
	case i < 0:
		h.followers = slices.DeleteFunc(h.followers, func(w followerWatch) bool { return w.session.ended.Load() })
		h.followers = append(h.followers, followerWatch{})
		i = len(h.followers) - 1
	}
	seen := h.machine.Marks()
	if caughtUp { // the result may predate the changes that the fetch caused
		seen.HighWatermark, seen.LogStart = a.HighWatermark, a.LogStart
	}
	h.followers[i] = followerWatch{
		session: session, index: p.Index, seen: seen, urgent: watch, progress: caughtUp,
	}
}

// moved notifies the followers of a replica that changed.
func (h *Handle) moved() {
	if len(h.followers) == 0 {
		return
	}
	now := h.machine.Marks()
	kept := h.followers[:0]
	for _, w := range h.followers {
		if w.session.ended.Load() {
			continue
		}
		switch {
		case w.urgent && (now.LEO != w.seen.LEO || now.LeaderEpoch != w.seen.LeaderEpoch || now.Leading != w.seen.Leading || h.closed):
			w.urgent, w.progress = false, false
			w.session.mark(Mark{Index: w.index})
		case w.progress && (now.HighWatermark != w.seen.HighWatermark || now.LogStart != w.seen.LogStart):
			w.progress = false
			w.session.markProgress(Mark{Index: w.index})
		}
		kept = append(kept, w)
	}
	clear(h.followers[len(kept):])
	h.followers = kept
}

// recheckFollowers makes the sessions evaluate the followers' positions again, because a position
// that was ignored may be valid under a new role (rule L4), and only a recent one counts (rule L5). A
// session does so only while its follower is fetching.
func (h *Handle) recheckFollowers() {
	for i := range h.followers {
		if w := &h.followers[i]; w.urgent && !w.session.ended.Load() {
			w.urgent = false // the evaluation renews the watch
			w.session.mark(Mark{Index: w.index})
		}
	}
}

// DurableReports holds the positions that a follower reports between fetches, for one shard.
type DurableReports struct {
	Parts   []ReportPart
	Session *FollowerSession            // the session in which they were reported
	Home    *reuse.Pool[DurableReports] // gets the message back from the shard; may be nil
}

// ReportPart is one partition of DurableReports.
type ReportPart struct {
	Handle   *Handle
	Position replica.Position
}

// Send sends d to its shard. All parts must have handles of that shard.
func (d *DurableReports) Send() { d.Parts[0].Handle.shard.in.Put(d) }

func (d *DurableReports) on(s *Shard) {
	for i := range d.Parts {
		if p := &d.Parts[i]; !p.Handle.closed && !d.Session.ended.Load() {
			p.Handle.machine.DurableReport(s.now, p.Position, &s.ready)
			s.execute(p.Handle)
		}
	}
	d.Parts = reuse.Emptied(d.Parts)
	d.Home.Put(d)
}

// Proposed is an ISR change that a replica proposes to the controller. The recipient must call
// ProposalDone on the handle.
type Proposed struct {
	Handle *Handle
	replica.Proposal
}

// ISRs sends proposals to the controller. Propose is called on a shard goroutine, must not block,
// and takes ownership of list.
type ISRs interface {
	Propose(list []Proposed)
}

// ProposalDone delivers the outcome of a proposal to the replica.
func (h *Handle) ProposalDone(d replica.ProposalResult) {
	h.shard.in.Offer(&proposalDone{h, d})
}

type proposalDone struct {
	h      *Handle
	result replica.ProposalResult
}

func (m *proposalDone) on(s *Shard) {
	if !m.h.closed {
		m.h.machine.ProposalDone(s.now, m.result, &s.ready)
		s.execute(m.h)
	}
}
