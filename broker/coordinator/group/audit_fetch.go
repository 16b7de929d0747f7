package group

import (
	"cmp"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/coordinator/group/internal/core"
	"github.com/moldau/moldau/broker/kafka"
)

// fetched is a partition in an OffsetFetch response.
type fetched struct {
	partitionResult
	offset      int64
	leaderEpoch int32
	metadata    string
}

func (m *Machine) auditFetch(r *kmsg.OffsetFetchRequest, resp *kmsg.OffsetFetchResponse) {
	stable := r.RequireStable && r.Version >= 7
	if r.Version >= 8 {
		core.Want("", "the number of groups in an OffsetFetch response", len(resp.Groups), len(r.Groups))
		for i, asked := range r.Groups {
			m.auditGroupFetch(asked, resp.Groups[i], r.Version, stable)
		}
		return
	}
	asked, got := kmsg.OffsetFetchRequestGroup{Group: r.Group}, kmsg.OffsetFetchResponseGroup{Group: r.Group, ErrorCode: resp.ErrorCode}
	if r.Topics != nil || r.Version < 2 {
		asked.Topics = []kmsg.OffsetFetchRequestGroupTopic{}
	}
	for _, t := range r.Topics {
		asked.Topics = append(asked.Topics, kmsg.OffsetFetchRequestGroupTopic{Topic: t.Topic, Partitions: t.Partitions})
	}
	for _, t := range resp.Topics {
		one := kmsg.OffsetFetchResponseGroupTopic{Topic: t.Topic}
		for _, p := range t.Partitions {
			one.Partitions = append(one.Partitions, kmsg.OffsetFetchResponseGroupTopicPartition(p))
		}
		got.Topics = append(got.Topics, one)
	}
	m.auditGroupFetch(asked, got, r.Version, stable)
}

func (m *Machine) auditGroupFetch(r kmsg.OffsetFetchRequestGroup, resp kmsg.OffsetFetchResponseGroup, version int16, stable bool) {
	if version < 9 {
		r.MemberID, r.MemberEpoch = nil, -1
	}
	code := fetchError(m.step.ViewOf(r.Group), r.MemberID, r.MemberEpoch)
	if core.Want(r.Group, "the result of OffsetFetch", []any{resp.Group, resp.ErrorCode}, []any{r.Group, code}); code != kafka.ErrNone {
		return
	}
	var got []fetched
	for _, t := range resp.Topics {
		core.Require(r.Group, r.Topics != nil || len(t.Partitions) > 0, "a list of all offsets has no empty topics")
		if version >= 10 {
			t.Topic, _ = m.step.Cluster.Name(t.TopicID)
		}
		for _, p := range t.Partitions {
			got = append(got, fetched{partitionResult{t.Topic, p.Partition, kafka.ErrorCode(p.ErrorCode)}, p.Offset, p.LeaderEpoch, *cmp.Or(p.Metadata, new(""))})
		}
	}
	want := m.offsetsToFetch(r, version >= 10, stable)
	for _, list := range [][]fetched{got, want} {
		slices.SortFunc(list, func(a, b fetched) int {
			return cmp.Or(cmp.Compare(a.topic, b.topic), cmp.Compare(a.partition, b.partition))
		})
	}
	core.Want(r.Group, "the list of fetched offsets", got, want)
}

// offsetsToFetch returns the partitions that the response to r must have, in any order.
func (m *Machine) offsetsToFetch(r kmsg.OffsetFetchRequestGroup, byID, stable bool) (want []fetched) {
	offsets := m.offsetsOf(r.Group)
	lookUp := func(topic string, partition int32) (f fetched, found bool) {
		f = fetched{partitionResult: partitionResult{topic: topic, partition: partition}, offset: -1, leaderEpoch: -1}
		id, exists := m.step.Cluster.ID(topic)
		o, found := offsets[offsetSlot{topic, partition, -1}]
		switch found = found && (!exists || o.topicID.IsZero() || o.topicID == id); {
		case byID && !exists:
			f.code, found = kafka.ErrUnknownTopicID, false
		case stable && offsets.pending(topic, partition):
			f.code = kafka.ErrUnstableOffsetCommit
		case found:
			f.offset, f.leaderEpoch, f.metadata = o.offset, o.leaderEpoch, o.metadata
		}
		return f, found
	}
	for _, t := range r.Topics {
		if byID {
			t.Topic, _ = m.step.Cluster.Name(t.TopicID)
		}
		for _, p := range t.Partitions {
			f, _ := lookUp(t.Topic, p)
			want = append(want, f)
		}
	}
	for slot := range offsets { //det:ok the caller sorts
		if r.Topics == nil && slot.producer < 0 {
			if f, found := lookUp(slot.topic, slot.partition); found {
				want = append(want, f)
			}
		}
	}
	return want
}

// fetchError returns the error with which a group rejects the sender of OffsetFetch.
func fetchError(v core.View, memberID *string, epoch int32) kafka.ErrorCode {
	switch mb, known := v.Members[*cmp.Or(memberID, new(""))]; {
	case v.Type == core.TypeShare:
		return kafka.ErrNone
	case v.Type == "" || v.Type == core.TypeClassic || memberID == nil && epoch < 0, known && mb.Epoch == epoch:
		return kafka.ErrNone
	case !known:
		return kafka.ErrUnknownMemberID
	case mb.Classic:
		return kafka.ErrIllegalGeneration
	}
	return kafka.ErrStaleMemberEpoch
}
