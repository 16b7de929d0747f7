package truth

import (
	"bytes"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/simhook/probe"
)

// This file checks that the members of a group share its work correctly. Clients notice a second owner
// or a missing owner only if that state lasts.

// activeTask starts the name of an active task in a probe.Partition.
const activeTask = "0/"

// checkGroups checks the groups that a batch of a coordinator changes. A failover may follow any batch.
func (r *replica) checkGroups(b *batch) {
	p, c := r.p, &r.p.groups
	if p.Topic != offsetsTopic || !r.readable() {
		return
	}
	var changed []string
	for i := range b.records {
		if kind, id, _ := groupKeyOf(&b.records[i]); kind >= recordClassicGroup && !slices.Contains(changed, id) {
			changed = append(changed, id)
		}
	}
	if len(changed) == 0 {
		return
	}
	c.advance(offsetsTopic, b.previous())
	before := maps.Clone(c.Groups)
	c.advance(offsetsTopic, b)
	p.ledger.checks["groups"]++
	for _, id := range changed {
		r.noteEpoch(id, before[id], c.Groups[id])
		if why := flawOf(before[id], c.Groups[id]); why != "" {
			p.violation("group-state", "n%d logs at offset %d that in the %s group %q, %s", r.Node, b.base, c.Groups[id].Type, id, why)
		}
	}
}

// flawOf describes an invalid state of a group, or returns "". It uses only the type and the epoch of
// the previous state.
func flawOf(before, g probe.Group) string {
	if g.Type == before.Type && g.Epoch < before.Epoch {
		return fmt.Sprintf("the epoch falls from %d to %d", before.Epoch, g.Epoch)
	}
	instances, owners := map[string]string{}, map[probe.Partition]string{}
	for _, id := range slices.Sorted(maps.Keys(g.Members)) {
		m := g.Members[id]
		if other, taken := instances[m.Instance]; taken && m.Instance != "" {
			return fmt.Sprintf("%q and %q have the instance ID %q", other, id, m.Instance)
		}
		if instances[m.Instance] = id; m.Epoch > g.Epoch {
			return fmt.Sprintf("%q has epoch %d, but the group has %d", id, m.Epoch, g.Epoch)
		}
		for _, held := range slices.Concat(m.Assigned, m.Revoking) {
			exclusive := g.Type == consumerGroup || strings.HasPrefix(held.Topic, activeTask)
			if other, taken := owners[held]; taken && exclusive {
				return fmt.Sprintf("%q and %q own %s%x-%d", other, id, held.Topic, held.TopicID, held.Index)
			}
			owners[held] = id
		}
	}
	return ""
}

// generation is what the leader of a classic group has learned and decided in one generation.
type generation struct {
	number   int32
	leader   string
	members  []kmsg.JoinGroupResponseMember
	assigned []kmsg.SyncGroupRequestGroupAssignment // nil until the leader syncs
}

// noteLeader records the members that the leader of a classic group receives.
func (t *tenure) noteLeader(group string, resp *kmsg.JoinGroupResponse) {
	if resp.ErrorCode != 0 || len(resp.Members) == 0 || resp.SkipAssignment {
		return
	}
	if old := t.generations[group]; old == nil || old.number != resp.Generation || old.leader != resp.MemberID {
		t.generations[group] = &generation{number: resp.Generation, leader: resp.MemberID, members: slices.Clone(resp.Members)}
	}
}

// noteAssignment records the first assignment that the leader of a classic group sends.
func (t *tenure) noteAssignment(req *kmsg.SyncGroupRequest) {
	if g := t.generations[req.Group]; g != nil && g.number == req.Generation && g.leader == req.MemberID && g.assigned == nil {
		for _, a := range req.GroupAssignment {
			g.assigned = append(g.assigned, kmsg.SyncGroupRequestGroupAssignment{MemberID: a.MemberID, MemberAssignment: bytes.Clone(a.MemberAssignment)})
		}
	}
}

// wrongSync is like wrongBeat for a sync. A member must receive what the leader has assigned to it, or to
// the static member that it has replaced.
func (t *tenure) wrongSync(h *handled, req *kmsg.SyncGroupRequest, resp *kmsg.SyncGroupResponse) string {
	g := h.generation
	if g == nil || g.number != req.Generation {
		g = t.generations[req.Group]
	}
	if resp.ErrorCode != 0 || g == nil || g.number != req.Generation || h.Groups[req.Group].Type == consumerGroup {
		return ""
	}
	i := slices.IndexFunc(g.members, func(m kmsg.JoinGroupResponseMember) bool {
		return m.MemberID == req.MemberID || req.InstanceID != nil && text(m.InstanceID) == *req.InstanceID
	})
	if i < 0 {
		return fmt.Sprintf("%q syncs in generation %d of group %q, whose leader does not know that member", req.MemberID, g.number, req.Group)
	}
	for _, a := range g.assigned {
		if a.MemberID == g.members[i].MemberID && !bytes.Equal(a.MemberAssignment, resp.MemberAssignment) {
			return fmt.Sprintf("%q gets the assignment %x in generation %d of group %q, but the leader has assigned %x", req.MemberID, resp.MemberAssignment, g.number, req.Group, a.MemberAssignment)
		}
	}
	return ""
}
