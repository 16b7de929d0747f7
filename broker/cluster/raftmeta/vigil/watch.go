package vigil

import (
	"slices"
	"time"

	"github.com/moldau/moldau/broker/cluster/patience"
	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/base/retry"
)

// steps is the number of intervals in a leader timeout. The watch is polled at each interval of the
// second half, so that it detects any pause in them.
const steps = 10

// gapsWithin is the longest time between two gaps that show a slow link, where they recur with each round trip. Gaps
// that are further apart are separate outages, and must not delay the next failover.
const gapsWithin = 3 * time.Second

// probationFactor is the number of election times in which the gaps between a new leader's messages become known.
const probationFactor = 3

// Config configures a Watch.
type Config struct {
	// Self is this voter's name. The voter with the smallest name starts an election first.
	Self string
	// Silence is the leader timeout: the time without a message after which the leader is lost.
	Silence time.Duration
	// SilenceMax is the limit up to which Silence adapts. Turn and Yield grow in proportion to the time of elections.
	SilenceMax time.Duration
	// Ended is the timeout for a leader whose process is known to have exited.
	Ended time.Duration
	// Turn is the delay between the elections of successive voters.
	Turn time.Duration
	// Yield is how long a voter waits after granting a pre-vote.
	Yield time.Duration
}

// Watch is one voter's failure detector for the leader. Create it with New.
type Watch struct {
	cfg    Config
	leader string // the last leader seen, or ""
	term   uint64 // that leader's term
	ended  bool   // its process has exited, or there has been no leader
	// since is when the silence started, moved forward by the length of any pauses.
	since clock.Mono
	due   clock.Mono // when the next call of Look is due

	// gaps covers the intervals between a leader's messages, and election covers the calls of an election.
	gaps, election patience.Timeout
	// timeout is the leader timeout. It changes only with a message, so a leader that is lost stays lost.
	timeout time.Duration
	// probation is the time until which a new leader gets as long as its election has needed.
	probation clock.Mono
	contested uint64 // the term of the last election that has no known winner, or 0

	others     int           // voters other than this one and the leader
	need       int           // grants needed for a majority with this voter
	retryAt    clock.Mono    // earliest time of the next pre-vote round
	backoff    time.Duration // backoff between pre-vote rounds
	asking     clock.Mono    // until then, voters with later turns are rejected
	rejections int           // rejections in the current round
	agreed     []agreement
	yields     clock.Mono // this voter starts no election before then
	yielded    clock.Mono // the value of yields before the last grant
	passed     []string   // the voters that abstain or cannot win
	contenders int        // the other voters, except those and the leader
}

// agreement is a granted pre-vote. It is valid while the granting voter yields to this one.
type agreement struct {
	voter string
	until clock.Mono
}

// New returns a Watch. Until it sees a leader, it behaves as if the leader had exited.
func New(cfg Config, now clock.Mono) *Watch {
	limits := patience.Timeout{Min: cfg.Silence, Max: cfg.SilenceMax}
	w := &Watch{cfg: cfg, since: now, due: now, ended: true, gaps: limits, election: limits, timeout: cfg.Silence}
	w.gaps.PairWithin = gapsWithin
	return w
}

// Heard records a message from the leader of a term, and reports whether the term is new. Messages
// from older terms are ignored.
func (w *Watch) Heard(now clock.Mono, leader string, term uint64) (newTerm bool) {
	if term < w.term {
		return false
	}
	newTerm = term > w.term
	w.adapt(now, newTerm, leader)
	if term >= w.contested {
		w.contested = 0
	}
	w.leader, w.term, w.ended, w.since = leader, term, false, now
	w.retryAt, w.backoff, w.asking, w.agreed = now, 0, now, nil
	w.passed = nil
	return newTerm
}

// adapt sets the leader timeout at a message from the leader.
func (w *Watch) adapt(now clock.Mono, newTerm bool, leader string) {
	if newTerm {
		w.probation = now.Add(probationFactor * w.election.At(now))
	} else if leader != w.cfg.Self {
		w.gaps.Observe(now, w.Silence(now))
	}
	w.timeout = w.gaps.At(now)
	if now < w.probation {
		w.timeout = max(w.timeout, w.election.At(now))
	}
}

// Election records that this voter or another is a candidate in a term. If the previous election has had no winner,
// the following ones get more time.
func (w *Watch) Election(now clock.Mono, term uint64) {
	if term <= max(w.contested, w.term) {
		return
	}
	if w.contested > 0 {
		w.election.Failed(now)
	}
	w.contested = term
}

// Canvassed records how long a voter took to grant a pre-vote or a vote. A response that comes after
// the election is ignored, because the election did not need it.
func (w *Watch) Canvassed(now clock.Mono, took time.Duration) {
	if now.Sub(w.since) >= took {
		w.election.Needed(now, took)
	}
}

// LeaderTimeout returns the time without a message after which a running leader is lost.
func (w *Watch) LeaderTimeout() time.Duration { return w.timeout }

// ElectionTime returns the time that an election may take.
func (w *Watch) ElectionTime(now clock.Mono) time.Duration { return w.election.At(now) }

// scaled returns a duration of the Config in proportion to the time of elections.
func (w *Watch) scaled(now clock.Mono, d time.Duration) time.Duration {
	return time.Duration(float64(d) * (float64(w.election.At(now)) / float64(w.cfg.Silence)))
}

// Ended records that a leader's process has exited.
func (w *Watch) Ended(leader string) {
	if leader == w.leader {
		w.ended = true
	}
}

// Leader returns the last leader seen, or "".
func (w *Watch) Leader() string { return w.leader }

// Silence returns the time since the leader's last message, excluding pauses of this process.
func (w *Watch) Silence(now clock.Mono) time.Duration {
	return max(now.Sub(w.since)-max(now.Sub(w.due), 0), 0)
}

// limit returns the timeout that applies to the current leader.
func (w *Watch) limit() time.Duration {
	if w.ended {
		return w.cfg.Ended
	}
	return w.timeout
}

// Do is the action that Look returns.
type Do int

// The actions.
const (
	Wait  Do = iota
	Ask      // request pre-votes; pass the responses to Agreed and Refused
	Stand    // start an election
)

// Look returns the next action and the delay until the next call. Call it when that delay has
// passed, or earlier after any update. voters lists all voters.
func (w *Watch) Look(now clock.Mono, voters []string) (do Do, next time.Duration) {
	w.since = now.Add(-w.Silence(now))
	limit := w.limit()
	w.due = now.Add(limit)
	if !slices.Contains(voters, w.cfg.Self) {
		next = w.cfg.Silence / 4 // still needed to detect pauses
		w.due = now.Add(next)
		return Wait, next
	}
	before := 0
	w.need, w.others, w.contenders = len(voters)/2, 0, 0
	for _, v := range voters {
		if v == w.leader || v == w.cfg.Self {
			continue
		}
		w.others++
		if slices.Contains(w.passed, v) {
			continue
		}
		w.contenders++
		if v < w.cfg.Self {
			before++
		}
	}
	at := max(w.since.Add(limit+time.Duration(before)*w.scaled(now, w.cfg.Turn)), w.yields)
	if now >= at {
		do, at = w.act(now)
	}
	next = limit / steps
	if half := w.since.Add(limit / 2); now < half {
		next = half.Sub(now)
	}
	next = min(next, at.Sub(now), w.cfg.Silence/2) // the caller detects pauses with the configured timeout
	w.due = now.Add(next)
	return do, next
}

// act returns the action and the time of the next poll when the leader is lost and it is this
// voter's turn.
func (w *Watch) act(now clock.Mono) (do Do, at clock.Mono) {
	w.agreed = slices.DeleteFunc(w.agreed, func(a agreement) bool { return a.until <= now })
	if len(w.agreed) >= w.need {
		w.agreed, w.backoff = nil, 0
		w.yields = now.Add(w.scaled(now, w.cfg.Yield)) // give Raft time for the election
		return Stand, w.yields
	}
	if now < w.retryAt {
		return Wait, w.retryAt
	}
	w.backoff = retry.Between(w.cfg.Turn/4, w.cfg.Silence).Next(w.backoff)
	w.retryAt, w.asking, w.rejections = now.Add(w.backoff), now.Add(w.scaled(now, w.cfg.Yield)), 0
	return Ask, w.retryAt
}

// Agreed records that a voter granted the pre-vote. Call Look next.
func (w *Watch) Agreed(now clock.Mono, voter string) {
	w.agreed = slices.DeleteFunc(w.agreed, func(a agreement) bool { return a.voter == voter })
	w.agreed = append(w.agreed, agreement{voter, now.Add(w.scaled(now, w.cfg.Yield) / 2)})
}

// Refused records that a voter rejected the pre-vote, because it has a leader or would not vote for
// this voter.
func (w *Watch) Refused(now clock.Mono) {
	responsive := w.others
	if w.leader == "" { // one of the others is probably the lost leader, which never responds
		responsive--
	}
	w.rejections++
	if w.rejections > responsive-w.need {
		w.asking = now // a majority is impossible, so let the others try
	}
}

// Asked reports whether this voter agrees with another voter that the leader is lost. If so, it
// yields to that voter.
func (w *Watch) Asked(now clock.Mono, by string) bool {
	if w.Silence(now) < w.limit() || now < w.asking && by > w.cfg.Self {
		return false
	}
	w.yielded = w.yields
	w.Yield(now)
	return true
}

// Withdrawn revokes the last grant. The requester cannot win, because its log is too short.
func (w *Watch) Withdrawn() { w.yields = w.yielded }

// Passed records that a voter abstains or cannot win, so that this one does not wait for its turn. Call Look next.
func (w *Watch) Passed(voter string) {
	if !slices.Contains(w.passed, voter) && len(w.passed) <= w.others {
		w.passed = append(w.passed, voter)
	}
}

// Pass records that this voter leaves the current round to the others.
func (w *Watch) Pass(now clock.Mono) { w.asking = now }

// Needed reports whether only this voter can win: all others have passed, and they are no majority without it.
func (w *Watch) Needed() bool { return w.contenders == 0 && w.others <= w.need }

// Yield records that another voter is a candidate.
func (w *Watch) Yield(now clock.Mono) {
	w.yields = now.Add(w.scaled(now, w.cfg.Yield))
	w.agreed = nil
}
