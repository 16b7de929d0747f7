package group

import (
	"math"
	"strings"
	"unicode/utf16"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/coordinator/group/internal/core"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/partition/coord"
)

// handleCommit handles OffsetCommit (key 8), versions 2 to 10.
//
//   - Versions 2 to 4 carry their own retention time. Version 6 adds leader epochs (KIP-320),
//     version 7 instance IDs (KIP-345) and version 10 topic IDs (KIP-848).
//   - Unknown topics and partitions get their own errors (UNKNOWN_TOPIC_OR_PARTITION or
//     UNKNOWN_TOPIC_ID) before the group is checked.
//   - A consumer that assigns its partitions manually commits with generation -1 to a group without
//     members. Such a commit creates the group.
//
// All accepted offsets of a request are written in one batch.
func (m *Machine) handleCommit(req *coord.Request, r *kmsg.OffsetCommitRequest) {
	resp := kmsg.NewPtrOffsetCommitResponse()
	names, some := m.checkCommitTopics(r, resp)
	if !some {
		m.step.Reply(req, resp)
		return
	}
	g, code := m.checkCommit(r, core.Commit{Version: r.Version}, names, resp)
	if code == kafka.ErrNone {
		code = m.commit(g, r, names, resp)
	}
	if code != kafka.ErrNone {
		rejectCommits(resp, code)
	}
	if len(m.step.Out.Records) > 0 {
		m.step.ReplyCommitted(req, resp)
		return
	}
	m.step.Reply(req, resp)
}

// checkCommitTopics sets errors in resp for unknown topics and partitions. It returns the topic
// names and whether any partition remains to be committed.
func (m *Machine) checkCommitTopics(r *kmsg.OffsetCommitRequest, resp *kmsg.OffsetCommitResponse) (names []string, some bool) {
	names = make([]string, len(r.Topics))
	resp.Topics = make([]kmsg.OffsetCommitResponseTopic, len(r.Topics))
	for i := range r.Topics {
		t, result := &r.Topics[i], &resp.Topics[i]
		names[i] = t.Topic
		unknown := kafka.ErrUnknownTopicOrPartition
		if r.Version >= 10 {
			names[i], _ = m.step.Cluster.Name(t.TopicID)
			unknown = kafka.ErrUnknownTopicID
		}
		partitions := m.step.Cluster.Partitions(names[i])
		if partitions > 0 {
			unknown = kafka.ErrUnknownTopicOrPartition
		}
		result.Topic, result.TopicID = t.Topic, t.TopicID
		result.Partitions = make([]kmsg.OffsetCommitResponseTopicPartition, len(t.Partitions))
		for j := range t.Partitions {
			p := t.Partitions[j].Partition
			result.Partitions[j].Partition = p
			if p < 0 || int(p) >= partitions {
				result.Partitions[j].ErrorCode = int16(unknown)
				continue
			}
			some = true
		}
	}
	return names, some
}

// checkCommit finds the group and checks that the client may commit to it. c holds the version and
// the kind of the original request. The group is nil if the commit will create it.
func (m *Machine) checkCommit(r *kmsg.OffsetCommitRequest, c core.Commit, names []string, resp *kmsg.OffsetCommitResponse) (*group, kafka.ErrorCode) {
	g := m.groups[r.Group]
	if g == nil {
		switch {
		case len(r.Group) > core.StringMax:
			return nil, kafka.ErrInvalidGroupID
		case r.Generation < 0:
			return nil, kafka.ErrNone
		case c.Transactional && c.Version >= 6, c.Version >= 9:
			return nil, kafka.ErrGroupIDNotFound
		}
		return nil, kafka.ErrIllegalGeneration
	}
	c.MemberID, c.InstanceID, c.Epoch = r.MemberID, r.InstanceID, r.Generation
	check, code := g.CheckCommit(c)
	if check == nil {
		return g, code
	}
	for i := range resp.Topics {
		id := m.topicIDOf(names[i])
		for _, p := range resp.Topics[i].Partitions {
			if p.ErrorCode == 0 && code == kafka.ErrNone {
				code = check(names[i], id, p.Partition)
			}
		}
	}
	return g, code
}

// commit stores the valid offsets of the request. It checks that the records fit before it changes
// any state.
func (m *Machine) commit(g *group, r *kmsg.OffsetCommitRequest, names []string, resp *kmsg.OffsetCommitResponse) kafka.ErrorCode {
	expires := int64(-1)
	if r.Version >= 2 && r.Version <= 4 && r.RetentionTimeMillis >= 0 {
		expires = m.step.Now.Wall + min(r.RetentionTimeMillis, math.MaxInt64-max(m.step.Now.Wall, 0))
	}
	most := coord.PlainBytesMax(m.step.MaxMessageBytes)
	buf := make([]byte, 0, min(commitSizeHint(r), most))
	for i := range r.Topics {
		id := m.topicIDOf(names[i])
		for j := range r.Topics[i].Partitions {
			p, result := &r.Topics[i].Partitions[j], &resp.Topics[i].Partitions[j]
			if m.step.Size() > most {
				m.step.DiscardRecords()
				return kafka.ErrInvalidCommitOffsetSize
			}
			if result.ErrorCode != 0 {
				continue
			}
			if p.Metadata != nil && (utf16Len(*p.Metadata) > m.cfg.OffsetMetadataMaxBytes || len(*p.Metadata) > core.StringMax) {
				result.ErrorCode = int16(kafka.ErrOffsetMetadataTooLarge)
				continue
			}
			c := m.committedOf(r, p, id, expires)
			start := len(buf)
			buf = appendOffsetKey(buf, r.Group, names[i], p.Partition)
			middle := len(buf)
			buf = appendOffsetValue(buf, c)
			m.step.Record(coord.Record{Key: buf[start:middle:middle], Value: buf[middle:len(buf):len(buf)]})
		}
	}
	if !m.step.WithinLimit() {
		m.step.DiscardRecords()
		return kafka.ErrInvalidCommitOffsetSize
	}
	if len(m.step.Out.Records) > 0 {
		m.storeCommit(g, r, names, resp, expires)
	}
	return kafka.ErrNone
}

// storeCommit applies the commit's records to the in-memory state.
func (m *Machine) storeCommit(g *group, r *kmsg.OffsetCommitRequest, names []string, resp *kmsg.OffsetCommitResponse, expires int64) {
	if g == nil {
		g = m.create(r.Group)
	}
	for i := range r.Topics {
		id := m.topicIDOf(names[i])
		for j := range r.Topics[i].Partitions {
			p := &r.Topics[i].Partitions[j]
			switch c := m.committedOf(r, p, id, expires); {
			case resp.Topics[i].Partitions[j].ErrorCode != 0:
			case m.txn != nil:
				m.addTxnOffset(g, m.txn.ID, names[i], p.Partition, c)
			default:
				g.supersede(names[i], p.Partition, newest)
				m.setOffset(g, names[i], p.Partition, c)
			}
		}
	}
}

// committedOf returns the offset that the request commits for one partition. A commit with its own
// retention time uses a record version without a leader epoch.
func (m *Machine) committedOf(r *kmsg.OffsetCommitRequest, p *kmsg.OffsetCommitRequestTopicPartition, id kafka.UUID, expires int64) committed {
	c := committed{offset: p.Offset, commitTime: m.step.Now.Wall, leaderEpoch: -1, topicID: id}
	if r.Version >= 6 {
		c.leaderEpoch = p.LeaderEpoch
	}
	if expires >= 0 || p.Metadata != nil && *p.Metadata != "" {
		c.rare = &rare{expires: expires}
		if p.Metadata != nil {
			c.rare.metadata = strings.Clone(*p.Metadata)
		}
	}
	return c
}

// rejectCommits sets code on every partition that has no error yet.
func rejectCommits(resp *kmsg.OffsetCommitResponse, code kafka.ErrorCode) {
	for i := range resp.Topics {
		for j := range resp.Topics[i].Partitions {
			if p := &resp.Topics[i].Partitions[j]; p.ErrorCode == 0 {
				p.ErrorCode = int16(code)
			}
		}
	}
}

// commitSizeHint estimates the size in bytes of a commit's keys and values.
func commitSizeHint(r *kmsg.OffsetCommitRequest) int {
	n := 0
	for i := range r.Topics {
		n += len(r.Topics[i].Partitions) * (64 + len(r.Group) + len(r.Topics[i].Topic))
	}
	return n
}

// utf16Len returns the length of s in UTF-16 code units, like Java's String.length.
func utf16Len(s string) int {
	n := 0
	for _, r := range s {
		n += max(utf16.RuneLen(r), 1)
	}
	return n
}
