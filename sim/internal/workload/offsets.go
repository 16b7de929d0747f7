package workload

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/linearizability/history"
	"github.com/moldau/moldau/sim/internal/actor"
)

// A commit carries a leader epoch, which the broker stores without validation. Some commits repeat
// the epoch in their metadata, after epochMark, so that the checkers can see it.
const (
	epochMark  = " e"
	epochRange = 1000
)

// withEpoch returns the fetched metadata of a commit, with the embedded epoch replaced by the
// fetched leader epoch.
func withEpoch(version int16, epoch int32, metadata string) string {
	if value, _, marked := strings.Cut(metadata, epochMark); marked && version >= actor.OffsetFetchEpoch {
		return value + epochMark + strconv.Itoa(int(epoch))
	}
	return metadata
}

// commit commits all known positions.
func (m *member) commit() {
	l := m.toCoordinator()
	if l == nil {
		return
	}
	req := kmsg.NewPtrOffsetCommitRequest()
	m.fetcher.SetVersion(req, m.leastStatic(actor.CommitStatic))
	req.Group, req.Generation, req.MemberID, req.InstanceID = m.Group, m.generation, m.id, m.instance()
	travel := m.env.Recorder.NewRequest()
	var ops []*history.Op
	for _, at := range m.cursors {
		if at.Position < 0 {
			continue
		}
		value := m.env.Recorder.NewValue()
		metadata := "m" + strconv.FormatUint(value, 10)
		t := actor.FindOrAdd(&req.Topics, kmsg.OffsetCommitRequestTopic{Topic: at.Topic.Spec.Name, TopicID: at.Topic.ID},
			func(t kmsg.OffsetCommitRequestTopic) bool { return t.TopicID == at.Topic.ID })
		p := kmsg.NewOffsetCommitRequestTopicPartition()
		p.Partition, p.Offset, p.Metadata = at.Number, at.Position, &metadata
		if req.Version >= actor.CommitEpoch && value%2 == 0 {
			p.LeaderEpoch = int32(value % epochRange)
			metadata += epochMark + strconv.Itoa(int(p.LeaderEpoch))
		}
		t.Partitions = append(t.Partitions, p)
		op := m.offsetOp(history.KindCommitOffset, at, l.Node, travel)
		op.Offset.Value, op.Offset.Metadata = at.Position, metadata
		ops = append(ops, op)
	}
	if len(ops) == 0 {
		return
	}
	if call := m.submit(l, req, ops...); call.Err == nil {
		m.committed(call, ops)
	}
}

// committed processes an OffsetCommit response.
func (m *member) committed(call *actor.Call, ops []*history.Op) {
	resp := call.Resp.(*kmsg.OffsetCommitResponse)
	for _, op := range ops {
		code, found := int16(0), false
		for i := range resp.Topics {
			t := &resp.Topics[i]
			if m.topicText(resp.Version >= actor.CommitByID, t.Topic, t.TopicID) != op.Topic {
				continue
			}
			for j := range t.Partitions {
				if t.Partitions[j].Partition == op.Partition {
					code, found = t.Partitions[j].ErrorCode, true
				}
			}
		}
		if !found {
			m.env.Recorder.Fail(m.env.Name, fmt.Sprintf("the OffsetCommit response omits partition %d", op.Partition))
			m.env.Recorder.End(op, history.OutcomeMaybe, 0, call.At)
			continue
		}
		m.fetcher.NoteCoordinator(op)
		m.env.Recorder.Answered(op, code, call.At)
		m.handleCode(code)
	}
}

// topicText returns the ID, as text, of a topic in a response. It returns "" for an unknown topic.
func (m *member) topicText(byID bool, name string, id [16]byte) string {
	for _, t := range m.Topics {
		if byID && t.ID == id || !byID && t.Spec.Name == name {
			return t.Text()
		}
	}
	return ""
}

func (m *member) offsetOp(kind history.Kind, at *actor.Cursor, node int32, travel int64) *history.Op {
	return &history.Op{
		Request: travel, Client: m.env.Name, Node: node, Kind: kind, Topic: at.Topic.Text(), Partition: at.Number,
		Offset: &history.Offset{
			Group: m.Group, Member: m.historyID(), Generation: m.generation, Value: history.Unknown, CoordinatorEpoch: m.fetcher.EpochOf(node, m.Group),
		},
	}
}
