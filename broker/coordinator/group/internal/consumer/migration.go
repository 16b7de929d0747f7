package consumer

import (
	"maps"

	"github.com/moldau/moldau/broker/coordinator/group/internal/classic"
	"github.com/moldau/moldau/broker/coordinator/group/internal/core"
	"github.com/moldau/moldau/broker/coordinator/group/internal/modern"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/partition/coord"
	"github.com/moldau/moldau/internal/simhook/mark"
)

// A migration replaces all records of a group in one batch.

// upgrade converts a classic group with members. Each member keeps its partitions, and the generation
// becomes the epoch. Nothing changes until the caller calls create.
func (m *Type) upgrade(id string, old *classic.Group) (g *Group, create func(), f *failure) {
	g = m.newGroup(id)
	g.epoch, g.target.Epoch = old.Generation(), old.Generation()
	switch {
	case g.epoch == 0: // the first rebalance is not complete, and a member with epoch 0 would be joining
		mark.Hit("group.upgraded-in-first-rebalance")
		g.epoch, g.target.Epoch = modern.EpochInitial+1, modern.EpochInitial
	case old.State() != classic.Stable: // the rebalance must continue, even if the joining member only replaces a static member
		g.epoch++
	}
	members := old.Members()
	var obstacle string
	switch set := g.settings(); {
	case !set.Upgrade:
		obstacle = "online upgrade is disabled"
	case old.Listing().ProtocolType != classic.ConsumerProtocolType:
		obstacle = "the group does not use the consumer embedded protocol"
	case len(members) > set.MaxSize:
		obstacle = "the group size exceeds the consumer group maximum size"
	}
	for i := 0; i < len(members) && obstacle == ""; i++ {
		obstacle = g.adopt(members[i])
	}
	g.hash = g.topicsHash()
	records := append(old.Tombstones(), g.records()...)
	if obstacle == "" && !m.fits(records) {
		obstacle = "its records exceed max.message.bytes of " + kafka.OffsetsTopicName
	}
	if obstacle != "" {
		return nil, nil, fail(kafka.ErrGroupIDNotFound, "Cannot upgrade classic group %s to consumer group because %s.", id, obstacle)
	}
	return g, func() {
		old.FailWaiting(kafka.ErrRebalanceInProgress)
		g.record(records)
		m.Checkpoint()
		g.register()
		for _, mb := range members {
			g.touch(g.members[mb.ID])
		}
		m.Emit(core.GroupMigrated{Group: id, From: core.TypeClassic, To: core.TypeConsumer, Members: len(members)})
	}, nil
}

// fits reports whether records fit into one uncompressed batch.
func (m *Type) fits(records []coord.Record) bool { return coord.BatchSize(records) <= m.BatchBytes() }

// adopt adds a member of a classic group. It returns the reason why it cannot, or "".
func (g *Group) adopt(from classic.Member) (obstacle string) {
	subscription, ok := decodeSubscription(from.Subscription)
	assignment, assignmentOK := decodeAssignment(from.Assignment)
	switch {
	case !ok || !assignmentOK:
		return "the embedded consumer protocol is malformed"
	case len(assignment.UserData) > 0:
		return "an unsupported custom assignor is in use. Please refer to the documentation or switch to a default assignor before re-attempting the upgrade"
	}
	var partitions []modern.Partition
	for _, t := range assignment.Topics {
		if id, ok := g.m.Cluster.ID(t.Topic); ok {
			for _, index := range t.Partitions {
				partitions = append(partitions, modern.Partition{Topic: id, Index: index})
			}
		}
	}
	mb, target := g.newMember(from.ID), modern.NewAssignment(partitions)
	mb.mergeClassic(from, subscription)
	mb.progress = progress{epoch: g.target.Epoch, previousEpoch: g.target.Epoch, assigned: grantAll(target, g.target.Epoch)}
	g.target.Set(mb.id, target)
	g.add(mb)
	return ""
}

// records returns the records of a group without patterns.
func (g *Group) records() []coord.Record {
	format := targetFormat()
	out := []coord.Record{epochRecord(g), format.MetadataRecord(g.id, &g.target)}
	for _, id := range modern.SortedKeys(g.members) {
		mb := g.members[id]
		out = append(out, profileRecord(g.id, id, &mb.profile), format.MemberRecord(g.id, id, g.target.Members[id]), progressRecord(g.id, mb))
	}
	return out
}

// mayDowngrade reports whether the configuration allows a classic group with n members.
func (g *Group) mayDowngrade(n int) bool {
	return n > 0 && n <= g.m.classic.Config.MaxSize && g.settings().Downgrade
}

// downgradeWithout converts the group to a classic group without the leaving members, if all other
// members use the classic protocol. It reports whether it converted the group.
func (g *Group) downgradeWithout(leaving []*member) bool {
	classics, staying := g.classics, len(g.members)-len(leaving)
	for _, mb := range leaving {
		if mb.classic != nil {
			classics--
		}
	}
	if classics != staying || !g.mayDowngrade(staying) {
		return false
	}
	members := maps.Clone(g.members)
	for _, mb := range leaving {
		delete(members, mb.id)
	}
	return g.downgrade(members, leaving[0])
}

// downgradeAfterReplacement converts the group after a classic member has replaced the last static
// member of the consumer protocol. A group that is stable does not rebalance.
func (g *Group) downgradeAfterReplacement(replaced *member) {
	if g.target.Epoch >= g.epoch && g.behind == 0 {
		replaced = nil
	}
	if g.mayDowngrade(len(g.members)) {
		g.downgrade(g.members, replaced)
	}
}

// downgrade replaces the group with a classic group of the given members, and reports whether it
// could. If departed is not nil, the classic group rebalances.
//
// A classic group does not log its rebalances. The record therefore includes departed as a member
// without partitions, whose session expiry makes a new coordinator rebalance too.
func (g *Group) downgrade(members map[string]*member, departed *member) bool {
	var list []classic.Member
	for _, id := range modern.SortedKeys(members) {
		mb := members[id]
		list = append(list, classic.Member{
			ID: id, InstanceID: mb.instanceID, ClientID: mb.clientID, ClientHost: mb.clientHost,
			SessionTimeout: mb.classic.sessionTimeout, RebalanceTimeout: mb.rebalanceTimeout,
			Protocols: mb.classic.protocols, Assignment: g.encodeAssignment(mb),
		})
	}
	departedID := ""
	if departed != nil {
		departedID = departed.id
	}
	rec, create, ok := g.m.classic.Adopt(g.id, g.epoch, list, departedID)
	records := append(g.Tombstones(), rec)
	if !ok || !g.m.fits(records) {
		return false
	}
	g.m.Checkpoint()
	g.record(records)
	g.m.Checkpoint()
	mark.Hit("group.downgraded")
	g.m.Emit(core.GroupMigrated{Group: g.id, From: core.TypeConsumer, To: core.TypeClassic, Members: len(list)})
	create()
	return true
}
