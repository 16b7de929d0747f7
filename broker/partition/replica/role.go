package replica

import (
	"fmt"
	"slices"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/internal/base/invariant"
	"github.com/moldau/moldau/internal/simhook/guard"
	"github.com/moldau/moldau/internal/simhook/mark"
)

// Apply applies the role from a metadata image. It ignores a role that is older than the current
// one, and a role from an image in which this broker is a different incarnation (rule L1).
func (r *Replica) Apply(now Times, role Role, ready *Ready) {
	if invariant.Enabled {
		defer r.auditStep(r.view(ready), 0, ready)
		defer r.auditRoleChange(r.role, slices.Clone(r.followers), r.isr, now)
	}
	older := role.LeaderEpoch < r.role.LeaderEpoch || role.PartitionEpoch < r.role.PartitionEpoch
	if older || r.offline() || r.foreign(&role) {
		return
	}
	newEpoch := role.LeaderEpoch > r.role.LeaderEpoch
	newPartition := newEpoch || role.PartitionEpoch > r.role.PartitionEpoch
	if newEpoch && r.mayMissRemovals(&role) { // removing a replica also starts a leader epoch
		r.outdated = true
	}
	if newEpoch {
		r.mixed = mixedState{}
	}
	r.rootChanged(&role, ready)
	r.role = role.clone()
	if role.Recovering {
		r.uncleanEpoch = role.LeaderEpoch
	}
	if role.MinISR <= 0 {
		r.role.MinISR = r.cfg.MinISR
	}
	if newPartition {
		r.isr = isrChange{attempt: r.isr.attempt} // earlier proposals are void (rule C2) or part of the image
	}
	if r.inISROrELR() {
		r.outdated = false // guarantees depend on this log, so it must not be discarded
	}
	if r.truncating() {
		ready.Advanced = true // a restart that waits for space depends on Electable
	}
	r.takeRole(now, newEpoch, ready)
	if r.inISR(r.cfg.NodeID) && !slices.Contains(r.role.Doubted, r.cfg.NodeID) && !r.held() {
		r.history = history{standing: seglog.Intact, start: startVerified} // added to the ISR, or elected
	}
	r.rewind(now, ready)
	r.followDeletion(now, ready)
	r.followRoot(ready)
	r.flushOwed(now, ready)
	r.advance(now, ready)
	r.propose(now, ready)
}

// mayMissRemovals reports whether the leader of the given role may have removed tombstones or markers
// that this log needs (ADR 0076). Cleaners keep them only above the end that a replica had when it left
// the ISR. A new, refilled or damaged log may end earlier. Its records are then safe only if they all come
// from the current leader. A new replica's log may also be left from an earlier assignment, whose end is in
// an image that this process has not seen.
func (r *Replica) mayMissRemovals(role *Role) bool {
	incomplete := role.CopiesCompacted || r.copying || r.standing == seglog.Damaged
	otherSource := role.Leader != r.role.Leader || role.PartitionEpoch > r.role.PartitionEpoch+1
	return incomplete && otherSource && r.log.Next() > r.log.LogStart()
}

// clone returns a copy that shares nothing with the image. Its slices are never modified, so clones
// of the replica may share them.
func (role *Role) clone() Role {
	c := *role
	c.ISR, c.ELR, c.Replicas, c.Doubted = slices.Clone(role.ISR), slices.Clone(role.ELR), slices.Clone(role.Replicas), slices.Clone(role.Doubted)
	c.BrokerEpochs, c.Addable = slices.Clone(role.BrokerEpochs), slices.Clone(role.Addable)
	c.PlannedLeader = slices.Clone(role.PlannedLeader)
	return c
}

// epochOf returns the broker epoch of a replica in the image, or -1.
func (role *Role) epochOf(broker int32) int64 {
	if i := slices.Index(role.Replicas, broker); i >= 0 && i < len(role.BrokerEpochs) {
		return role.BrokerEpochs[i]
	}
	return -1
}

// foreign reports whether a role comes from an image without this incarnation's registration.
func (r *Replica) foreign(role *Role) bool {
	if role.BrokerEpoch <= 0 || !slices.Contains(role.Replicas, r.cfg.NodeID) {
		return false
	}
	// A leader that crashed may have lost records that its followers have. If it led on in the same
	// epoch, it would assign their offsets to other records (P3).
	return r.enforces(guard.L1Broker) && role.epochOf(r.cfg.NodeID) != role.BrokerEpoch
}

func (r *Replica) inISR(broker int32) bool { return slices.Contains(r.role.ISR, broker) }

// takeRole enters the state that the role and the log call for.
func (r *Replica) takeRole(now Times, newEpoch bool, ready *Ready) {
	next := r.nextState(newEpoch, ready)
	switch {
	case next != roleLeader:
		r.stopLeading(now, next, newEpoch, ready)
	case newEpoch || !r.leading():
		r.lead(now, ready)
	default:
		r.renewFollowers(now)
	}
	if newEpoch {
		ready.Advanced = true
	}
}

// nextState returns the state that the role and the log call for.
func (r *Replica) nextState(newEpoch bool, ready *Ready) roleState {
	switch {
	case r.role.Leader < 0:
		return roleLeaderless
	case r.role.Leader != r.cfg.NodeID:
		return roleFollower
	case r.mayLead(newEpoch, ready):
		return roleLeader
	}
	return roleElected
}

// mayLead reports whether the log of an elected replica can be appended to.
func (r *Replica) mayLead(newEpoch bool, ready *Ready) bool {
	// The offsets that a truncation frees may be reused only when it is durable (rule F3).
	if r.truncating() {
		return false
	}
	// A mirror's records that the metadata has voided must not be served.
	if r.rewindDue() {
		return false
	}
	// Deleted records must not return, even after an unclean election (P4).
	if _, missed := r.missedDeletion(); missed {
		return false
	}
	if (newEpoch || !r.leading()) && r.held() {
		if newEpoch {
			ready.Events = append(ready.Events, LeadershipHeld{Source: r.source(), Awaited: r.unproven()})
		}
		return false
	}
	// Uploaded records survive even an unclean election, so their offsets are taken (rule T3).
	if (newEpoch || !r.leading()) && r.behindTier() {
		mark.Hit("replica.elected-behind-tier")
		ready.Tier = true
		return false
	}
	return true
}

// stopLeading enters next, which is a state without leadership. The replica may already be in such a state.
func (r *Replica) stopLeading(now Times, next roleState, newEpoch bool, ready *Ready) {
	led := r.leading()
	r.state = next
	if led {
		mark.Hit("replica.deposed")
		r.failAll(kafka.ErrNotLeaderOrFollower, "the leader changed while the request was waiting", ready)
		ready.Events = append(ready.Events, LeadEnded{Source: r.source(), Epoch: r.role.LeaderEpoch, Leader: r.role.Leader})
		ready.Advanced = true
	}
	if led || newEpoch {
		r.follow(now, ready)
	}
}

// lead enters roleLeader and starts the leader epoch of the role. The epoch entry stays in memory until the
// first append writes it to disk, so that a leader of many partitions starts without writes.
func (r *Replica) lead(now Times, ready *Ready) {
	epoch := r.role.LeaderEpoch
	if last := r.log.LatestEpoch(); last.Epoch > epoch {
		r.stop(fmt.Sprintf("elected with leader epoch %d, but the log has epoch %d at offset %d", epoch, last.Epoch, last.Offset), ready)
		return
	}
	r.log.AssignEpoch(epoch)
	r.state = roleLeader
	r.forgetLeader(ready)
	r.epochStart = r.log.Next()
	r.handOver = handOver{exposed: r.epochStart, acknowledged: r.epochStart}
	r.wantStart = 0
	// Another broker may have led since the last epoch that this one saw, and truncated the followers.
	if r.enforces(guard.L4NewEpoch) {
		r.followers = nil
	}
	r.renewFollowers(now)
	r.expectMarkers(ready)
	r.schedule(now)
	ready.Events = append(ready.Events, LeaderEpochStarted{
		Source: r.source(), Epoch: epoch, Start: r.epochStart, HighWatermark: r.hw, Standing: r.standing,
	})
	r.standing = seglog.Intact // the record that elects a replica clears its mark
	ready.Advanced = true
}

// stop enters roleOffline. All further requests fail with KAFKA_STORAGE_ERROR.
func (r *Replica) stop(reason string, ready *Ready) {
	if r.offline() {
		return
	}
	r.state = roleOffline
	r.endStream(ready)
	ready.Follow = true
	r.failAll(kafka.ErrKafkaStorageError, reason, ready)
	ready.Events = append(ready.Events, ReplicaOffline{Source: r.source(), Reason: reason})
	ready.Advanced = true
}

// checkRole validates a request's leader epoch against the role (KIP-320). It also checks that the
// replica is online and, if leader is set, that it is the leader.
func (r *Replica) checkRole(epoch int32, leader bool) kafka.ErrorCode {
	switch {
	case r.offline():
		return kafka.ErrKafkaStorageError
	case epoch != NoEpoch && epoch < r.role.LeaderEpoch:
		return kafka.ErrFencedLeaderEpoch
	case epoch != NoEpoch && epoch > r.role.LeaderEpoch:
		return kafka.ErrUnknownLeaderEpoch
	case leader && !r.leading():
		return kafka.ErrNotLeaderOrFollower
	}
	return kafka.ErrNone
}

// MinISR returns the number of in-sync replicas that acks=all requires.
func (r *Replica) MinISR() int { return r.role.MinISR }

// inISROrELR reports whether this replica is in the ISR or ELR, so that guarantees depend on its
// records.
func (r *Replica) inISROrELR() bool {
	return r.inISR(r.cfg.NodeID) || slices.Contains(r.role.ELR, r.cfg.NodeID)
}

// Electable reports whether a clean election can choose this replica.
func (r *Replica) Electable() bool { return r.inISROrELR() }
