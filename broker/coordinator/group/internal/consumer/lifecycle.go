package consumer

import (
	"github.com/moldau/moldau/broker/coordinator/group/internal/classic"
	"github.com/moldau/moldau/broker/coordinator/group/internal/codec"
	"github.com/moldau/moldau/broker/coordinator/group/internal/core"
	"github.com/moldau/moldau/broker/coordinator/group/internal/modern"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/partition/coord"
)

// Listing implements core.Group.
func (g *Group) Listing() core.Listing {
	return core.Listing{Type: core.TypeConsumer, ProtocolType: classic.ConsumerProtocolType, State: g.state.String()}
}

// Loaded builds the indexes and starts the timers.
func (g *Group) Loaded() {
	for _, p := range g.patterns { //det:ok addition is commutative
		g.indexPattern(p, 1)
	}
	for _, id := range modern.SortedKeys(g.members) {
		mb := g.members[id]
		g.add(mb)
		g.touch(mb)
		if len(mb.revoking) > 0 && mb.epoch != modern.EpochLeaveStatic {
			g.m.After(&mb.deadline, core.Millis(mb.rebalanceTimeout))
		}
	}
	g.updateState()
}

// CheckCommit implements core.Group. A member may commit with an older epoch if it has owned each
// partition since that epoch (KIP-1251).
func (g *Group) CheckCommit(c core.Commit) (core.PartitionCheck, kafka.ErrorCode) {
	if c.Epoch < 0 && len(g.members) == 0 || c.Transactional && c.Epoch == -1 && c.MemberID == "" && c.InstanceID == nil {
		return nil, kafka.ErrNone
	}
	mb := g.members[c.MemberID]
	if mb == nil {
		return nil, kafka.ErrUnknownMemberID
	}
	stale := mb.staleCode()
	if c.Transactional && c.Version < 6 {
		stale = kafka.ErrIllegalGeneration
	}
	switch {
	case !c.Transactional && mb.classic == nil && c.Version < 9:
		return nil, kafka.ErrUnsupportedVersion
	case c.Epoch == mb.epoch:
		return nil, kafka.ErrNone
	case c.Epoch > mb.epoch:
		return nil, stale
	}
	return func(_ string, id kafka.UUID, index int32) kafka.ErrorCode {
		for _, set := range [...]owned{mb.assigned, mb.revoking} {
			if since, ok := set.find(modern.Partition{Topic: id, Index: index}); ok && since <= c.Epoch {
				return kafka.ErrNone
			}
		}
		return stale
	}, kafka.ErrNone
}

// staleCode returns the error for a request with the wrong epoch.
func (mb *member) staleCode() kafka.ErrorCode {
	if mb.classic != nil {
		return kafka.ErrIllegalGeneration
	}
	return kafka.ErrStaleMemberEpoch
}

// CheckFetch implements core.Group.
func (g *Group) CheckFetch(memberID *string, epoch int32) kafka.ErrorCode {
	if memberID == nil && epoch < 0 {
		return kafka.ErrNone
	}
	switch mb := g.members[text(memberID)]; {
	case mb == nil:
		return kafka.ErrUnknownMemberID
	case mb.epoch != epoch:
		return mb.staleCode()
	}
	return kafka.ErrNone
}

// CheckOffsetDelete implements core.Group.
func (g *Group) CheckOffsetDelete() kafka.ErrorCode { return kafka.ErrNone }

// SubscribedTo implements core.Group.
func (g *Group) SubscribedTo(topic string) bool { return g.subscribed[topic] > 0 }

// Retention implements core.Group. The target of an empty group was computed when the group became
// empty.
func (g *Group) Retention() core.Retention {
	if len(g.members) > 0 {
		return core.Retention{Offsets: true}
	}
	return core.Retention{Offsets: true, Since: g.target.ComputedAt, Group: true}
}

// CheckDelete implements core.Group.
func (g *Group) CheckDelete() kafka.ErrorCode {
	if len(g.members) > 0 {
		return kafka.ErrNonEmptyGroup
	}
	return kafka.ErrNone
}

// Tombstones implements core.Group. The order is the one that Kafka's coordinator requires.
func (g *Group) Tombstones() (out []coord.Record) {
	add := func(recordType int16, parts ...string) {
		out = append(out, coord.Record{Key: codec.Key(recordType, parts...)})
	}
	ids := modern.SortedKeys(g.members)
	for _, id := range ids {
		add(recordProgress, g.id, id)
	}
	for _, id := range modern.SortedKeys(g.target.Members) {
		add(recordTargetMember, g.id, id)
	}
	add(recordTarget, g.id)
	for _, id := range ids {
		add(recordProfile, g.id, id)
	}
	for _, regex := range modern.SortedKeys(g.patterns) {
		add(recordPattern, g.id, regex)
	}
	add(recordTopics, g.id)
	add(recordEpoch, g.id)
	return out
}

// Release implements core.Group.
func (g *Group) Release() {
	for _, mb := range g.members { //det:ok the order of stopping timers does not matter
		mb.stopTimers()
	}
	for _, p := range g.patterns { //det:ok the order of deletions does not matter
		delete(g.m.patterns, p)
	}
	g.m.groupsIn[g.state]--
	g.released = true
}
