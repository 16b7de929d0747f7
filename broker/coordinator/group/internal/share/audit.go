package share

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/coordinator/group/internal/core"
	"github.com/moldau/moldau/broker/coordinator/group/internal/modern"
	"github.com/moldau/moldau/broker/kafka"
)

// Stored implements core.AuditedGroup.
func (g *group) Stored() ([]any, bool) {
	out := []any{core.TypeShare, g.epoch, g.hash, max(g.target.Epoch, modern.EpochInitial), g.target.ComputedAt, g.parts, g.target.Snapshot().Members}
	for _, id := range modern.SortedKeys(g.members) {
		m := g.members[id]
		out = append(out, m.id, m.rack, m.clientID, m.clientHost, m.topics, m.epoch, m.previous, m.assigned)
	}
	return out, true
}

// View implements core.AuditedGroup.
func (g *group) View() core.View {
	v := core.View{Listing: core.Listing{Type: "share", ProtocolType: "share", State: "Empty"}, Members: map[string]core.MemberView{}, Busy: g.busy}
	for _, id := range modern.SortedKeys(g.members) {
		m := g.members[id]
		v.State, v.Members[id], v.Timers, v.Topics = "Stable", core.MemberView{Epoch: m.epoch}, append(v.Timers, &m.session), append(v.Topics, m.topics...)
	}
	slices.Sort(v.Topics)
	v.Topics = slices.Compact(v.Topics)
	return v
}

// AuditState implements core.AuditedGroup.
func (g *group) AuditState() {
	for _, m := range g.members { //det:ok only checks
		core.Require(g.id, m.session.Armed(), "a member has a session")
	}
	core.Require(g.id, g.busy || len(g.queued) == 0, "requests wait only for the share coordinators")
	core.Require(g.id, !slices.ContainsFunc(g.parts.initializing, g.parts.initialized.Contains), "a partition is initialized once")
	for _, p := range slices.Concat(g.parts.initializing, g.parts.initialized) {
		_, named := g.parts.names[p.Topic]
		core.Require(g.id, named, "each topic with state is listed")
	}
}

// AuditReply compares a response with the request and the group.
func (t *Type) AuditReply(req kmsg.Request, resp kmsg.Response) {
	switch r := resp.(type) {
	case *kmsg.ShareGroupDescribeResponse:
		ids := req.(*kmsg.ShareGroupDescribeRequest).GroupIDs
		core.Want("", "the number of described groups", len(r.Groups), len(ids))
		for i, id := range ids {
			t.auditDescribed(id, r.Groups[i])
		}
	case *kmsg.DescribeShareGroupOffsetsResponse:
		for i, asked := range req.(*kmsg.DescribeShareGroupOffsetsRequest).Groups {
			var got, want modern.Assignment
			for _, topic := range r.Groups[i].Topics {
				for _, p := range topic.Partitions {
					got = got.Append(topic.TopicID, []int32{p.Partition})
				}
			}
			if g := t.find(asked.GroupID); g != nil {
				want = g.parts.initialized.Existing(t.Cluster)
			}
			core.Want(asked.GroupID, "the list of share partitions", modern.NewAssignment(got), want)
		}
	case *kmsg.AlterShareGroupOffsetsResponse:
		asked := req.(*kmsg.AlterShareGroupOffsetsRequest)
		for i := 0; r.ErrorCode == 0 && i < len(asked.Topics); i++ {
			for j, p := range asked.Topics[i].Partitions {
				got := r.Topics[i].Partitions[j]
				core.Want(asked.GroupID, "an altered partition", got.Partition, p.Partition)
				core.Require(asked.GroupID, got.ErrorCode != 0 || p.Partition >= 0 && p.StartOffset >= -1 && r.Topics[i].TopicID != [16]byte{}, "an invalid start offset is rejected")
			}
		}
	case *kmsg.DeleteShareGroupOffsetsResponse:
		asked := req.(*kmsg.DeleteShareGroupOffsetsRequest)
		for i := 0; r.ErrorCode == 0 && i < len(asked.Topics); i++ {
			core.Require(asked.GroupID, r.Topics[i].ErrorCode != 0 || r.Topics[i].TopicID != [16]byte{}, "a topic without offsets is rejected")
		}
	}
}

func (t *Type) auditDescribed(id string, got kmsg.ShareGroupDescribeResponseGroup) {
	g := t.find(id)
	if g == nil {
		core.Require(id, got.GroupID == id && got.ErrorCode != 0 && (id == "" || got.ErrorCode == int16(kafka.ErrGroupIDNotFound)), "a missing group is not described")
		return
	}
	core.Want(id, "the description", []any{got.GroupID, got.ErrorCode, got.GroupState, got.GroupEpoch, got.AssignmentEpoch, len(got.Members)},
		[]any{id, 0, g.View().State, g.epoch, g.target.Epoch, len(g.members)})
	for _, one := range got.Members {
		var assigned modern.Assignment
		for _, topic := range one.Assignment.TopicPartitions {
			assigned = assigned.Append(topic.TopicID, topic.Partitions)
		}
		m := g.members[one.MemberID]
		core.Want(id, "the description of a member", []any{one.RackID, one.MemberEpoch, one.SubscribedTopicNames, assigned}, []any{m.rack, m.epoch, m.topics, m.assigned.Existing(t.Cluster)})
	}
}

// auditTarget checks a new target against the guarantees of Kafka's simple assignor.
func (g *group) auditTarget(previous map[string]modern.Assignment) {
	ids, topics := modern.SortedKeys(g.members), g.View().Topics
	core.Want(g.id, "the list of members in a target", modern.SortedKeys(g.target.Members), ids)
	subscribers := func(name string) []string {
		return slices.DeleteFunc(slices.Clone(ids), func(id string) bool { return !slices.Contains(g.members[id].topics, name) })
	}
	pools, total := [][]string{topics}, 0
	if slices.ContainsFunc(topics, func(name string) bool { return len(subscribers(name)) < len(ids) }) {
		pools = slices.Collect(slices.Chunk(topics, 1))
	}
	for _, pool := range pools {
		if parts := modern.PartitionsOf(g.t.Cluster, pool).Filter(g.parts.initialized.Contains); len(parts) > 0 {
			total += g.auditPool(parts, subscribers(pool[0]), previous)
		}
	}
	for _, id := range ids {
		total -= len(g.target.Members[id])
	}
	core.Require(g.id, total == 0, "a target has only initialized partitions of subscribed topics")
}

// auditPool checks how members share partitions, and returns the number of their shares.
func (g *group) auditPool(parts modern.Assignment, ids []string, previous map[string]modern.Assignment) int {
	holders, before := map[modern.Partition]int{}, map[modern.Partition]int{}
	for _, id := range ids {
		for _, p := range previous[id] {
			before[p]++
		}
	}
	sharing := 1 + (len(ids)-1)/len(parts)
	quota := len(parts) * sharing / len(ids)
	for _, id := range ids {
		own := g.target.Members[id].Filter(parts.Contains)
		for _, p := range own {
			holders[p]++
		}
		core.Require(g.id, len(own) == quota || len(own) == quota+1, "the members have even shares")
		uncontested := previous[id].Filter(func(p modern.Partition) bool { return parts.Contains(p) && before[p] <= sharing })
		core.Require(g.id, len(own.Filter(previous[id].Contains)) >= min(quota, len(uncontested)), "a member keeps its partitions")
	}
	for _, p := range parts {
		core.Want(g.id, "the number of members with a partition", holders[p], sharing)
	}
	return len(parts) * sharing
}
