package consumer

import (
	"bytes"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/broker/coordinator/group/internal/core"
	"github.com/moldau/moldau/broker/coordinator/group/internal/modern"
)

// member is a member of a group.
type member struct {
	id string
	profile
	progress
	session core.Timer
	// deadline limits a revocation. For a classic member it limits the next JoinGroup.
	deadline core.Timer
	// syncDeadline limits the time between a classic member's JoinGroup and its SyncGroup.
	syncDeadline core.Timer
	// userGroups are the groups of the member's principal, if it has a pattern. They are not stored.
	userGroups acl.Groups
}

// profile is the part of a member that the member's requests provide. Its slices are immutable.
type profile struct {
	instanceID, rack     *string
	clientID, clientHost string
	topics               []string // sorted and distinct
	regex                string   // "" if the member has none
	rebalanceTimeout     int32    // ms
	assignor             *string
	classic              *classicProfile // nil if the member uses the consumer protocol
}

// classicProfile holds the JoinGroup fields of a member that uses the classic protocol.
type classicProfile struct {
	sessionTimeout int32 // ms
	protocols      []kmsg.JoinGroupRequestProtocol
}

func (p *profile) equal(q *profile) bool {
	return samePointee(p.instanceID, q.instanceID) && samePointee(p.rack, q.rack) && samePointee(p.assignor, q.assignor) &&
		p.clientID == q.clientID && p.clientHost == q.clientHost && p.regex == q.regex &&
		p.rebalanceTimeout == q.rebalanceTimeout && sameTopics(p.topics, q.topics) && p.classic.equal(q.classic)
}

func (p *classicProfile) equal(q *classicProfile) bool {
	if p == nil || q == nil {
		return p == q
	}
	return p.sessionTimeout == q.sessionTimeout && slices.EqualFunc(p.protocols, q.protocols, func(a, b kmsg.JoinGroupRequestProtocol) bool {
		return a.Name == b.Name && bytes.Equal(a.Metadata, b.Metadata)
	})
}

func samePointee(a, b *string) bool { return a == b || a != nil && b != nil && *a == *b }

// sameTopics compares two lists. It takes constant time if they are the same slice, as they are in
// most heartbeats.
func sameTopics(a, b []string) bool {
	return len(a) == len(b) && (len(a) == 0 || &a[0] == &b[0] || slices.Equal(a, b))
}

// sortedSet returns the distinct names in ascending order.
func sortedSet(names []string) []string { return slices.Compact(slices.Sorted(slices.Values(names))) }

func text(s *string) string {
	if s == nil {
		return ""
	}
	return *s
}

// phase is a member's state in the reconciliation. The values are stored in records.
type phase int8

const (
	phaseStable     phase = 0
	phaseUnrevoked  phase = 1 // the member must revoke partitions before its epoch advances
	phaseUnreleased phase = 2 // the member waits for partitions that other members own
)

// progress is the part of a member that the reconciliation changes.
type progress struct {
	epoch, previousEpoch int32
	phase                phase
	assigned, revoking   owned
}

func (p *progress) equal(q *progress) bool {
	return p.epoch == q.epoch && p.previousEpoch == q.previousEpoch && p.phase == q.phase &&
		slices.Equal(p.assigned, q.assigned) && slices.Equal(p.revoking, q.revoking)
}

// reached reports whether the member has the whole target of the given epoch.
func (p *progress) reached(epoch int32) bool { return p.phase == phaseStable && p.epoch == epoch }

// grant is a partition with the epoch in which its owner received it (KIP-1251).
type grant struct {
	modern.Partition
	epoch int32
}

// owned is a set of grants, sorted by partition. It is not modified after it is built.
type owned []grant

// grantAll returns grants of the partitions in one epoch.
func grantAll(a modern.Assignment, epoch int32) (out owned) {
	for _, p := range a {
		out = append(out, grant{p, epoch})
	}
	return out
}

// union returns the grants of two disjoint sets.
func union(a, b owned) owned {
	out := slices.Concat(a, b)
	slices.SortFunc(out, func(x, y grant) int { return x.Compare(y.Partition) })
	return out
}

// find returns the epoch in which a partition was granted, and whether the set contains it.
func (o owned) find(p modern.Partition) (int32, bool) {
	i, ok := slices.BinarySearchFunc(o, p, func(g grant, p modern.Partition) int { return g.Compare(p) })
	if !ok {
		return 0, false
	}
	return o[i].epoch, true
}

func (o owned) contains(p modern.Partition) bool {
	_, ok := o.find(p)
	return ok
}

func (o owned) partitions() modern.Assignment {
	out := make(modern.Assignment, len(o))
	for i, g := range o {
		out[i] = g.Partition
	}
	return out
}

// split divides the set into the partitions for which keep returns true and the rest.
func (o owned) split(keep func(modern.Partition) bool) (kept, rest owned) {
	for _, g := range o {
		if keep(g.Partition) {
			kept = append(kept, g)
		} else {
			rest = append(rest, g)
		}
	}
	return kept, rest
}

// claim lists the partitions that a member reports as owned. It is nil if the member did not report
// its partitions.
type claim []kmsg.ConsumerGroupHeartbeatRequestTopic

// mayInclude reports whether the member may still own a partition of o.
func (c claim) mayInclude(o owned) bool { return c == nil || c.any(o.contains) }

// within reports whether the member certainly owns only partitions of o.
func (c claim) within(o owned) bool {
	return c != nil && !c.any(func(p modern.Partition) bool { return !o.contains(p) })
}

func (c claim) any(test func(modern.Partition) bool) bool {
	for _, t := range c {
		for _, index := range t.Partitions {
			if test(modern.Partition{Topic: t.TopicID, Index: index}) {
				return true
			}
		}
	}
	return false
}
