package streams

import (
	"slices"

	"github.com/moldau/moldau/broker/coordinator/group/internal/codec"
	"github.com/moldau/moldau/broker/coordinator/group/internal/core"
	"github.com/moldau/moldau/broker/coordinator/group/internal/streams/task"
	"github.com/moldau/moldau/broker/partition/coord"
	"github.com/moldau/moldau/clock"
)

// memberState is the progress of a member's reconciliation. The values are stored in the log.
type memberState int8

const (
	// memberStable means that the member has its target assignment.
	memberStable memberState = 1
	// memberUnrevoked means that the member must release tasks before its epoch advances.
	memberUnrevoked memberState = 2
	// memberUnreleased means that the member waits for tasks that other members still have.
	memberUnreleased memberState = 3
)

// member is a member of a group: one stream thread.
type member struct {
	id string
	memberMetadata
	memberAssignment

	// The remaining fields are not stored in the log.

	session, revocation core.Timer
	progress            progress
	// warmingSince is the time at which the member last received a warm-up task.
	warmingSince clock.Mono
}

// memberMetadata is the content of a member's metadata record.
type memberMetadata struct {
	instanceID, rack     *string
	clientID, clientHost string
	rebalanceTimeoutMs   int32
	topologyEpoch        int32
	process              string
	endpoint             *endpoint
	tags                 []keyValue // sorted by key
}

// endpoint is the address at which a process serves interactive queries.
type endpoint struct {
	host string
	port uint16
}

// memberAssignment is the content of a member's current assignment record.
type memberAssignment struct {
	epoch, previousEpoch int32
	state                memberState
	assigned, revoking   task.Assignment
}

// holder is a member that has a task, or that must still release it.
type holder struct {
	member *member
	role   task.Role
}

func (g *group) newMember(id string) *member {
	m := &member{id: id, memberMetadata: memberMetadata{rebalanceTimeoutMs: -1, topologyEpoch: noEpoch}, memberAssignment: memberAssignment{state: memberStable}}
	m.session.Fire = func() { g.remove(m, "session timeout") }
	m.revocation.Fire = func() { g.remove(m, "rebalance timeout") }
	return m
}

func (m *member) reconciled(targetEpoch int32) bool {
	return m.state == memberStable && m.epoch == targetEpoch
}

func (m *member) stopTimers() {
	m.session.Stop()
	m.revocation.Stop()
}

// affectsAssignment reports whether the assignor sees a difference between m and n.
func (m *memberMetadata) affectsAssignment(n *memberMetadata) bool {
	return m.topologyEpoch != n.topologyEpoch || !same(m.rack, n.rack) || m.process != n.process || !slices.Equal(m.tags, n.tags)
}

func (m *memberMetadata) equal(n *memberMetadata) bool {
	return !m.affectsAssignment(n) && same(m.instanceID, n.instanceID) && same(m.endpoint, n.endpoint) &&
		m.clientID == n.clientID && m.clientHost == n.clientHost && m.rebalanceTimeoutMs == n.rebalanceTimeoutMs
}

// same reports whether both pointers are nil or point to equal values.
func same[T comparable](a, b *T) bool { return a == b || a != nil && b != nil && *a == *b }

// index adds m to the group's indexes of instance IDs and tasks.
func (g *group) index(m *member) {
	if m.instanceID != nil {
		g.static[*m.instanceID] = m
	}
	for _, e := range slices.Concat(m.assigned, m.revoking) {
		g.holders[e.ID] = append(g.holders[e.ID], holder{m, e.Role})
	}
}

// unindex reverses index.
func (g *group) unindex(m *member) {
	if m.instanceID != nil && g.static[*m.instanceID] == m {
		delete(g.static, *m.instanceID)
	}
	for _, e := range slices.Concat(m.assigned, m.revoking) {
		if g.holders[e.ID] = slices.DeleteFunc(g.holders[e.ID], func(h holder) bool { return h.member == m }); len(g.holders[e.ID]) == 0 {
			delete(g.holders, e.ID)
		}
	}
}

// setAssignment changes and records a member's current assignment.
func (g *group) setAssignment(m *member, a memberAssignment) {
	g.unindex(m)
	m.memberAssignment = a
	g.index(m)
	g.Record(g.assignmentRecord(m))
	g.watchRevocation(m)
}

// watchRevocation limits the time for which a member may keep revoked tasks.
func (g *group) watchRevocation(m *member) {
	if len(m.revoking) > 0 {
		g.After(&m.revocation, core.Millis(m.rebalanceTimeoutMs))
	} else {
		m.revocation.Stop()
	}
}

// drop deletes a member and its records.
func (g *group) drop(m *member) {
	g.Record(coord.Record{Key: codec.Key(typeAssignment, g.id, m.id)})
	g.Record(targetFormat().MemberTombstone(g.id, m.id))
	g.Record(coord.Record{Key: codec.Key(typeMember, g.id, m.id)})
	m.stopTimers()
	g.unindex(m)
	delete(g.members, m.id)
	delete(g.target.Members, m.id)
}

// remove removes a member from the group and starts a rebalance.
func (g *group) remove(m *member, reason string) {
	g.Emit(core.MemberRemoved{Group: g.id, Member: m.id, Generation: g.epoch, Reason: reason})
	g.drop(m)
	g.advance("a member was removed")
	if m.endpoint != nil {
		g.endpointEpoch++
	}
	if len(g.members) == 0 {
		g.shutdownBy = ""
		g.target.Epoch, g.target.ComputedAt = g.epoch, 0
		g.Record(targetFormat().MetadataRecord(g.id, &g.target))
		g.Emit(core.GroupEmptied{Group: g.id, Generation: g.epoch})
	}
}

// replace gives the tasks of a static member that has left to its successor m. The records are
// atomic, because the group epoch does not advance.
func (g *group) replace(old, m *member) {
	target := g.target.Members[old.id]
	g.drop(old)
	g.members[m.id], m.warmingSince = m, g.Now.Mono
	g.target.Set(m.id, target)
	g.Record(g.memberRecord(m.id, &m.memberMetadata))
	g.Record(targetFormat().MemberRecord(g.id, m.id, target))
	g.setAssignment(m, m.memberAssignment)
}
