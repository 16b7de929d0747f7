package streams

import (
	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/coordinator/group/internal/codec"
	"github.com/moldau/moldau/broker/coordinator/group/internal/core"
	"github.com/moldau/moldau/broker/coordinator/group/internal/modern"
	"github.com/moldau/moldau/broker/coordinator/group/internal/streams/task"
	"github.com/moldau/moldau/broker/coordinator/group/internal/streams/topology"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/partition/coord"
	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/simhook/bound"
)

// The states of a group.
const (
	stateEmpty       = "Empty"
	stateNotReady    = "NotReady"
	stateAssigning   = "Assigning"
	stateReconciling = "Reconciling"
	stateStable      = "Stable"
)

// noEpoch is the value of a topology epoch that is not set.
const noEpoch = -1

// group is one streams group. It implements core.Group.
type group struct {
	*Type
	id string
	groupMetadata
	// topology is nil only if the log ends in the middle of the group's deletion.
	topology *topology.Topology
	// description is the encoded topology description, or nil.
	description []byte
	members     map[string]*member
	target      modern.Target[task.Assignment]

	// The remaining fields are not stored in the log.

	static  map[string]*member   // by instance ID
	holders map[task.ID][]holder // the members that have or are revoking each task
	topics  topicState
	// initialDelay is armed while a group that was empty waits for more members.
	initialDelay core.Timer
	// shutdownBy is the member that asked all members to shut down, or "".
	shutdownBy string
	// endpointEpoch advances when the endpoints or their partitions change.
	endpointEpoch int32
	// describeAfter is the time after which the next member is asked for the topology description.
	describeAfter clock.Mono
}

// groupMetadata is the content of the group's metadata record.
type groupMetadata struct {
	epoch int32
	// topicsHash identifies the state of the topics at epoch.
	topicsHash int64
	// validatedEpoch is the topology's epoch if all its topics were ready at epoch, and noEpoch
	// otherwise.
	validatedEpoch int32
	// assignorConfigs holds the assignment properties at epoch, sorted by key.
	assignorConfigs []keyValue
	// failedDescriptionEpoch is the topology epoch whose description could not be stored, or noEpoch.
	failedDescriptionEpoch int32
}

type keyValue struct{ key, value string }

func (t *Type) newGroup(id string) *group {
	g := &group{
		Type: t, id: id, members: map[string]*member{}, static: map[string]*member{}, holders: map[task.ID][]holder{},
		groupMetadata: groupMetadata{epoch: modern.EpochInitial, validatedEpoch: noEpoch, failedDescriptionEpoch: noEpoch},
		target:        modern.Target[task.Assignment]{Epoch: modern.EpochInitial},
	}
	g.initialDelay.Fire = g.endInitialDelay
	return g
}

// add makes g the group with its ID.
func (t *Type) add(g *group) {
	t.Groups.Put(g.id, g)
	t.groups[g.id] = g
}

func (g *group) settings() *config.StreamsGroup { return &g.Cluster.GroupSettings(g.id).Streams }

func (g *group) state() string {
	switch {
	case len(g.members) == 0:
		return stateEmpty
	case g.topology == nil || g.topology.Epoch != g.validatedEpoch:
		return stateNotReady
	case g.epoch > g.target.Epoch:
		return stateAssigning
	}
	for _, m := range g.members { //det:ok any member decides
		if !m.reconciled(g.target.Epoch) {
			return stateReconciling
		}
	}
	return stateStable
}

// advance starts a new group epoch. The group's other metadata must be current.
func (g *group) advance(reason string) {
	if g.epoch == g.target.Epoch {
		g.Emit(core.RebalanceStarted{Group: g.id, Generation: g.epoch, Members: len(g.members), Reason: reason})
	}
	g.epoch = bound.Raise("group.epoch", g.epoch, 1<<15, 1<<16, 1<<30)
	g.epoch = max(g.epoch, g.target.Epoch) + 1
	g.Record(g.metadataRecord())
}

// Listing implements core.Group.
func (g *group) Listing() core.Listing {
	return core.Listing{Type: core.TypeStreams, ProtocolType: "streams", State: g.state()}
}

// Loaded implements core.Group.
func (g *group) Loaded() {
	for _, id := range modern.SortedKeys(g.members) {
		m := g.members[id]
		g.index(m)
		g.After(&m.session, g.settings().SessionTimeout)
		g.watchRevocation(m)
		m.warmingSince = g.Now.Mono
		if m.endpoint != nil {
			// The members know an epoch of the previous coordinator, which must not match by chance.
			g.endpointEpoch = int32(g.Now.Wall%(1<<29)) + 1<<29
		}
	}
}

// CheckCommit implements core.Group. A member may commit with an older epoch for the tasks that it
// already had at that epoch.
func (g *group) CheckCommit(c core.Commit) (core.PartitionCheck, kafka.ErrorCode) {
	stale := kafka.ErrStaleMemberEpoch
	if c.Transactional && c.Version < 6 {
		stale = kafka.ErrIllegalGeneration
	}
	m := g.members[c.MemberID]
	switch {
	case c.Epoch < 0 && len(g.members) == 0, c.Transactional && c.Epoch == -1 && c.MemberID == "" && c.InstanceID == nil:
		return nil, kafka.ErrNone
	case m == nil:
		return nil, kafka.ErrUnknownMemberID
	case !c.Transactional && c.Version < 9:
		return nil, kafka.ErrUnsupportedVersion
	case c.Epoch == m.epoch:
		return nil, kafka.ErrNone
	case c.Epoch > m.epoch || g.topology == nil:
		return nil, stale
	}
	return func(topic string, _ kafka.UUID, partition int32) kafka.ErrorCode {
		subtopology, known := g.topology.Reader(topic)
		for _, tasks := range []task.Assignment{m.assigned, m.revoking} {
			if e, ok := tasks.Find(task.ID{Subtopology: subtopology, Partition: partition}); known && ok && e.Role == task.Active && c.Epoch >= e.Epoch {
				return kafka.ErrNone
			}
		}
		return stale
	}, kafka.ErrNone
}

// CheckFetch implements core.Group.
func (g *group) CheckFetch(memberID *string, epoch int32) kafka.ErrorCode {
	switch {
	case memberID == nil && epoch < 0:
		return kafka.ErrNone
	case memberID == nil || g.members[*memberID] == nil:
		return kafka.ErrUnknownMemberID
	case g.members[*memberID].epoch != epoch:
		return kafka.ErrStaleMemberEpoch
	}
	return kafka.ErrNone
}

// CheckOffsetDelete implements core.Group.
func (g *group) CheckOffsetDelete() kafka.ErrorCode { return kafka.ErrNone }

// SubscribedTo implements core.Group.
func (g *group) SubscribedTo(topic string) bool {
	if len(g.members) == 0 || g.topology == nil {
		return false
	}
	_, ok := g.topology.Reader(topic)
	return ok
}

// Retention implements core.Group.
func (g *group) Retention() core.Retention {
	return core.Retention{Offsets: true, Group: len(g.members) == 0}
}

// CheckDelete implements core.Group.
func (g *group) CheckDelete() kafka.ErrorCode {
	if len(g.members) > 0 {
		return kafka.ErrNonEmptyGroup
	}
	return kafka.ErrNone
}

// Tombstones implements core.Group. The group has no members. A failover may follow any tombstone, so the
// group's own comes last. A topology that outlived it would recreate the group after compaction.
func (g *group) Tombstones() (out []coord.Record) {
	for _, id := range modern.SortedKeys(g.target.Members) {
		out = append(out, targetFormat().MemberTombstone(g.id, id))
	}
	for _, recordType := range []int16{typeTargetMetadata, typeTopology, typeMetadata} {
		out = append(out, coord.Record{Key: codec.Key(recordType, g.id)})
	}
	return out
}

// Release implements core.Group.
func (g *group) Release() {
	g.initialDelay.Stop()
	for _, m := range g.members { //det:ok stops every timer
		m.stopTimers()
	}
	delete(g.groups, g.id)
}
