package classic

import (
	"github.com/moldau/moldau/broker/coordinator/group/internal/codec"
	"github.com/moldau/moldau/broker/coordinator/group/internal/core"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/partition/coord"
)

// Listing implements core.Group.
func (g *Group) Listing() core.Listing {
	return core.Listing{Type: core.TypeClassic, ProtocolType: g.protocolType, State: g.state.String()}
}

// Loaded starts a new session for every member.
func (g *Group) Loaded() {
	for _, mb := range g.members {
		g.m.touch(mb)
	}
	if len(g.members) > g.m.Config.MaxSize {
		g.m.prepareRebalance(g, "loaded group is larger than group.max.size")
	}
}

// CheckCommit implements core.Group. A transactional commit without a member is accepted, because
// older clients cannot send a member ID.
func (g *Group) CheckCommit(c core.Commit) (core.PartitionCheck, kafka.ErrorCode) {
	if c.Epoch < 0 && (g.state == Empty || c.Transactional && c.MemberID == "" && c.InstanceID == nil) {
		return nil, kafka.ErrNone
	}
	mb, code := g.check(c.MemberID, c.InstanceID)
	switch {
	case code != kafka.ErrNone:
		return nil, code
	case c.Epoch != g.generation:
		return nil, kafka.ErrIllegalGeneration
	case g.state == CompletingRebalance && !c.Transactional:
		// The member knows the generation, but no partitions are assigned yet.
		return nil, kafka.ErrRebalanceInProgress
	}
	g.m.touch(mb)
	return nil, kafka.ErrNone
}

// CheckFetch implements core.Group. Any client may fetch the offsets of a classic group.
func (g *Group) CheckFetch(*string, int32) kafka.ErrorCode { return kafka.ErrNone }

// CheckOffsetDelete rejects the request if the group has members that are not consumers.
func (g *Group) CheckOffsetDelete() kafka.ErrorCode {
	if g.state != Empty && g.protocolType != ConsumerProtocolType {
		return kafka.ErrNonEmptyGroup
	}
	return kafka.ErrNone
}

// Retention implements core.Group. The retention time of an offset starts:
//   - in an empty group, at the commit or when the group became empty, whichever is later;
//   - in a group that only stores offsets, at the commit;
//   - in a stable consumer group that no longer subscribes to the topic, at the commit (KIP-496).
func (g *Group) Retention() core.Retention {
	r := core.Retention{Group: g.state == Empty && len(g.pending) == 0}
	switch {
	case g.protocolType == "":
		r.Offsets = true
	case g.state == Empty:
		r.Offsets, r.Since = true, g.stateSince
	case g.state == Stable && g.protocolType == ConsumerProtocolType && g.subscribed != nil:
		r.Offsets = true
	}
	return r
}

// CheckDelete implements core.Group.
func (g *Group) CheckDelete() kafka.ErrorCode {
	if g.state != Empty {
		return kafka.ErrNonEmptyGroup
	}
	return kafka.ErrNone
}

// Tombstones implements core.Group.
func (g *Group) Tombstones() []coord.Record {
	return []coord.Record{{Key: codec.Key(recordType, g.id)}}
}

// Release implements core.Group.
func (g *Group) Release() {
	for _, mb := range g.members {
		g.countSupport(mb, -1)
		mb.session.Stop()
	}
	for _, t := range g.pending { //det:ok the order of stopping timers does not matter
		t.Stop()
	}
	g.phase.Stop()
	g.m.GroupsIn[g.state]--
	g.state = Dead
}
