package group

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/partition/coord"
)

// handleFetch handles OffsetFetch (key 9), versions 1 to 10. Version 2 adds fetching all offsets of
// a group, version 7 require_stable (KIP-447), version 8 multiple groups (KIP-709) and version 10
// topic IDs (KIP-848). An unknown group or partition gets offset -1 and no error.
//
// The response waits until the offsets in it are committed to the log.
func (m *Machine) handleFetch(req *coord.Request, r *kmsg.OffsetFetchRequest) {
	resp := kmsg.NewPtrOffsetFetchResponse()
	if r.Version < 8 {
		if g := m.groups[r.Group]; g != nil && g.CheckFetch(nil, -1) != kafka.ErrNone {
			m.step.Reply(req, Refuse(r, g.CheckFetch(nil, -1)))
			return
		}
		resp.Topics = m.fetchOne(r)
	} else {
		for i := range r.Groups {
			resp.Groups = append(resp.Groups, m.fetchGroup(&r.Groups[i], r.Version, r.RequireStable))
		}
	}
	if req.Unconfirmed {
		m.step.Record(offsetTombstone("", "", 0)) // no topic has an empty name, so this deletes nothing
	}
	m.step.ReplyCommitted(req, resp)
}

// absent is the offset returned for a partition that has no committed offset.
const absent = int64(-1)

// fetchOne fetches offsets for the single group of a request before version 8.
func (m *Machine) fetchOne(r *kmsg.OffsetFetchRequest) []kmsg.OffsetFetchResponseTopic {
	g := m.groups[r.Group]
	var out []kmsg.OffsetFetchResponseTopic
	if r.Topics == nil && r.Version >= 2 {
		return m.fetchOneAll(g, r.Version >= 7 && r.RequireStable)
	}
	for i := range r.Topics {
		t := &r.Topics[i]
		id := m.topicIDOf(t.Topic)
		result := kmsg.OffsetFetchResponseTopic{Topic: t.Topic}
		for _, p := range t.Partitions {
			result.Partitions = append(result.Partitions, g.onePartition(t.Topic, p, g.fetch(t.Topic, id, p), r.Version >= 7 && r.RequireStable))
		}
		out = append(out, result)
	}
	return out
}

// fetchOneAll returns all committed offsets of g, which may be nil.
func (m *Machine) fetchOneAll(g *group, stable bool) []kmsg.OffsetFetchResponseTopic {
	if g == nil {
		return nil
	}
	var out []kmsg.OffsetFetchResponseTopic
	for _, t := range g.offsets {
		id := m.topicIDOf(t.name)
		result := kmsg.OffsetFetchResponseTopic{Topic: t.name}
		for i := range t.partitions {
			if c := t.at(i); c.belongsTo(id) {
				p := t.partitions[i].partition
				result.Partitions = append(result.Partitions, g.onePartition(t.name, p, c, stable))
			}
		}
		if len(result.Partitions) > 0 {
			out = append(out, result)
		}
	}
	return out
}

// fetch returns a committed offset, or the absent offset if there is none. g may be nil.
func (g *group) fetch(topic string, id kafka.UUID, partition int32) committed {
	if g != nil {
		if c, ok := g.offset(topic, id, partition); ok {
			return c
		}
	}
	return committed{offset: absent, leaderEpoch: -1}
}

// fetchGroup fetches offsets for one group of a request of version 8 or later.
func (m *Machine) fetchGroup(r *kmsg.OffsetFetchRequestGroup, version int16, stable bool) kmsg.OffsetFetchResponseGroup {
	out := kmsg.OffsetFetchResponseGroup{Group: r.Group}
	g, byID := m.groups[r.Group], version >= 10
	if g != nil {
		memberID, epoch := r.MemberID, r.MemberEpoch
		if version < 9 {
			memberID, epoch = nil, -1
		}
		if out.ErrorCode = int16(g.CheckFetch(memberID, epoch)); out.ErrorCode != 0 {
			return out
		}
	}
	if r.Topics == nil {
		if g != nil {
			out.Topics = m.fetchAll(g, byID, stable)
		}
		return out
	}
	var unknown []kmsg.OffsetFetchResponseGroupTopic // listed last, as in Kafka
	for i := range r.Topics {
		t := &r.Topics[i]
		result := kmsg.OffsetFetchResponseGroupTopic{Topic: t.Topic, TopicID: t.TopicID}
		name, id, code := t.Topic, kafka.UUID(t.TopicID), kafka.ErrNone
		if !byID {
			id = m.topicIDOf(name)
		} else if known, ok := m.step.Cluster.Name(id); ok {
			name = known
		} else {
			code = kafka.ErrUnknownTopicID
		}
		for _, p := range t.Partitions {
			c := committed{offset: absent, leaderEpoch: -1}
			if code == kafka.ErrNone {
				c = g.fetch(name, id, p)
			}
			one := groupPartition(p, c)
			one.ErrorCode = int16(code)
			if stable && code == kafka.ErrNone && !g.stable(name, p) {
				one = unstablePartition(p)
			}
			result.Partitions = append(result.Partitions, one)
		}
		if code != kafka.ErrNone {
			unknown = append(unknown, result)
			continue
		}
		out.Topics = append(out.Topics, result)
	}
	out.Topics = append(out.Topics, unknown...)
	return out
}

// fetchAll returns all committed offsets of a group. If byID is set, it omits deleted topics.
func (m *Machine) fetchAll(g *group, byID, stable bool) []kmsg.OffsetFetchResponseGroupTopic {
	var out []kmsg.OffsetFetchResponseGroupTopic
	for _, t := range g.offsets {
		result := kmsg.OffsetFetchResponseGroupTopic{Topic: t.name}
		id, ok := m.step.Cluster.ID(t.name)
		if byID && !ok {
			continue
		}
		if byID {
			result.TopicID = id
		}
		for i := range t.partitions {
			if c := t.at(i); c.belongsTo(id) {
				p := t.partitions[i].partition
				if stable && !g.stable(t.name, p) {
					result.Partitions = append(result.Partitions, unstablePartition(p))
					continue
				}
				result.Partitions = append(result.Partitions, groupPartition(p, c))
			}
		}
		if len(result.Partitions) > 0 {
			out = append(out, result)
		}
	}
	return out
}

// onePartition returns the response for one partition before version 8. g may be nil.
func (g *group) onePartition(topic string, p int32, c committed, stable bool) kmsg.OffsetFetchResponseTopicPartition {
	if stable && !g.stable(topic, p) {
		return kmsg.OffsetFetchResponseTopicPartition{
			Partition: p, Offset: absent, LeaderEpoch: -1, Metadata: new(""), ErrorCode: int16(kafka.ErrUnstableOffsetCommit),
		}
	}
	return kmsg.OffsetFetchResponseTopicPartition{Partition: p, Offset: c.offset, LeaderEpoch: c.leaderEpoch, Metadata: new(c.metadata())}
}

// unstablePartition returns the response for a partition that has a pending transactional offset.
// The client retries.
func unstablePartition(p int32) kmsg.OffsetFetchResponseGroupTopicPartition {
	return kmsg.OffsetFetchResponseGroupTopicPartition{
		Partition: p, Offset: absent, LeaderEpoch: -1, Metadata: new(""), ErrorCode: int16(kafka.ErrUnstableOffsetCommit),
	}
}

func groupPartition(p int32, c committed) kmsg.OffsetFetchResponseGroupTopicPartition {
	return kmsg.OffsetFetchResponseGroupTopicPartition{Partition: p, Offset: c.offset, LeaderEpoch: c.leaderEpoch, Metadata: new(c.metadata())}
}
