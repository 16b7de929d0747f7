package streams_test

import (
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/coordinator/group"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/partition/coord"
)

// wantState checks the state of the only group in ListGroups, StreamsGroupDescribe and the metrics.
func (w *world) wantState(want string) {
	w.t.Helper()
	listed := w.call(&kmsg.ListGroupsRequest{Version: 5}).(*kmsg.ListGroupsResponse).Groups
	if len(listed) != 1 || listed[0].GroupType != "streams" || listed[0].ProtocolType != "streams" || listed[0].GroupState != want || w.describe().State != want {
		w.t.Fatalf("listed as %+v and described as %s, want %s", listed, w.describe().State, want)
	}
	var counts []coord.Count
	for _, c := range w.m.Census() {
		if c.N != 0 && c.What != group.CensusOffsets {
			counts = append(counts, c)
		}
	}
	if len(counts) != 1 || counts[0] != (coord.Count{What: "streams/" + want, N: 1}) {
		w.t.Fatalf("counts %v, want one group in state %s", counts, want)
	}
}

// commit commits an offset as a client that is not a member.
func (w *world) commit(topic string) int16 {
	return w.call(&kmsg.OffsetCommitRequest{Version: 9, Group: "g", Generation: -1, Topics: []kmsg.OffsetCommitRequestTopic{
		{Topic: topic, Partitions: make([]kmsg.OffsetCommitRequestTopicPartition, 1)},
	}}).(*kmsg.OffsetCommitResponse).Topics[0].Partitions[0].ErrorCode
}

// TestDeletion checks that a member protects its group and the offsets of its input topics.
func TestDeletion(t *testing.T) {
	w, a := newWorld(t, nil), &thread{id: "a"}
	deleteOffset := func(topic string) int16 {
		return w.call(&kmsg.OffsetDeleteRequest{Group: "g", Topics: []kmsg.OffsetDeleteRequestTopic{
			{Topic: topic, Partitions: make([]kmsg.OffsetDeleteRequestTopicPartition, 1)},
		}}).(*kmsg.OffsetDeleteResponse).Topics[0].Partitions[0].ErrorCode
	}
	deleteGroup := func() int16 {
		return w.call(&kmsg.DeleteGroupsRequest{Groups: []string{"g"}}).(*kmsg.DeleteGroupsResponse).Groups[0].ErrorCode
	}
	w.beat(a)
	w.wantCode("offset of an input topic", deleteOffset("in"), kafka.ErrGroupSubscribedToTopic)
	w.wantCode("offset of a changelog", deleteOffset("log"), kafka.ErrNone)
	w.wantCode("group with a member", deleteGroup(), kafka.ErrNonEmptyGroup)
	a.edit = leaving
	w.beat(a)
	w.wantState("Empty")
	w.wantCode("commit to the empty group", w.commit("in"), kafka.ErrNone)
	w.wantCode("offset of the empty group", deleteOffset("in"), kafka.ErrNone)
	w.wantCode("empty group", deleteGroup(), kafka.ErrNone)
	w.wantCode("deleted group", w.describe().ErrorCode, kafka.ErrGroupIDNotFound)
}

// TestInterruptedDeletion checks that a failover during a deletion leaves either a usable group or no record.
func TestInterruptedDeletion(t *testing.T) {
	w, a := newWorld(t, nil), &thread{id: "a"}
	w.beat(a)
	a.edit = leaving
	w.beat(a)
	begin := len(w.log)
	w.call(&kmsg.DeleteGroupsRequest{Groups: []string{"g"}})
	for end := begin; end <= len(w.log); end++ {
		next := w.load(w.log[:end])
		exists := next.describe().ErrorCode == 0
		hasRecords := slices.ContainsFunc(compacted(next.log), func(rec coord.Record) bool { return rec.Value != nil })
		if exists != hasRecords {
			t.Errorf("after %d tombstones, the group exists: %t, but has records: %t", end-begin, exists, hasRecords)
		}
		if count(next.beat(&thread{id: "b"}).ActiveTasks) == 0 {
			t.Errorf("after %d tombstones, a new member gets no tasks", end-begin)
		}
	}
}

// TestTransactionalCommits checks that TxnOffsetCommit needs no member, but validates a member that it
// names. Before version 6, a wrong epoch is ILLEGAL_GENERATION.
func TestTransactionalCommits(t *testing.T) {
	w := newWorld(t, nil)
	epoch := w.beat(&thread{id: "a"}).MemberEpoch
	for name, c := range map[string]struct {
		req  kmsg.TxnOffsetCommitRequest
		want kafka.ErrorCode
	}{
		"no member":        {kmsg.TxnOffsetCommitRequest{Generation: -1}, kafka.ErrNone},
		"only an instance": {kmsg.TxnOffsetCommitRequest{Generation: -1, InstanceID: new("i")}, kafka.ErrUnknownMemberID},
		"only an epoch":    {kmsg.TxnOffsetCommitRequest{Generation: epoch}, kafka.ErrUnknownMemberID},
		"only a member":    {kmsg.TxnOffsetCommitRequest{Generation: -1, MemberID: "a"}, kafka.ErrIllegalGeneration},
		"current epoch":    {kmsg.TxnOffsetCommitRequest{Generation: epoch, MemberID: "a"}, kafka.ErrNone},
		"future epoch":     {kmsg.TxnOffsetCommitRequest{Generation: epoch + 1, MemberID: "a"}, kafka.ErrIllegalGeneration},
	} {
		c.req.Version, c.req.Group = 5, "g"
		c.req.Topics = []kmsg.TxnOffsetCommitRequestTopic{{Topic: "in", Partitions: make([]kmsg.TxnOffsetCommitRequestTopicPartition, 1)}}
		w.wantCode(name, w.call(&c.req).(*kmsg.TxnOffsetCommitResponse).Topics[0].Partitions[0].ErrorCode, c.want)
	}
}

// TestMigrationFromClassicGroup checks that a streams group replaces a classic group only if that group
// is empty. The offsets survive.
func TestMigrationFromClassicGroup(t *testing.T) {
	w := newWorld(t, nil)
	w.commit("in")
	w.wantCode("describe", w.describe().ErrorCode, kafka.ErrGroupIDNotFound)
	w.wantCode("leave", w.beat(&thread{id: "a", last: response{MemberEpoch: -1}}).ErrorCode, kafka.ErrGroupIDNotFound)

	busy := w.load(w.log)
	busy.m.Handle(busy.now, busy.cluster, coord.Request{Body: &kmsg.JoinGroupRequest{
		Version: 3, Group: "g", SessionTimeoutMillis: 10_000, RebalanceTimeoutMillis: 10_000, ProtocolType: "consumer", Protocols: []kmsg.JoinGroupRequestProtocol{{Name: "stream"}},
	}})
	w.wantCode("group with a classic member", busy.beat(&thread{id: "a"}).ErrorCode, kafka.ErrGroupIDNotFound)

	w.wantStatus(w.beat(&thread{id: "a"}))
	w = w.load(w.log)
	if w.wantState("Stable"); w.m.Counts().Offsets != 1 {
		t.Errorf("%d offsets after the migration, want 1", w.m.Counts().Offsets)
	}
}
