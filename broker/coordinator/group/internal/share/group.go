package share

import (
	"slices"

	"github.com/moldau/moldau/broker/coordinator/group/internal/codec"
	"github.com/moldau/moldau/broker/coordinator/group/internal/core"
	"github.com/moldau/moldau/broker/coordinator/group/internal/modern"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/partition/coord"
	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/simhook/bound"
)

const (
	stateEmpty  = "Empty"
	stateStable = "Stable"
)

// group is a share group. It implements core.Group.
type group struct {
	t       *Type
	id      string
	epoch   int32
	hash    int64 // of the subscribed topics
	members map[string]*member
	target  modern.Target[modern.Assignment]
	parts   partitions

	// checked is the value of Type.metadata when the subscribed topics were last examined, or 0.
	checked uint64
	// missing holds the partitions of subscribed topics that are not initialized.
	missing modern.Assignment
	// retryAt is the earliest time for the next attempt to initialize them.
	retryAt clock.Mono
	// unassigned is true if the target omits an initialized partition of a subscribed topic.
	unassigned bool

	busy   bool     // a request to the share coordinators is in flight
	queued []func() // operations that wait for its response
}

type member struct {
	id                   string
	rack                 *string
	clientID, clientHost string
	topics               []string // sorted
	epoch, previous      int32
	assigned             modern.Assignment
	session              core.Timer
}

func (t *Type) create(id string) *group {
	g := &group{t: t, id: id, epoch: modern.EpochInitial, members: map[string]*member{}}
	g.target.Epoch = modern.EpochInitial
	t.Groups.Put(id, g)
	t.groups++
	return g
}

func (g *group) add(id string) *member {
	m := &member{id: id, previous: -1}
	m.session.Fire = func() { g.leave(m, "session timeout") }
	if g.members[id] = m; len(g.members) == 1 {
		g.t.stable++
	}
	return m
}

func (g *group) remove(m *member) {
	m.session.Stop()
	if delete(g.members, m.id); len(g.members) == 0 {
		g.t.stable--
	}
}

// topics returns the sorted names of the topics to which a member subscribes.
func (g *group) topics() (names []string) {
	for _, m := range g.members { //det:ok sorted below
		names = append(names, m.topics...)
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// advance starts a new group epoch.
func (g *group) advance() {
	g.epoch = bound.Raise("group.epoch", g.epoch, 1<<15, 1<<16, 1<<30)
	g.epoch++
	g.hash = g.t.hashes.Of(g.t.Cluster, g.topics())
	g.t.Record(g.epochRecord())
}

// Listing implements core.Group.
func (g *group) Listing() core.Listing {
	l := core.Listing{Type: core.TypeShare, ProtocolType: "share", State: stateStable}
	if len(g.members) == 0 {
		l.State = stateEmpty
	}
	return l
}

// Loaded implements core.Group.
func (g *group) Loaded() {
	timeout := g.t.Cluster.GroupSettings(g.id).Share.SessionTimeout
	for _, id := range modern.SortedKeys(g.members) {
		g.t.After(&g.members[id].session, timeout)
	}
}

// CheckCommit implements core.Group. A share group has no committed offsets.
func (g *group) CheckCommit(core.Commit) (core.PartitionCheck, kafka.ErrorCode) {
	return nil, kafka.ErrGroupIDNotFound
}

// CheckFetch implements core.Group. As in Kafka, a share group looks like a group without offsets.
func (g *group) CheckFetch(*string, int32) kafka.ErrorCode { return kafka.ErrNone }

// CheckOffsetDelete implements core.Group.
func (g *group) CheckOffsetDelete() kafka.ErrorCode { return kafka.ErrGroupIDNotFound }

// SubscribedTo implements core.Group.
func (g *group) SubscribedTo(topic string) bool { return slices.Contains(g.topics(), topic) }

// Retention implements core.Group. A share group never expires.
func (g *group) Retention() core.Retention { return core.Retention{} }

// CheckDelete implements core.Group. The state of the group's partitions must be deleted first.
func (g *group) CheckDelete() kafka.ErrorCode {
	if len(g.members) > 0 || len(g.parts.names) > 0 {
		return kafka.ErrNonEmptyGroup
	}
	return kafka.ErrNone
}

// Tombstones implements core.Group.
func (g *group) Tombstones() (records []coord.Record) {
	for _, id := range modern.SortedKeys(g.target.Members) {
		records = append(records, targetFormat().MemberTombstone(g.id, id))
	}
	for _, kind := range [...]int16{recordTargetEpoch, recordPartitions, recordEpoch} {
		records = append(records, coord.Record{Key: codec.Key(kind, g.id)})
	}
	return records
}

// Release implements core.Group.
func (g *group) Release() {
	for _, m := range g.members { //det:ok all are removed
		g.remove(m)
	}
	g.t.groups--
}
