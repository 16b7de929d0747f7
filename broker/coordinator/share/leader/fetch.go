package leader

import (
	"slices"
	"time"

	"github.com/moldau/moldau/broker/coordinator/share/window"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/partition/replica"
	"github.com/moldau/moldau/broker/partition/shard"
	"github.com/moldau/moldau/broker/remote/tier/remote"
	"github.com/moldau/moldau/broker/storage/seglog/logdir"
	"github.com/moldau/moldau/internal/base/invariant"
	"github.com/moldau/moldau/internal/base/life"
)

// stalledPause is the pause after a round in which the log had data but nothing changed.
const stalledPause = 50 * time.Millisecond

// Fetch is a ShareFetch request within a session.
type Fetch struct {
	Acks               []Acks
	MaxWait            time.Duration
	MinBytes, MaxBytes int
	MaxRecords         int64
	BatchSize          int64
	// Exact selects the acquire mode record_limit.
	Exact bool
	// Allowed reports whether the client may read a topic.
	Allowed func(topic string) bool
	// Renew makes Allowed use the newest ACLs, and reports whether they have changed. It may be nil.
	Renew func() bool
	// Gone is closed when the connection closes.
	Gone <-chan struct{}
	// Memory is charged for the records of the results.
	Memory Memory
}

// Memory is the memory for the records of one response. server.Claim implements and documents it.
type Memory interface {
	Allowance() int
	Hold(bytes int) bool
	Await(bytes int) bool
}

// Fetched is the result of a Fetch for one partition.
type Fetched struct {
	ID      kafka.TopicPartition
	Code    kafka.ErrorCode
	Message string
	// Extent holds the batches that contain the acquired records. The caller must release it.
	Extent   *logdir.Extent
	Acquired []window.Acquired
}

// part is the state of one partition during a Fetch.
type part struct {
	Fetched
	entry  *entry
	p      *partition
	loaded bool
	wanted []window.Range
	answer replica.FetchAnswer
}

// fetch is one call of Service.Fetch.
type fetch struct {
	*Fetch
	s         *Service
	ss        *Session
	set       *settings
	parts     []part
	limit     int64 // of the member, in records
	doublings int   // of the member's lock duration
	// watches holds the messages to the shards in the current round.
	watches []*shard.Fetch
	wait    *shard.FetchWait
	held    int  // the memory of the acquired records
	needed  int  // the memory that was not available in the current round, or 0
	granted int  // the memory for which the previous round has waited, or 0
	got     bool // records were acquired
	remote  bool // a partition is waiting for the object store
}

// Fetch applies acknowledgements and acquires records, for which it may wait. It returns the
// partitions that have records or an error, or that the client has no result for yet.
func (s *Service) Fetch(ss *Session, r *Fetch) (results []Fetched) {
	f := &fetch{Fetch: r, s: s, ss: ss, set: s.settingsOf(ss.member.group)}
	s.apply(ss, f.set, r.Acks)
	if r.MaxRecords > 0 && r.MaxBytes > 0 {
		f.limitRecords()
		f.begin()
		f.gather()
	}
	f.confirm()
	f.reportDelivery()
	for i := range f.parts {
		pt := &f.parts[i]
		if pt.Code == kafka.ErrNone && !pt.loaded {
			continue
		}
		if known := pt.entry.known.Swap(pt.Code == kafka.ErrNone); !known || pt.Code != kafka.ErrNone || pt.Extent != nil {
			results = append(results, pt.Fetched)
		}
	}
	if invariant.Enabled {
		f.auditResults(results)
	}
	return results
}

func (f *fetch) begin() {
	img := f.s.cfg.Manager.Image()
	entries := f.s.rotated(f.ss)
	f.parts = make([]part, len(entries))
	for i, e := range entries {
		pt := &f.parts[i]
		pt.ID, pt.entry = e.id, e
		if t := img.Topic(e.id.Topic); t != nil && !f.Allowed(t.Name) {
			pt.Code = kafka.ErrTopicAuthorizationFailed
			continue
		}
		pt.p, pt.Code = f.s.use(f.ss, img, e.id)
	}
}

// reauthorize applies the ACLs that have changed during the wait.
func (f *fetch) reauthorize() {
	if f.Renew == nil || !f.Renew() {
		return
	}
	for i := range f.parts {
		if pt := &f.parts[i]; pt.Code == kafka.ErrNone && !f.Allowed(pt.p.topic) {
			pt.Code = kafka.ErrTopicAuthorizationFailed
		}
	}
}

// gather runs rounds until records are acquired, a partition fails or the time is over.
func (f *fetch) gather() {
	clk := f.s.cfg.Clock
	start := clk.Mono()
	deadline := start.Add(f.MaxWait)
	f.s.unsent.Trim(start)
	f.s.decoded.trim(start)
	for {
		left := deadline.Sub(clk.Mono())
		f.needed = 0
		loading := f.plan()
		available, again := f.query(), false
		enough := available > 0 && (available >= int64(f.MinBytes) || left <= 0)
		if enough {
			f.reauthorize()
			again = f.acquire()
			left = min(left, stalledPause)
		}
		again = f.checkRange() || again
		if !f.got {
			flush(f.Acks)
		}
		if !f.got && f.needed > 0 {
			f.unwatch()
			if !f.Memory.Await(f.needed) {
				return
			}
			f.granted = f.needed
			continue
		}
		f.granted = 0
		f.Memory.Hold(f.held) // a sleeping fetch holds no memory
		if f.remote {
			left = min(left, remote.PollInterval)
		}
		done := f.got || f.failed() || f.ss.closed.Load() || left <= 0 || f.MinBytes <= 0 && !loading && !again
		if !done && !again {
			done = !f.sleep(left)
			f.set = f.s.settingsOf(f.ss.member.group) // the order may have been enabled since
		}
		f.unwatch()
		if done {
			return
		}
	}
}

// plan determines the offsets that each partition can deliver, and reports whether a partition is
// still loading.
func (f *fetch) plan() (loading bool) {
	for i := range f.parts {
		pt := &f.parts[i]
		pt.wanted, pt.answer = pt.wanted[:0], replica.FetchAnswer{}
		if pt.Code != kafka.ErrNone {
			continue
		}
		pt.loaded = pt.p.change(f.set, func(w *window.Window, _ window.Now) { pt.wanted = w.Wanted(pt.wanted, f.MaxRecords, &f.set.rules) })
		if pt.loaded {
			continue
		}
		pt.p.mu.Lock()
		dropped := pt.p.dropped
		pt.Code, pt.Message = pt.p.code, pt.p.message
		pt.p.mu.Unlock()
		if dropped && pt.Code == kafka.ErrNone {
			pt.p, pt.Code = f.s.use(f.ss, f.s.cfg.Manager.Image(), pt.ID)
			signal(f.ss.wake) // another session may have loaded the partition already
		}
		loading = loading || pt.Code == kafka.ErrNone
	}
	return loading
}

// query asks the shards what can be read, and returns the total in bytes.
func (f *fetch) query() (available int64) {
	f.wait, f.watches = shard.NewFetchWait(), f.watches[:0]
	for i := range f.parts {
		pt := &f.parts[i]
		if len(pt.wanted) == 0 {
			continue
		}
		at := slices.IndexFunc(f.watches, func(m *shard.Fetch) bool { return shard.SameShard(m.Parts[0].Handle, pt.p.replica) })
		if at < 0 {
			at, f.watches = len(f.watches), append(f.watches, &shard.Fetch{Wait: f.wait, Watch: f.MaxWait > 0})
		}
		f.watches[at].Parts = append(f.watches[at].Parts, shard.FetchPart{Handle: pt.p.replica, Index: i, Ask: pt.p.ask(pt.wanted[0].First, f.MaxBytes, f.set.ReadCommitted)})
	}
	f.wait.Arm(len(f.watches), int64(max(f.MinBytes, 1)))
	for _, m := range f.watches {
		m.Send()
	}
	for !f.wait.Answered() {
		life.Receive(f.s.cfg.Life, f.wait.Wake())
	}
	for _, m := range f.watches {
		for j := range m.Parts {
			pt := &f.parts[m.Parts[j].Index]
			switch pt.answer = m.Parts[j].Answer; pt.answer.Code {
			case kafka.ErrNone:
				available += f.available(pt)
			case kafka.ErrOffsetOutOfRange: // see checkRange
			case kafka.ErrUnknownLeaderEpoch: // the replica is about to reach the epoch
				pt.Code = kafka.ErrNotLeaderOrFollower
			default:
				pt.Code = pt.answer.Code
				pt.p.drop(pt.Code, "")
			}
		}
	}
	return available
}

// available returns the bytes that a partition can deliver now. For an offset in the object store,
// it starts the load. Once that is complete, the records count as enough for any fetch, as those
// of a closed segment do.
func (f *fetch) available(pt *part) int64 {
	a := &pt.answer
	if a.Remote != nil && f.set.Ordered && f.s.decoded.get(pt.p, f.set.view(), a.Plan.From) != nil {
		a.Available = int64(max(f.MinBytes, 1)) // nobody would read a loaded block, so it would hold the tier's cache
	} else if a.Remote != nil {
		switch cached, err := f.s.cfg.Tier.Reader().Prepare(a.Remote, a.Plan.From, f.ss.wake); {
		case err != nil:
			pt.Code = kafka.ErrKafkaStorageError
		case cached:
			a.Available = int64(max(f.MinBytes, 1))
		default:
			f.remote = true
		}
	}
	if pt.answer.Backlog {
		return max(pt.answer.Available, int64(f.MinBytes))
	}
	return pt.answer.Available
}

func (p *partition) ask(offset int64, maxBytes int, readCommitted bool) replica.Fetch {
	return replica.Fetch{
		Offset: offset, CurrentLeaderEpoch: p.leaderEpoch, LastFetchedEpoch: replica.NoEpoch,
		MaxBytes: maxBytes, AtLeastOne: true, ReadCommitted: readCommitted, LeaderOnly: true,
	}
}

// checkRange handles partitions whose next offset is not in the log. It reports whether a start
// offset has moved.
func (f *fetch) checkRange() (moved bool) {
	for i := range f.parts {
		if pt := &f.parts[i]; pt.answer.Code == kafka.ErrOffsetOutOfRange {
			moved = pt.p.outOfRange(f.set, pt.wanted[0].First) || moved
		}
	}
	return moved
}

// outOfRange skips the records that were deleted from the log, and reports whether there were any.
// As in Kafka, a start offset beyond the end of the log waits until the log reaches it.
func (p *partition) outOfRange(set *settings, offset int64) bool {
	st, ok := p.replica.Status()
	if !ok || !st.Leader {
		return false
	}
	var skipped int64
	var beyond bool
	p.change(set, func(w *window.Window, _ window.Now) {
		skipped = w.Skip(st.LogStart)
		if offset > st.LEO {
			beyond, p.beyondEnd = !p.beyondEnd, true
		}
	})
	if skipped > 0 {
		signal(p.kick)
		p.s.cfg.Events.Emit(RecordsSkipped{p.place(), st.LogStart - skipped, st.LogStart, "the records were deleted before their delivery was complete"})
	}
	if beyond {
		p.s.cfg.Events.Emit(RecordsSkipped{p.place(), st.LEO, offset, "the group's start offset is beyond the end of the log"})
	}
	return offset < st.LogStart
}

// failed reports whether an error ends the wait. Errors that persist do not end it, because the
// client would repeat the request in a tight loop.
func (f *fetch) failed() bool {
	for i := range f.parts {
		switch f.parts[i].Code {
		case kafka.ErrNone, kafka.ErrUnknownTopicID, kafka.ErrUnknownTopicOrPartition, kafka.ErrUnknownServerError:
		default:
			return true
		}
	}
	return false
}

// sleep waits until something may have changed. It returns false if the request must end.
func (f *fetch) sleep(atMost time.Duration) bool {
	timer := f.s.cfg.Clock.NewTimer(atMost)
	defer timer.Stop()
	select {
	case <-f.wait.Wake():
	case <-f.ss.wake:
	case <-timer.C():
	case <-f.Gone:
		return false
	case <-f.s.cfg.Stop:
		return false
	case <-f.s.cfg.Life.Over():
		return false
	}
	return true
}

func (f *fetch) unwatch() {
	for _, m := range f.watches {
		if m.Watching {
			u := &shard.Unwatch{Wait: f.wait, Handles: make([]*shard.Handle, len(m.Parts))}
			for i := range m.Parts {
				u.Handles[i] = m.Parts[i].Handle
			}
			u.Send()
		}
	}
}

// confirm waits for the writes that cover the acknowledgements and the acquisitions. It reverts an
// acquisition whose write does not succeed.
func (f *fetch) confirm() {
	writes := make([]*write, len(f.parts))
	for i := range f.parts {
		pt := &f.parts[i]
		if pt.Extent == nil {
			continue
		}
		writes[i] = pt.p.flush()
		if at := slices.IndexFunc(f.Acks, func(a Acks) bool { return a.p == pt.p && a.write == nil }); at >= 0 {
			f.Acks[at].write = writes[i]
		}
	}
	flush(f.Acks)
	w := waiter{s: f.s, gone: f.Gone}
	defer w.close()
	w.confirm(f.Acks)
	for i, of := range writes {
		if pt := &f.parts[i]; of != nil && w.wait(of) != kafka.ErrNone {
			pt.p.change(f.set, func(w *window.Window, _ window.Now) { w.Undo(f.ss.member.id, pt.Acquired) })
			pt.Extent.Release()
			pt.Extent, pt.Acquired = nil, nil
		}
	}
}
