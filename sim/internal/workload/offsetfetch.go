package workload

import (
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/linearizability/history"
	"github.com/moldau/moldau/sim/internal/actor"
)

// offsetQuery is a query for one group's committed offsets at some cursors.
type offsetQuery struct {
	of      *member
	cursors []*actor.Cursor
	all     bool // request all committed offsets instead of listing partitions
	ops     []*history.Op
}

// fetchOffsets requests the committed offsets for some cursors.
func (m *member) fetchOffsets(asking []*actor.Cursor) {
	m.queryOffsets([]*offsetQuery{{of: m, cursors: asking}})
}

// queryOffsets requests the offsets of one or more groups from the coordinator of m.
func (m *member) queryOffsets(about []*offsetQuery) {
	l := m.toCoordinator()
	if l == nil {
		return
	}
	req := m.offsetFetchRequest(about, l.Node)
	var ops []*history.Op
	for _, q := range about {
		ops = append(ops, q.ops...)
	}
	call := m.submit(l, req, ops...)
	if call.Err != nil {
		return
	}
	groups := groupsIn(call.Resp.(*kmsg.OffsetFetchResponse), m.Group)
	for _, q := range about {
		i := slices.IndexFunc(groups, func(g kmsg.OffsetFetchResponseGroup) bool { return g.Group == q.of.Group })
		for j, at := range q.cursors {
			if i < 0 {
				m.fetcher.Mismatch(q.ops[j], call)
				continue
			}
			q.take(&groups[i], at, q.ops[j], call)
		}
	}
}

// offsetFetchRequest builds the request and its operations.
func (m *member) offsetFetchRequest(about []*offsetQuery, node int32) *kmsg.OffsetFetchRequest {
	req := kmsg.NewPtrOffsetFetchRequest()
	least := int16(actor.AnyVersion)
	if slices.ContainsFunc(about, func(q *offsetQuery) bool { return q.all }) {
		least = actor.OffsetFetchAll
	}
	if len(about) > 1 {
		least = actor.OffsetFetchGroups
	}
	if m.work != nil {
		least = max(least, actor.OffsetFetchStable) // do not resume from an offset that an open transaction may change
	}
	m.fetcher.SetVersion(req, least)
	req.RequireStable = m.work != nil || m.env.Rand.IntN(2) == 0
	travel := m.env.Recorder.NewRequest()
	for _, q := range about {
		group := kmsg.NewOffsetFetchRequestGroup()
		group.Group = q.of.Group
		for _, at := range q.cursors {
			op := q.of.offsetOp(history.KindFetchOffset, at, node, travel)
			op.Offset.Stable = req.RequireStable && req.Version >= actor.OffsetFetchStable
			q.ops = append(q.ops, op)
			if q.all {
				continue
			}
			t := actor.FindOrAdd(&group.Topics, kmsg.OffsetFetchRequestGroupTopic{Topic: at.Topic.Spec.Name, TopicID: at.Topic.ID},
				func(t kmsg.OffsetFetchRequestGroupTopic) bool { return t.TopicID == at.Topic.ID })
			t.Partitions = append(t.Partitions, at.Number)
		}
		req.Groups = append(req.Groups, group)
	}
	req.Group = req.Groups[0].Group // older versions support only one group
	for _, t := range req.Groups[0].Topics {
		req.Topics = append(req.Topics, kmsg.OffsetFetchRequestTopic{Topic: t.Topic, Partitions: t.Partitions})
	}
	return req
}

// groupsIn returns the groups in a response. Older versions contain only the requested group,
// without its name.
func groupsIn(resp *kmsg.OffsetFetchResponse, asked string) []kmsg.OffsetFetchResponseGroup {
	if resp.Version >= actor.OffsetFetchGroups {
		return resp.Groups
	}
	group := kmsg.OffsetFetchResponseGroup{Group: asked, ErrorCode: resp.ErrorCode}
	for i := range resp.Topics {
		t := kmsg.OffsetFetchResponseGroupTopic{Topic: resp.Topics[i].Topic}
		for _, p := range resp.Topics[i].Partitions {
			t.Partitions = append(t.Partitions, kmsg.OffsetFetchResponseGroupTopicPartition(p))
		}
		group.Topics = append(group.Topics, t)
	}
	return []kmsg.OffsetFetchResponseGroup{group}
}

// take processes the response for one cursor. If all offsets were requested, a missing partition
// has no committed offset.
func (q *offsetQuery) take(group *kmsg.OffsetFetchResponseGroup, at *actor.Cursor, op *history.Op, call *actor.Call) {
	m := q.of
	p := committedAt(group, at, call.Resp.GetVersion() >= actor.OffsetFetchByID)
	code := group.ErrorCode
	switch {
	case code != 0:
	case p != nil:
		code = p.ErrorCode
	case !q.all:
		m.env.Recorder.Fail(m.env.Name, fmt.Sprintf("the OffsetFetch response omits %s", at))
		m.env.Recorder.End(op, history.OutcomeFailed, 0, call.At)
		return
	}
	if code == 0 {
		at.Asked, at.Position = true, history.Unknown
		if p != nil {
			at.Position = p.Offset
			if p.Metadata != nil {
				op.Offset.Metadata = withEpoch(call.Resp.GetVersion(), p.LeaderEpoch, *p.Metadata)
			}
		}
		op.Offset.Value = at.Position
	}
	m.fetcher.NoteCoordinator(op)
	m.env.Recorder.Answered(op, code, call.At)
	m.handleCode(code)
}

// committedAt returns a cursor's entry in a response, or nil.
func committedAt(group *kmsg.OffsetFetchResponseGroup, at *actor.Cursor, byID bool) *kmsg.OffsetFetchResponseGroupTopicPartition {
	for i := range group.Topics {
		t := &group.Topics[i]
		if byID && t.TopicID != at.Topic.ID || !byID && t.Topic != at.Topic.Spec.Name {
			continue
		}
		for j := range t.Partitions {
			if t.Partitions[j].Partition == at.Number {
				return &t.Partitions[j]
			}
		}
	}
	return nil
}
