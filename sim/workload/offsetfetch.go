package workload

import (
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/linearizability/history"
)

// offsetQuery is a query for one group's committed offsets at some cursors.
type offsetQuery struct {
	of      *member
	cursors []*cursor
	all     bool // request all committed offsets instead of listing partitions
	ops     []*history.Op
}

// fetchOffsets requests the committed offsets for some cursors.
func (m *member) fetchOffsets(asking []*cursor) {
	m.queryOffsets([]*offsetQuery{{of: m, cursors: asking}})
}

// queryOffsets requests the offsets of one or more groups from the coordinator of m.
func (m *member) queryOffsets(about []*offsetQuery) {
	l := m.toCoordinator()
	if l == nil {
		return
	}
	req := m.offsetFetchRequest(about, l.node)
	for _, q := range about {
		for _, op := range q.ops {
			m.env.Recorder.Begin(op)
		}
	}
	call := l.roundTrip(req, m.Timeout)
	if call.err != nil {
		for _, q := range about {
			for _, op := range q.ops {
				m.env.Recorder.End(op, history.OutcomeFailed, 0, call.at)
			}
		}
		m.fetcher.failed(call.err)
		m.coordinator = anyNode
		return
	}
	m.fetcher.succeeded()
	groups := groupsIn(call.resp.(*kmsg.OffsetFetchResponse), m.Group)
	for _, q := range about {
		i := slices.IndexFunc(groups, func(g kmsg.OffsetFetchResponseGroup) bool { return g.Group == q.of.Group })
		for j, at := range q.cursors {
			if i < 0 {
				m.fetcher.mismatch(q.ops[j], call)
				continue
			}
			q.take(&groups[i], at, q.ops[j], call)
		}
	}
}

// offsetFetchRequest builds the request and its operations.
func (m *member) offsetFetchRequest(about []*offsetQuery, node int32) *kmsg.OffsetFetchRequest {
	req := kmsg.NewPtrOffsetFetchRequest()
	least := int16(anyVersion)
	if slices.ContainsFunc(about, func(q *offsetQuery) bool { return q.all }) {
		least = offsetFetchAll
	}
	if len(about) > 1 {
		least = offsetFetchGroups
	}
	if m.work != nil {
		least = max(least, offsetFetchStable) // do not resume from an offset that an open transaction may change
	}
	m.fetcher.setVersion(req, least)
	req.RequireStable = m.work != nil || m.env.Rand.IntN(2) == 0
	travel := m.env.Recorder.NewRequest()
	for _, q := range about {
		group := kmsg.NewOffsetFetchRequestGroup()
		group.Group = q.of.Group
		for _, at := range q.cursors {
			op := q.of.offsetOp(history.KindFetchOffset, at, node, travel)
			op.Offset.Stable = req.RequireStable && req.Version >= offsetFetchStable
			q.ops = append(q.ops, op)
			if q.all {
				continue
			}
			i := slices.IndexFunc(group.Topics, func(t kmsg.OffsetFetchRequestGroupTopic) bool { return t.TopicID == at.topic.ID })
			if i < 0 {
				t := kmsg.NewOffsetFetchRequestGroupTopic()
				t.Topic, t.TopicID = at.topic.Spec.Name, at.topic.ID
				i = len(group.Topics)
				group.Topics = append(group.Topics, t)
			}
			group.Topics[i].Partitions = append(group.Topics[i].Partitions, at.number)
		}
		req.Groups = append(req.Groups, group)
	}
	req.Group = req.Groups[0].Group // older versions support only one group
	for _, t := range req.Groups[0].Topics {
		one := kmsg.NewOffsetFetchRequestTopic()
		one.Topic, one.Partitions = t.Topic, t.Partitions
		req.Topics = append(req.Topics, one)
	}
	return req
}

// groupsIn returns the groups in a response. Older versions contain only the requested group,
// without its name.
func groupsIn(resp *kmsg.OffsetFetchResponse, asked string) []kmsg.OffsetFetchResponseGroup {
	if resp.Version >= offsetFetchGroups {
		return resp.Groups
	}
	group := kmsg.NewOffsetFetchResponseGroup()
	group.Group, group.ErrorCode = asked, resp.ErrorCode
	for i := range resp.Topics {
		t := kmsg.NewOffsetFetchResponseGroupTopic()
		t.Topic = resp.Topics[i].Topic
		for _, p := range resp.Topics[i].Partitions {
			one := kmsg.NewOffsetFetchResponseGroupTopicPartition()
			one.Partition, one.Offset, one.LeaderEpoch, one.Metadata, one.ErrorCode = p.Partition, p.Offset, p.LeaderEpoch, p.Metadata, p.ErrorCode
			t.Partitions = append(t.Partitions, one)
		}
		group.Topics = append(group.Topics, t)
	}
	return []kmsg.OffsetFetchResponseGroup{group}
}

// take processes the response for one cursor. If all offsets were requested, a missing partition
// has no committed offset.
func (q *offsetQuery) take(group *kmsg.OffsetFetchResponseGroup, at *cursor, op *history.Op, call *call) {
	m := q.of
	p := committedAt(group, at, call.resp.GetVersion() >= offsetFetchByID)
	code := group.ErrorCode
	switch {
	case code != 0:
	case p != nil:
		code = p.ErrorCode
	case !q.all:
		m.env.Recorder.Fail(m.env.Name, fmt.Sprintf("the OffsetFetch response omits %s", at))
		m.env.Recorder.End(op, history.OutcomeFailed, 0, call.at)
		return
	}
	if code == 0 {
		at.asked, at.position = true, history.Unknown
		if p != nil {
			at.position = p.Offset
			if p.Metadata != nil {
				op.Offset.Metadata = withEpoch(call.resp.GetVersion(), p.LeaderEpoch, *p.Metadata)
			}
		}
		op.Offset.Value = at.position
	}
	m.fetcher.noteCoordinator(op)
	m.env.Recorder.Answered(op, code, call.at)
	m.handleCode(code)
}

// committedAt returns a cursor's entry in a response, or nil.
func committedAt(group *kmsg.OffsetFetchResponseGroup, at *cursor, byID bool) *kmsg.OffsetFetchResponseGroupTopicPartition {
	for i := range group.Topics {
		t := &group.Topics[i]
		if byID && t.TopicID != at.topic.ID || !byID && t.Topic != at.topic.Spec.Name {
			continue
		}
		for j := range t.Partitions {
			if t.Partitions[j].Partition == at.number {
				return &t.Partitions[j]
			}
		}
	}
	return nil
}
