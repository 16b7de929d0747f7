package quorum

import (
	"cmp"
	"log/slog"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/moldau/moldau/broker/cluster/patience"
	"github.com/moldau/moldau/broker/cluster/raftmeta"
	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/base/retry"
	"github.com/moldau/moldau/internal/simhook/mark"
)

// The pause between two attempts to step back doubles from stepBackPauseMin to stepBackPauseLimit. A
// successor that cannot win must not keep the cluster without a controller.
const (
	stepBackPauseMin   = 2 * time.Second
	stepBackPauseLimit = time.Minute
)

// The limits of the time for which proposals may wait without any commit, besides the followers' known delay.
const (
	commitTimeoutMin = 1500 * time.Millisecond
	commitTimeoutMax = 24 * time.Second
)

// commitTimeout returns the shortest time for which proposals may wait. It exceeds the configured timeouts, because a
// sync or a pause within them must not cost the leadership.
func (c *Config) commitTimeout() time.Duration {
	tolerated := max(c.StallLimit, c.leaderTimeout())
	return max(commitTimeoutMin, tolerated+tolerated/2)
}

// unfitAbstention is how long a voter abstains from elections after it has given way because of its own fault.
const unfitAbstention = 5 * time.Minute

// stepBack is the state of a voter that has given up its leadership because another hears more brokers.
type stepBack struct {
	// missed lists the brokers that only the successor heard, until this voter hears them again.
	missed []int32
	// term is the term that this voter gives up, or 0 once the transfer has ended.
	term      uint64
	at        clock.Mono
	pause     time.Duration // until the next attempt
	notBefore clock.Mono
	// unfitUntil is the end of the abstention after a fault of this node.
	unfitUntil clock.Mono
	commits    patience.Timeout
	// electedAt is when this voter was first seen to lead without a commit in its term, or 0.
	electedAt clock.Mono
}

// watchCommits gives up the leadership if no proposal commits although the other voters respond and are a majority.
// Small heartbeats can pass where entries do not, as with a wrong MTU.
func (l *loop) watchCommits(now clock.Mono) {
	s := &l.stepBack
	waited, term := l.waitForCommit(now)
	if waited < s.commits.At(now) {
		return
	}
	majority, delay := l.otherResponders()
	if !majority || waited < s.commits.At(now)+delay {
		return
	}
	s.commits.Failed(now)
	s.electedAt = 0
	s.unfitUntil = now.Add(unfitAbstention)
	mark.Hit("quorum.commits-stuck")
	l.cfg.Events.Emit(CommitsStuck{Waited: waited})
	if l.leadership != nil {
		l.resign()
	}
	l.inst.Load().transport.Abdicate(term)
}

// waitForCommit returns how long this voter has waited for a commit as the leader, or 0, and its term. That includes
// the time before its activation, because an entry of an earlier term can be stuck too.
func (l *loop) waitForCommit(now clock.Mono) (waited time.Duration, term uint64) {
	o, s, r := l.leadership, &l.stepBack, l.raft()
	activating := o == nil && l.electing && !l.stalled
	if activating && r.State() == raft.Leader && r.CommitIndex() < r.LastIndex() {
		s.electedAt = cmp.Or(s.electedAt, now)
		return now.Sub(s.electedAt), r.CurrentTerm()
	}
	s.electedAt = 0
	// A proposal may have committed while the loop was busy.
	if o == nil || len(o.proposals) == 0 || l.cfg.Holder.Load().Offset() >= o.proposals[0].base {
		return 0, 0
	}
	return now.Sub(o.progressAt), o.term
}

// noteCommit records that the oldest proposal has committed.
func (l *loop) noteCommit() {
	now := l.cfg.Clock.Mono()
	l.stepBack.commits.Observe(now, now.Sub(l.leadership.progressAt))
	l.leadership.progressAt = now
}

// otherResponders reports whether the other voters that respond are a majority by themselves, and how much longer
// than usual the slowest may take.
func (l *loop) otherResponders() (majority bool, delay time.Duration) {
	others := l.otherVoters()
	responding := 0
	for _, voter := range others {
		responds, takes := l.inst.Load().transport.Responds(raftmeta.ServerID(voter.Node, voter.Directory))
		if responds {
			responding++
			delay = max(delay, takes)
		}
	}
	return 2*responding > len(others)+1, delay
}

// stepBackFor resigns, and transfers Raft's leadership. It resigns first, because Raft drops proposals
// during a transfer.
func (l *loop) stepBackFor(now clock.Mono, successor raftmeta.Peer, missed []int32) {
	s := &l.stepBack
	if now < s.notBefore {
		return
	}
	if now.Sub(s.notBefore) > stepBackPauseLimit {
		s.pause = 0
	}
	s.pause = retry.Between(stepBackPauseMin, stepBackPauseLimit).Next(s.pause)
	s.notBefore = now.Add(s.pause)
	s.missed = missed
	if l.contacts.Lossy(now, l.cfg.Machine.NodeID) {
		s.unfitUntil = now.Add(unfitAbstention)
	}
	s.term = l.leadership.term
	s.at = now
	mark.Hit("quorum.stepped-back")
	l.cfg.Events.Emit(SteppedBack{Successor: successor.Node, Brokers: missed})
	l.resign()
	id := raftmeta.ServerID(successor.Node, successor.Directory)
	_ = l.raft().LeadershipTransferToServer(id, raft.ServerAddress(id)) // watchStepBack checks the outcome
}

// watchStepBack runs on a standby. It ends a transfer that has failed, and abstains from elections while
// this voter would be a worse controller than the active one.
func (l *loop) watchStepBack(now clock.Mono) {
	s := &l.stepBack
	if s.term != 0 && now.Sub(s.at) > l.cfg.electionTimeout() {
		if l.raft().State() == raft.Leader && l.raft().CurrentTerm() == s.term {
			mark.Hit("quorum.step-back-failed")
			s.missed = nil
			l.raftStale = true // the controller is activated only once per term
		}
		s.term = 0
	}
	if len(s.missed) > 0 {
		hearing := l.testimony(now).Heard
		s.missed = slices.DeleteFunc(slices.Clone(s.missed), func(id int32) bool { return hearing.Age(id) < l.cfg.Machine.SessionTimeout })
	}
	img := l.cfg.Holder.Load()
	deaf := slices.ContainsFunc(s.missed, func(id int32) bool { return img.Broker(id).Available() })
	l.inst.Load().transport.Abstain(deaf || now < s.unfitUntil || l.demoted(l.cfg.Machine.NodeID))
}

// SteppedBack reports that the active controller transfers its leadership, because another voter hears
// brokers that it does not. Without such brokers, its node is demoted, loses packets or accepts no new connections.
type SteppedBack struct {
	Successor int32
	Brokers   []int32
}

// Kind implements event.Event.
func (SteppedBack) Kind() string { return "controller-stepped-back" }

// Level implements event.Event.
func (SteppedBack) Level() slog.Level { return slog.LevelWarn }

// Attrs implements event.Event.
func (e SteppedBack) Attrs() []slog.Attr {
	return []slog.Attr{slog.Int("successor", int(e.Successor)), slog.Any("brokers", e.Brokers)}
}

// CommitsStuck reports that the active controller gives up its role, because its records do not commit although the
// other voters respond.
type CommitsStuck struct {
	Waited time.Duration
}

// Kind implements event.Event.
func (CommitsStuck) Kind() string { return "controller-commits-stuck" }

// Level implements event.Event.
func (CommitsStuck) Level() slog.Level { return slog.LevelWarn }

// Attrs implements event.Event.
func (e CommitsStuck) Attrs() []slog.Attr {
	return []slog.Attr{slog.Int64("waited-ms", e.Waited.Milliseconds())}
}
