// Package guard names the safety rules of the replication contract, so that the model checker can
// disable one and show the violation that it prevents.
//
// A state machine receives the Set of disabled rules in its Config, and calls Out where it applies
// a rule. Without the build tag "explore", Out is the constant false, so no rule can be disabled in
// a production broker.
//
// This package is not for configuration or for planted bugs, which are in sim/plant.
package guard

import (
	"fmt"
	"strings"
)

// Rule is one rule of the contract in docs/replication.md. Its name starts with the rule's section.
type Rule uint8

// The rules of the replication contract.
const (
	// L1Broker: a broker incarnation takes no role from metadata that is older than its own
	// registration.
	L1Broker Rule = iota
	// L1Controller: a new registration removes the broker's leaderships.
	L1Controller
	// L2Diverging: a leader returns the divergence point to a follower whose log has diverged.
	L2Diverging
	// L2Written: a leader sends only the batches that it has written.
	L2Written
	// L3Own: the leader's own durable end offset limits the high watermark.
	L3Own
	// L3MinISR: the high watermark does not advance while the ISR is below min.insync.replicas.
	L3MinISR
	// L3Pending: a replica whose addition to the ISR is pending limits the high watermark.
	L3Pending
	// L3Removal: a replica whose removal from the ISR is pending limits the high watermark.
	L3Removal
	// L3Marks: an ISR member with a doubt mark limits the high watermark.
	L3Marks
	// L3Image: the ISR and min.insync.replicas come from one metadata image. The AlterPartition
	// response only identifies the image to wait for.
	L3Image
	// L4LeaderEpoch: the leader ignores a follower position from another leader epoch.
	L4LeaderEpoch
	// L4BrokerEpoch: the leader ignores a position from another broker incarnation than the image
	// shows.
	L4BrokerEpoch
	// L4Position: the leader ignores a fetch whose position is not on the leader's log.
	L4Position
	// L4Report: the leader ignores a reported durable end offset that is not on its log.
	L4Report
	// L4Forget: the leader forgets a follower's durable end offset when the follower's broker epoch
	// changes.
	L4Forget
	// L4NewEpoch: the leader forgets all followers' durable end offsets in a new leader epoch.
	L4NewEpoch
	// L4Durable: the leader uses the follower's durable end offset, not its log end offset.
	L4Durable
	// L4Sent: what a leader has sent in a stream is not a follower's position.
	L4Sent
	// L5HighWatermark: a replica joins the ISR only if its log is durable up to the high watermark.
	L5HighWatermark
	// L5EpochStart: a replica joins the ISR only if its log is durable up to the start of the
	// leader's epoch.
	L5EpochStart
	// L5Unanswered: a rejection ends a pending addition only if every earlier attempt got a
	// response.
	L5Unanswered
	// L5LogStart: a replica joins the ISR only if it has durably stored the leader's log start
	// offset.
	L5LogStart
	// L5Recent: a replica joins the ISR only if it keeps up and has fetched recently.
	L5Recent
	// L6Latest: a leader does not return the latest offset until its high watermark reaches the
	// start of its epoch.
	L6Latest
	// L7Whole: DeleteRecords is acknowledged when the log start offset is durable on the whole
	// maximal ISR.
	L7Whole
	// L7MinISR: DeleteRecords is acknowledged only while the ISR has at least min.insync.replicas
	// members.
	L7MinISR
	// P5Disk: a replica's log is durable only up to its last sync. An append with acks=1 is
	// acknowledged when it is durable on the leader.
	P5Disk

	// F1Diverge: a follower truncates to the point where its log diverges from the leader's, not to
	// its high watermark.
	F1Diverge
	// F1Committed: a follower truncates below its high watermark only while the leader is
	// recovering.
	F1Committed
	// F2Incarnation: a follower drops a fetch response for an earlier incarnation of the replica.
	F2Incarnation
	// F2LeaderEpoch: a follower drops the response to a fetch from another leader epoch.
	F2LeaderEpoch
	// F2Position: a follower drops the response to a fetch from another log end offset.
	F2Position
	// F2Stream: a follower ends a stream whose response does not continue its assigned end.
	F2Stream
	// F2Epochs: a follower drops batches whose epochs decrease or exceed the epoch of the fetch.
	F2Epochs
	// F3Durable: a truncation is durable before any offset that it freed is reused.
	F3Durable
	// F3Mark: a truncation lowers the synced-through mark first.
	F3Mark
	// F3Sync: a sync that started before a truncation proves nothing above the truncation point.
	F3Sync
	// F5Diverging: a follower whose log has diverged ignores the high watermark in the response.
	F5Diverging

	// S5Doubtful: a broker reports each replica that recovery truncated or that a corrupt journal
	// commit affected.
	S5Doubtful
	// S5Damaged: a damaged replica leaves the ISR and the ELR.
	S5Damaged
	// S5Unclean: with durability os, an unclean shutdown makes a replica damaged.
	S5Unclean
	// S5Recorded: a replica's doubtful or damaged state survives a second recovery.
	S5Recorded
	// S5Marked: a marked member is elected only if all other members are marked and none has a
	// longer log.
	S5Marked
	// S5Whole: a doubt mark is removed only when the leader reports that the member has caught up.
	S5Whole
	// S5Ends: a doubt mark is always removed when the leader reports that.
	S5Ends

	// C1ELR: an eligible leader replica outside the ISR may be elected.
	C1ELR
	// C1Clean: no other replica is elected unless the operator allows it.
	C1Clean
	// C1LastKnown: with durability os, the last known leader is elected if all members of the ISR
	// and the ELR are damaged.
	C1LastKnown
	// C2LeaderEpoch: AlterPartition must name the current leader epoch.
	C2LeaderEpoch
	// C2PartitionEpoch: AlterPartition must name the current partition epoch.
	C2PartitionEpoch
	// C2BrokerEpoch: AlterPartition must name each member's current broker epoch, which identifies
	// the incarnation whose position was verified (rule L5).
	C2BrokerEpoch
	// C2Fenced: AlterPartition must not name a member that is fenced or shutting down.
	C2Fenced
	// C2Bump: every election starts a new leader epoch.
	C2Bump
	// C2Writes: an accepted AlterPartition starts a new partition epoch, even if the ISR is
	// unchanged.
	C2Writes
	// C3Enter: a member that leaves an ISR that falls below min.insync.replicas enters the ELR.
	C3Enter
	// C3Empty: the ELR is emptied when the ISR reaches min.insync.replicas.
	C3Empty
	// C3Lower: the ELR is emptied when min.insync.replicas is lowered.
	C3Lower
	// C3Short: lowering min.insync.replicas is rejected while an ISR is below the new value.
	C3Short
	// C3Reassign: a reassignment removes replicas only when all new replicas are in the ISR.
	C3Reassign
	// C4Complete: the successor of an unreachable leader is in the ISR or the ELR.
	C4Complete
	// C5Spare: a demoted replica leaves only an ISR that keeps two members and min.insync.replicas.
	C5Spare

	// Rules is the number of rules.
	Rules
)

// names holds the rules' names for tables and command lines.
var names = [Rules]string{
	"L1-broker", "L1-controller", "L2-diverging", "L2-written", "L3-own", "L3-min-isr", "L3-pending", "L3-removal", "L3-marks", "L3-image",
	"L4-leader-epoch", "L4-broker-epoch", "L4-position", "L4-report", "L4-forget", "L4-new-epoch", "L4-durable", "L4-sent",
	"L5-high-watermark", "L5-epoch-start", "L5-unanswered", "L5-log-start", "L5-recent", "L6-latest", "L7-whole", "L7-min-isr", "P5-disk",
	"F1-diverge", "F1-committed", "F2-incarnation", "F2-leader-epoch", "F2-position", "F2-stream", "F2-epochs", "F3-durable", "F3-mark", "F3-sync", "F5-diverging",
	"S5-doubtful", "S5-damaged", "S5-unclean", "S5-recorded", "S5-marked", "S5-whole", "S5-ends",
	"C1-elr", "C1-clean", "C1-last-known", "C2-leader-epoch", "C2-partition-epoch", "C2-broker-epoch", "C2-fenced", "C2-bump", "C2-writes",
	"C3-enter", "C3-empty", "C3-lower", "C3-short", "C3-reassign", "C4-complete", "C5-spare",
}

func (r Rule) String() string { return names[r] }

// Set is a bit set of disabled rules. The zero Set disables none.
type Set uint64

// Of returns the set of the given rules.
func Of(rules ...Rule) (s Set) {
	for _, r := range rules {
		s |= 1 << r
	}
	return s
}

// Out reports whether the rule is disabled. It is always false without the build tag.
func (s Set) Out(r Rule) bool { return Switches && s&(1<<r) != 0 }

// Parse returns the set of rules in a comma-separated list of names. The error for an unknown name
// lists the valid ones.
func Parse(list string) (s Set, err error) {
	for name := range strings.SplitSeq(list, ",") {
		r, ok := Find(name)
		if !ok {
			return 0, fmt.Errorf("unknown rule %q; the rules are %s", name, strings.Join(names[:], ", "))
		}
		s |= Of(r)
	}
	return s, nil
}

// Find returns the rule with the given name.
func Find(name string) (Rule, bool) {
	for r, n := range names {
		if n == name {
			return Rule(r), true
		}
	}
	return 0, false
}
