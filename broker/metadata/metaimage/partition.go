package metaimage

import (
	"slices"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metarecord"
)

// NoLeader is the Leader of a partition that has no leader.
const NoLeader int32 = -1

// The leader recovery states (KIP-704).
const (
	Recovered  int8 = 0
	Recovering int8 = 1 // set by an election that may have lost records
)

// Partition is a partition's metadata. It must not be modified.
//
// Invariants:
//   - ISR and ELR are disjoint subsets of Replicas.
//   - Leader is in ISR or is NoLeader.
//   - Directories is empty or has the same length as Replicas.
//   - Adding and Removing are subsets of Replicas. A replica in both was added by a reassignment
//     that another has replaced.
type Partition struct {
	ID             int32
	Leader         int32
	LeaderEpoch    int32
	PartitionEpoch int32
	Recovery       int8

	Replicas     []int32 // the first is the preferred leader, unless moldau.leader.racks selects another
	ISR          []int32
	ELR          []int32 // eligible leader replicas (KIP-966)
	LastKnownELR []int32 // evicted as damaged, or the last known leader
	Removing     []int32
	Adding       []int32
	Directories  []kafka.UUID // parallel to Replicas

	// Doubtful lists the members of the ISR or the ELR whose log was truncated during recovery,
	// each with its last epoch and log end offset. Such a member is called marked.
	Doubtful []metarecord.DoubtfulReplica

	// PlannedLeader has the ISR member that takes over when it has all of the leader's records, or is empty.
	PlannedLeader []int32

	// The records below DeletedBelow with leader epochs up to DeletedEpoch are deleted. The leader records
	// only the deletions that a replica outside the ISR may have missed.
	DeletedBelow int64
	DeletedEpoch int32

	// Root describes the part of the log that is in the object store. It is nil if the partition
	// never had one.
	Root *metarecord.Root

	unknown []metarecord.Tag // unknown tags of the partition's record
}

// HasReplica reports whether the broker holds a replica.
func (p *Partition) HasReplica(broker int32) bool { return slices.Contains(p.Replicas, broker) }

// Reassigned reports whether a reassignment is in progress (KIP-455).
func (p *Partition) Reassigned() bool { return len(p.Adding)+len(p.Removing) > 0 }

// Factor returns the replication factor, excluding replicas that a reassignment is adding.
func (p *Partition) Factor() int { return len(p.Replicas) - len(p.Adding) }

// MinInsync returns the effective min.insync.replicas for the topic's value set. As in Kafka, it is
// at most the replication factor.
func (p *Partition) MinInsync(set int) int { return min(set, p.Factor()) }

// InISR reports whether the broker is in sync.
func (p *Partition) InISR(broker int32) bool { return slices.Contains(p.ISR, broker) }

// InELR reports whether the broker is an eligible leader.
func (p *Partition) InELR(broker int32) bool { return slices.Contains(p.ELR, broker) }

// DoubtOf returns the mark of a broker's replica, if it has one.
func (p *Partition) DoubtOf(broker int32) (metarecord.DoubtfulReplica, bool) {
	for _, d := range p.Doubtful {
		if d.BrokerID == broker {
			return d, true
		}
	}
	return metarecord.DoubtfulReplica{}, false
}

// DirectoryOf returns the directory of the broker's replica, or DirUnassigned.
func (p *Partition) DirectoryOf(broker int32) kafka.UUID {
	if i := slices.Index(p.Replicas, broker); i >= 0 && i < len(p.Directories) {
		return p.Directories[i]
	}
	return kafka.DirUnassigned
}

// partitionOf creates a partition from its record.
func partitionOf(r *metarecord.Partition) *Partition {
	return &Partition{
		ID: r.PartitionID, Leader: r.Leader, LeaderEpoch: r.LeaderEpoch, PartitionEpoch: r.PartitionEpoch,
		Recovery: r.LeaderRecoveryState, Replicas: r.Replicas, ISR: r.ISR, ELR: r.EligibleLeaderReplicas,
		LastKnownELR: r.LastKnownELR, Removing: r.RemovingReplicas, Adding: r.AddingReplicas,
		Directories: r.Directories, Doubtful: r.Doubtful, PlannedLeader: r.PlannedLeader, unknown: r.Unknown,
		DeletedBelow: r.DeletedBelow, DeletedEpoch: r.DeletedEpoch,
	}
}

// record is the inverse of partitionOf.
func (p *Partition) record(topic kafka.UUID) *metarecord.Partition {
	return &metarecord.Partition{
		PartitionID: p.ID, TopicID: topic, Replicas: p.Replicas, ISR: p.ISR,
		RemovingReplicas: p.Removing, AddingReplicas: p.Adding, Leader: p.Leader,
		LeaderRecoveryState: p.Recovery, LeaderEpoch: p.LeaderEpoch, PartitionEpoch: p.PartitionEpoch,
		Directories: p.Directories, EligibleLeaderReplicas: nilIfEmpty(p.ELR), LastKnownELR: nilIfEmpty(p.LastKnownELR),
		Doubtful: nilIfEmpty(p.Doubtful), PlannedLeader: p.PlannedLeader, Unknown: p.unknown,
		DeletedBelow: p.DeletedBelow, DeletedEpoch: p.DeletedEpoch,
	}
}

// noLeaderChange is the Leader value of a change record that does not change the leader.
const noLeaderChange int32 = -2

// change returns the partition after a change record. Every record bumps the partition epoch. A
// record that sets the leader, even to NoLeader, also bumps the leader epoch.
func (p *Partition) change(r *metarecord.PartitionChange) *Partition {
	q := *p
	q.PartitionEpoch++
	if r.Leader != noLeaderChange {
		q.Leader = r.Leader
		q.LeaderEpoch++
	}
	if r.LeaderRecoveryState >= 0 {
		q.Recovery = r.LeaderRecoveryState
	}
	if r.DeletedBelow > 0 {
		q.DeletedBelow, q.DeletedEpoch = r.DeletedBelow, r.DeletedEpoch
	}
	setUnlessNil(&q.ISR, r.ISR)
	setUnlessNil(&q.Replicas, r.Replicas)
	setUnlessNil(&q.Removing, r.RemovingReplicas)
	setUnlessNil(&q.Adding, r.AddingReplicas)
	setUnlessNil(&q.Directories, r.Directories)
	setUnlessNil(&q.ELR, r.EligibleLeaderReplicas)
	setUnlessNil(&q.LastKnownELR, r.LastKnownELR)
	setUnlessNil(&q.Doubtful, r.Doubtful)
	setUnlessNil(&q.PlannedLeader, r.PlannedLeader)
	if len(q.PlannedLeader) > 0 && (q.Leader != p.Leader || !q.InISR(q.PlannedLeader[0])) {
		q.PlannedLeader = nil
	}
	return &q
}

func setUnlessNil[T any](dst *[]T, v []T) {
	if v != nil {
		*dst = nilIfEmpty(v)
	}
}

func nilIfEmpty[T any](v []T) []T {
	if len(v) == 0 {
		return nil
	}
	return v
}

// CanSpare reports whether the ISR can do without a demoted replica. The other members must reach
// min.insync.replicas, and be at least two, so that one disk is never the only copy. A reassignment
// needs each new replica to join.
func (p *Partition) CanSpare(broker int32, minInsync int) bool {
	others := len(p.ISR)
	if p.InISR(broker) {
		others--
	}
	return others >= max(minInsync, 2) && !slices.Contains(p.Adding, broker)
}
