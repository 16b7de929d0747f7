package share

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/coordinator/group/internal/core"
	"github.com/moldau/moldau/broker/coordinator/group/internal/modern"
	"github.com/moldau/moldau/broker/coordinator/share/state"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/partition/coord"
)

// unknownPartition is Kafka's message for UNKNOWN_TOPIC_OR_PARTITION.
const unknownPartition = "This server does not host this topic-partition."

// idle returns the group with the given ID if it has no members and no request in flight. If a
// request is in flight, req is handled again after it, and both results are zero.
func (t *Type) idle(req coord.Request, id string) (*group, failure) {
	switch g := t.find(id); {
	case id == "" || len(id) > core.StringMax:
		return nil, failure{code: kafka.ErrInvalidGroupID}
	case g == nil:
		return nil, t.notFound("Group", id)
	case len(g.members) > 0:
		return nil, failure{kafka.ErrNonEmptyGroup, "The group is not empty."}
	case !g.busy:
		return g, failure{}
	case len(g.queued) >= queuedMax:
		return nil, failure{code: kafka.ErrCoordinatorNotAvailable}
	default:
		g.queued = append(g.queued, func() {
			if !t.Handle(&req) { // a deletion of a group that has been deleted since
				t.replyDeleted(&req, id, kafka.ErrGroupIDNotFound)
			}
		})
		return nil, failure{}
	}
}

// alterOffsets handles AlterShareGroupOffsets (key 91). It creates a missing group. The new group
// epoch becomes the state epoch, which fences leaders that still have the old state.
func (t *Type) alterOffsets(req coord.Request, r *kmsg.AlterShareGroupOffsetsRequest) {
	resp := kmsg.NewPtrAlterShareGroupOffsetsResponse()
	g, f := t.idle(req, r.GroupID)
	if f.code == kafka.ErrGroupIDNotFound && t.Groups.Find(r.GroupID) == nil {
		g, f = t.create(r.GroupID), failure{}
	}
	if g == nil {
		if resp.ErrorCode, resp.ErrorMessage = f.fields(); f.code != kafka.ErrNone {
			t.ReplyCommitted(&req, resp)
		}
		return
	}
	g.advance()
	var ops []state.Op
	var outs []*kmsg.AlterShareGroupOffsetsResponseTopicPartition
	var list []modern.Partition
	seen := map[modern.Partition]bool{}
	for _, topic := range r.Topics {
		id, _ := t.Cluster.ID(topic.Topic)
		out := make([]kmsg.AlterShareGroupOffsetsResponseTopicPartition, len(topic.Partitions))
		for i, asked := range topic.Partitions {
			out[i].Partition = asked.Partition
			switch p := (modern.Partition{Topic: id, Index: asked.Partition}); {
			case p.Index < 0 || int(p.Index) >= t.Cluster.Partitions(topic.Topic):
				out[i].ErrorCode, out[i].ErrorMessage = failure{kafka.ErrUnknownTopicOrPartition, unknownPartition}.fields()
			case seen[p] || asked.StartOffset < state.None || asked.StartOffset > offsetMax:
				out[i].ErrorCode, out[i].ErrorMessage = failure{kafka.ErrInvalidRequest, "the partition is listed twice or its start offset is invalid"}.fields()
			default:
				op := g.op(kmsg.InitializeShareGroupState, p)
				op.Start, seen[p] = asked.StartOffset, true
				ops, outs, list = append(ops, op), append(outs, &out[i]), append(list, p)
			}
		}
		resp.Topics = append(resp.Topics, kmsg.AlterShareGroupOffsetsResponseTopic{Topic: topic.Topic, TopicID: id, Partitions: out})
	}
	started := g.begin(modern.NewAssignment(list), ops, func(results []state.Result) {
		g.finishEach(ops, results)
		for i, result := range results {
			outs[i].ErrorCode, outs[i].ErrorMessage = failure{result.Code, result.Message}.fields()
		}
		t.ReplyCommitted(&req, resp)
	})
	if !started {
		resp.ErrorCode, resp.ErrorMessage = failure{kafka.ErrInvalidRequest, "the group's partitions exceed max.message.bytes of " + kafka.OffsetsTopicName}.fields()
		resp.Topics = nil
		t.ReplyCommitted(&req, resp)
	}
}

// offsetMax is the highest start offset that can be set.
const offsetMax = 1 << 61

// finishEach is like finish, but it records each successful partition regardless of the others.
func (g *group) finishEach(ops []state.Op, results []state.Result) {
	var succeeded []state.Op
	for i, r := range results {
		if r.Code == kafka.ErrNone {
			succeeded = append(succeeded, ops[i])
		}
	}
	g.finish(succeeded, nil, kafka.ErrNone)
}

// deleteOffsets handles DeleteShareGroupOffsets (key 92).
func (t *Type) deleteOffsets(req coord.Request, r *kmsg.DeleteShareGroupOffsetsRequest) {
	resp := kmsg.NewPtrDeleteShareGroupOffsetsResponse()
	g, f := t.idle(req, r.GroupID)
	if g == nil {
		if resp.ErrorCode, resp.ErrorMessage = f.fields(); f.code != kafka.ErrNone {
			t.ReplyCommitted(&req, resp)
		}
		return
	}
	ids := map[kafka.UUID]bool{}
	for _, topic := range r.Topics {
		out := kmsg.DeleteShareGroupOffsetsResponseTopic{Topic: topic.Topic}
		switch id, exists := t.Cluster.ID(topic.Topic); {
		case !exists:
			out.ErrorCode, out.ErrorMessage = failure{kafka.ErrUnknownTopicOrPartition, unknownPartition}.fields()
		case g.parts.names[id] == "":
			out.ErrorCode, out.ErrorMessage = failure{kafka.ErrUnknownTopicOrPartition, "There is no offset information to delete."}.fields()
		default:
			out.TopicID, ids[id] = id, true
		}
		resp.Topics = append(resp.Topics, out)
	}
	g.deleteState(func(id kafka.UUID) bool { return ids[id] }, func(failed map[kafka.UUID]kafka.ErrorCode) {
		for i := range resp.Topics {
			if code, ok := failed[resp.Topics[i].TopicID]; ok {
				resp.Topics[i].ErrorCode = int16(code)
			}
		}
		t.ReplyCommitted(&req, resp)
	})
}

// deleteGroup handles DeleteGroups (key 42) for a share group.
func (t *Type) deleteGroup(req coord.Request, id string) {
	g, f := t.idle(req, id)
	if g == nil {
		if f.code != kafka.ErrNone {
			t.replyDeleted(&req, id, f.code)
		}
		return
	}
	g.deleteState(func(kafka.UUID) bool { return true }, func(failed map[kafka.UUID]kafka.ErrorCode) {
		switch {
		case len(failed) > 0:
			t.replyDeleted(&req, id, kafka.ErrCoordinatorNotAvailable)
		case !t.TakeOver(id, core.TypeShare): // a member has joined
			t.replyDeleted(&req, id, kafka.ErrNonEmptyGroup)
		default:
			t.Emit(core.GroupDeleted{Group: id, Reason: "deleted by request"})
			t.replyDeleted(&req, id, kafka.ErrNone)
		}
	})
}

func (t *Type) replyDeleted(req *coord.Request, id string, code kafka.ErrorCode) {
	t.ReplyCommitted(req, &kmsg.DeleteGroupsResponse{Groups: []kmsg.DeleteGroupsResponseGroup{{Group: id, ErrorCode: int16(code)}}})
}

// deleteState deletes the state of the selected topics. done receives the topics that failed.
func (g *group) deleteState(selected func(kafka.UUID) bool, done func(failed map[kafka.UUID]kafka.ErrorCode)) {
	ids := slices.DeleteFunc(g.parts.ids(), func(id kafka.UUID) bool { return !selected(id) })
	if len(ids) == 0 {
		done(nil)
		return
	}
	var ops []state.Op
	for _, id := range ids {
		name, _ := g.t.Cluster.Name(id)
		for index := range int32(g.t.Cluster.Partitions(name)) {
			ops = append(ops, g.op(kmsg.DeleteShareGroupState, modern.Partition{Topic: id, Index: index}))
		}
	}
	g.set(g.parts.without(selected, true))
	g.send(ops, func(results []state.Result) {
		failed := map[kafka.UUID]kafka.ErrorCode{}
		for i, r := range results {
			if r.Code != kafka.ErrNone && r.Code != kafka.ErrUnknownTopicOrPartition {
				failed[ops[i].Key.Topic] = r.Code
			}
		}
		g.set(g.parts.without(func(id kafka.UUID) bool { return selected(id) && failed[id] == kafka.ErrNone }, false))
		done(failed)
	})
}
