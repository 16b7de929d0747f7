package classic

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/partition/coord"
	"github.com/moldau/moldau/internal/simhook/mark"
)

// replaceStatic replaces the static member former with a restarted instance whose member ID is id.
// Requests that are still waiting under the old ID are fenced.
//
// If the group is stable and its protocol is unchanged, the other members are not affected. The new
// member is written to the log and keeps the assignment (KIP-345).
func (m *Type) replaceStatic(g *Group, former *member, id string, req *coord.Request, r *kmsg.JoinGroupRequest) {
	if former.join != nil {
		m.Reply(former.join, joinError(former.id, kafka.ErrFencedInstanceID))
		former.join = nil
		g.awaitingJoin--
	}
	if former.sync != nil {
		m.Reply(former.sync, syncError(kafka.ErrFencedInstanceID))
		former.sync = nil
	}
	leader := g.leader
	mark.Hit("group.static-member-replaced")
	mb := g.rename(former, id)
	m.touch(mb)
	g.updateMember(mb, r)
	if g.state != Stable || g.selectProtocol() != *g.protocol {
		m.awaitJoin(g, mb, req)
		if g.state == PreparingRebalance {
			m.maybeCompleteJoin(g)
			return
		}
		m.prepareRebalance(g, "a static member rejoined")
		return
	}
	rec := g.Record()
	if !m.WithinLimit(rec) {
		m.awaitJoin(g, mb, req)
		m.prepareRebalance(g, "the group record with the rejoined static member exceeds max.message.bytes")
		return
	}
	g.subscribed = g.subscribedTopics()
	m.Record(rec)
	resp := joinResponse(g, mb)
	if r.Version >= 9 {
		resp.SkipAssignment = mb.id == g.leader
	} else {
		// An older client would compute a new assignment if it were the leader. The response names
		// the previous leader ID, so the client acts as a follower.
		resp.LeaderID, resp.Members = leader, nil
	}
	m.ReplyCommitted(req, resp)
}

// rename gives a static member a new ID and keeps its position in the member list.
func (g *Group) rename(former *member, id string) *member {
	former.session.Stop()
	mb := *former
	mb.id = id
	mb.session = g.m.sessionTimer(g, id)
	for i := range g.members {
		if g.members[i] == former {
			g.members[i] = &mb
		}
	}
	delete(g.byID, former.id)
	g.byID[id] = &mb
	g.static[*mb.instanceID] = id
	if g.leader == former.id {
		g.leader = id
	}
	return &mb
}
