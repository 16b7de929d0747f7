package group

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/coordinator/group/internal/core"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/partition/coord"
	"github.com/moldau/moldau/internal/simhook/mark"
)

// handleDelete handles DeleteGroups (key 42), versions 0 to 3. It deletes groups without members,
// together with their offsets. The deletion may take several batches, and the response is sent with
// the last batch.
func (m *Machine) handleDelete(req *coord.Request, r *kmsg.DeleteGroupsRequest) {
	m.queue(&deleteJob{req: *req, groups: r.Groups, resp: kmsg.NewPtrDeleteGroupsResponse()})
	m.step.RunJobs()
}

// deleteJob is a DeleteGroups request in progress.
type deleteJob struct {
	req    coord.Request
	groups []string // remaining groups
	resp   *kmsg.DeleteGroupsResponse
}

func (j *deleteJob) step(m *Machine) bool {
	for len(j.groups) > 0 {
		code := kafka.ErrNone
		switch g := m.groups[j.groups[0]]; {
		case g == nil:
			code = kafka.ErrGroupIDNotFound
		case g.CheckDelete() != kafka.ErrNone:
			code = g.CheckDelete()
		case !m.dropOffsets(g) || !m.dropGroup(g, "deleted by request"):
			return false
		}
		j.resp.Groups = append(j.resp.Groups, kmsg.DeleteGroupsResponseGroup{Group: j.groups[0], ErrorCode: int16(code)})
		j.groups = j.groups[1:]
	}
	m.step.ReplyCommitted(&j.req, j.resp)
	return true
}

// dropOffsets removes all offsets of a group, including the pending offsets of open transactions.
// Otherwise a transaction that commits later would recreate the group after the log cleaner has
// removed the group's tombstone. It returns false if the outcome is full.
func (m *Machine) dropOffsets(g *group) bool {
	for len(g.offsets) > 0 {
		ti := len(g.offsets) - 1
		t := g.offsets[ti]
		if !m.dropOffset(g, ti, len(t.partitions)-1) {
			return false
		}
	}
	for i := range g.openTxns {
		u := &g.openTxns[i]
		for len(u.offsets) > 0 {
			if !m.writeTombstone(g, u.offsets[0].topic, u.offsets[0].partition) {
				return false
			}
		}
	}
	return true
}

// dropOffset removes the offset at the given topic and partition indexes, if its tombstone fits
// into the outcome.
func (m *Machine) dropOffset(g *group, ti, pi int) bool {
	t := g.offsets[ti]
	if !m.writeTombstone(g, t.name, t.partitions[pi].partition) {
		return false
	}
	m.removeOffsetAt(g, ti, pi)
	return true
}

// writeTombstone writes the tombstone of a partition's offset, if it fits into the outcome. The
// tombstone also discards the partition's pending transactional offsets, as it does during a load.
func (m *Machine) writeTombstone(g *group, topic string, partition int32) bool {
	rec := offsetTombstone(g.id, topic, partition)
	if !m.step.HasRoom(m.step.SizeOf(rec)) {
		return false
	}
	m.step.Record(rec)
	mark.Hit("group.offset-removed")
	g.supersede(topic, partition, newest)
	return true
}

// dropGroup removes an empty group without offsets, if its first tombstone fits into the outcome.
func (m *Machine) dropGroup(g *group, reason string) bool {
	tombstones := g.Tombstones()
	if !m.step.HasRoom(m.step.SizeOf(tombstones[0])) {
		return false
	}
	for _, rec := range tombstones {
		m.step.Checkpoint()
		m.step.Record(rec)
	}
	mark.Hit("group.removed")
	m.step.Groups.Remove(g.id)
	m.step.Emit(core.GroupDeleted{Group: g.id, Reason: reason})
	return true
}
