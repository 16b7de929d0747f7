package consumer_test

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
)

// TestInvalidHeartbeats checks Kafka's error codes for invalid first heartbeats, which must not
// create the group.
func TestInvalidHeartbeats(t *testing.T) {
	for want, changes := range map[string][]func(*heartbeat){
		"INVALID_REQUEST": {
			func(r *heartbeat) { r.MemberID = "" },
			func(r *heartbeat) { r.Group = " " },
			func(r *heartbeat) { r.InstanceID = new("") },
			func(r *heartbeat) { r.RackID = new("") },
			func(r *heartbeat) { r.RebalanceTimeoutMillis = -1 },
			func(r *heartbeat) { r.Topics = nil },
			func(r *heartbeat) { r.SubscribedTopicNames = nil },
			func(r *heartbeat) { r.MemberEpoch = -2 },
			func(r *heartbeat) { r.MemberEpoch = -3 },
		},
		"UNSUPPORTED_ASSIGNOR": {func(r *heartbeat) { r.ServerAssignor = new("unknown") }},
		"GROUP_ID_NOT_FOUND":   {func(r *heartbeat) { r.MemberEpoch = 1 }},
	} {
		w := newWorld(t)
		for _, change := range changes {
			w.want(w.beat("a", 0, nil, change), want)
			w.wantListed("")
		}
	}
}

// TestOffsetAccess checks who may commit and fetch offsets in a group with members of both protocols.
// Classic members and TxnOffsetCommit before version 6 get ILLEGAL_GENERATION for a wrong epoch.
func TestOffsetAccess(t *testing.T) {
	w := newWorld(t)
	epoch := w.beat("a", 0, nil).MemberEpoch
	classic, generation, _ := w.classicJoin("")
	const none, unknown, stale, illegal = kafka.ErrNone, kafka.ErrUnknownMemberID, kafka.ErrStaleMemberEpoch, kafka.ErrIllegalGeneration
	for _, c := range []struct {
		member string
		epoch  int32
		want   [3]kafka.ErrorCode // OffsetCommit, TxnOffsetCommit, OffsetFetch
	}{
		{"a", epoch, [...]kafka.ErrorCode{none, none, none}},
		{"a", epoch + 1, [...]kafka.ErrorCode{stale, illegal, stale}},
		{classic, generation, [...]kafka.ErrorCode{none, none, none}},
		{classic, generation + 1, [...]kafka.ErrorCode{illegal, illegal, illegal}},
		{"b", epoch, [...]kafka.ErrorCode{unknown, unknown, unknown}},
		{"", -1, [...]kafka.ErrorCode{unknown, none, none}},
	} {
		commit := w.send(&kmsg.OffsetCommitRequest{Group: "g", MemberID: c.member, Generation: c.epoch, Topics: []kmsg.OffsetCommitRequestTopic{
			{Topic: "t", TopicID: topicID("t"), Partitions: make([]kmsg.OffsetCommitRequestTopicPartition, 1)},
		}}).(*kmsg.OffsetCommitResponse)
		txn := w.sendVersion(5, &kmsg.TxnOffsetCommitRequest{Group: "g", MemberID: c.member, Generation: c.epoch, Topics: []kmsg.TxnOffsetCommitRequestTopic{
			{Topic: "t", Partitions: make([]kmsg.TxnOffsetCommitRequestTopicPartition, 1)},
		}}).(*kmsg.TxnOffsetCommitResponse)
		group := kmsg.OffsetFetchRequestGroup{Group: "g", MemberEpoch: c.epoch}
		if c.member != "" {
			group.MemberID = &c.member
		}
		fetch := w.send(&kmsg.OffsetFetchRequest{Groups: []kmsg.OffsetFetchRequestGroup{group}}).(*kmsg.OffsetFetchResponse)
		for i, code := range []int16{commit.Topics[0].Partitions[0].ErrorCode, txn.Topics[0].Partitions[0].ErrorCode, fetch.Groups[0].ErrorCode} {
			if got := kafka.ErrorCode(code); got != c.want[i] {
				t.Errorf("member %q, epoch %d, request %d: %s, want %s", c.member, c.epoch, i, got.Name(), c.want[i].Name())
			}
		}
	}
}

// TestClassicRequests checks that the classic protocol cannot act for a member of the consumer
// protocol, except that LeaveGroup removes any member.
func TestClassicRequests(t *testing.T) {
	w := newWorld(t)
	epoch := w.beat("a", 0, nil, func(r *heartbeat) { r.InstanceID = new("static") }).MemberEpoch
	w.beat("b", 0, nil)
	id, generation, _ := w.classicJoin("")
	w.wantClassicBeat("a", epoch, kafka.ErrUnknownMemberID)
	w.wantClassicBeat(id, generation+1, kafka.ErrIllegalGeneration)
	sync := w.send(&kmsg.SyncGroupRequest{Group: "g", MemberID: id, Generation: generation, ProtocolType: new("consumer"), Protocol: new("sticky")})
	if got := kafka.ErrorCode(sync.(*kmsg.SyncGroupResponse).ErrorCode); got != kafka.ErrInconsistentGroupProtocol {
		t.Errorf("SyncGroup with another protocol: %s", got.Name())
	}
	left := w.send(&kmsg.LeaveGroupRequest{Group: "g", Members: []kmsg.LeaveGroupRequestMember{
		{MemberID: "unknown"}, {MemberID: "b", InstanceID: new("static")}, {InstanceID: new("static")}, {MemberID: id},
	}}).(*kmsg.LeaveGroupResponse)
	for i, want := range []kafka.ErrorCode{kafka.ErrUnknownMemberID, kafka.ErrFencedInstanceID, kafka.ErrNone, kafka.ErrNone} {
		if got := kafka.ErrorCode(left.Members[i].ErrorCode); got != want {
			t.Errorf("LeaveGroup, member %d: %s, want %s", i, got.Name(), want.Name())
		}
	}
	if members := w.describe().Members; len(members) != 1 || members[0].MemberID != "b" {
		t.Errorf("the members are %+v, want only b", members)
	}
}
