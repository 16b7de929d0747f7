package replica

import "github.com/moldau/moldau/internal/simhook/guard"

// roleState says what the replica does for its partition. DESIGN.md has the diagram.
//
// Only three functions change it: lead, stopLeading and stop.
type roleState uint8

const (
	// roleLeaderless: the replica has no role yet, or the partition has no leader. It serves and
	// fetches nothing.
	roleLeaderless roleState = iota
	// roleFollower: another broker leads. The replica fetches from it, and serves the consumers
	// that may read from a follower.
	roleFollower
	// roleElected: the metadata names this broker as the leader, but its log must change first; see
	// mayLead. Clients get NOT_LEADER_OR_FOLLOWER.
	roleElected
	// roleLeader: the replica accepts appends and serves its followers.
	roleLeader
	// roleOffline: the disk has failed, or the log contradicts the metadata or the leader. Requests
	// get KAFKA_STORAGE_ERROR. This state is final.
	roleOffline
)

// logState says whether the log can be changed. It is independent of the role, except that a
// leader's log is never in logTruncating.
type logState uint8

const (
	// logReady: the log accepts appends. A truncation can start if no append is outstanding.
	logReady logState = iota
	// logTruncating: the disk worker is truncating or restarting the log. LEO is already the new
	// end. setTruncating enters this state, and truncated leaves it.
	logTruncating
	// logFull: a write has failed for lack of space, and its offsets are rolled back. The disk
	// worker drops all operations. rollBack enters this state, and resume leaves it.
	logFull
)

// startState says whether the log is known to begin early enough.
type startState uint8

const (
	// startVerified: the log has every record that the leader has below this log's end.
	startVerified startState = iota
	// startUnverified: the leader may have records below this log's start. Either recovery found
	// corruption, or the log is empty, begins where an earlier leader's log did, and has no epoch
	// that would reveal a divergence. The replica reports no durable end until the leader has
	// returned its log start offset, or the metadata shows the replica in the ISR without a doubt mark.
	startUnverified
)

func (r *Replica) leading() bool { return r.state == roleLeader }

func (r *Replica) offline() bool { return r.state == roleOffline }

// following reports whether the replica copies a leader's log. The log of a mirror may have to
// rewind first.
func (r *Replica) following() bool { return r.state == roleFollower && !r.rewindDue() }

func (r *Replica) truncating() bool { return r.logState == logTruncating }

// writable reports whether the disk worker executes new operations on the log.
func (r *Replica) writable() bool { return r.logState == logReady && !r.offline() }

// settled reports whether the log is writable and has no outstanding append, so that its written end
// is also its assigned end. Only such a log may be truncated.
func (r *Replica) settled() bool { return r.writable() && r.log.Outstanding() == 0 }

// enforces reports whether a rule of the contract applies. In production it is the constant true.
// The model checker disables one rule at a time to show the violation that the rule prevents.
func (r *Replica) enforces(rule guard.Rule) bool { return !r.cfg.Out.Out(rule) }
