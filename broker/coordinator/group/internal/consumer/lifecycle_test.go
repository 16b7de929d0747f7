package consumer_test

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
)

// commit commits offsets of a topic and returns the error of the first partition.
func (w *world) commit(version int16, id string, epoch int32, topic string, partitions ...int32) int16 {
	r := &kmsg.OffsetCommitRequest{Group: "g", MemberID: id, Generation: epoch, Topics: []kmsg.OffsetCommitRequestTopic{{Topic: topic, TopicID: topicID(topic)}}}
	for _, p := range partitions {
		r.Topics[0].Partitions = append(r.Topics[0].Partitions, kmsg.OffsetCommitRequestTopicPartition{Partition: p})
	}
	return w.sendVersion(version, r).(*kmsg.OffsetCommitResponse).Topics[0].Partitions[0].ErrorCode
}

// TestCommitWithOlderEpoch checks that a member may commit with an older epoch only for the partitions
// that it has owned since that epoch (KIP-1251). One other partition fails the whole request.
func TestCommitWithOlderEpoch(t *testing.T) {
	w := newWorld(t)
	w.setTopic("t", 2)
	w.setTopic("other", 1)
	w.want(w.beat("a", 0, nil), "2 t[0 1]")
	w.setTopic("t", 4)
	w.want(w.beat("a", 2, all[:2]), "3 t[0 1 2 3]")
	w.setTopic("t", 5)
	w.want(w.beat("a", 3, all), "4 t[0 1 2 3 4]")
	w.beat("b", 0, nil)
	w.want(w.beat("a", 4, []int32{0, 1, 2, 3, 4}), "4 t[0 1 2]")
	const stale = kafka.ErrStaleMemberEpoch
	for range 2 {
		w.wantCode("owned since the epoch", w.commit(9, "a", 2, "t", 0, 1), kafka.ErrNone)
		w.wantCode("owned before the epoch", w.commit(10, "a", 3, "t", 0), kafka.ErrNone)
		w.wantCode("being revoked", w.commit(9, "a", 3, "t", 3), kafka.ErrNone)
		w.wantCode("assigned later", w.commit(9, "a", 2, "t", 2), stale)
		w.wantCode("assigned later and being revoked", w.commit(9, "a", 3, "t", 4), stale)
		w.wantCode("second partition assigned later", w.commit(9, "a", 2, "t", 0, 2), stale)
		w.wantCode("first partition assigned later", w.commit(9, "a", 2, "t", 2, 0), stale)
		w.wantCode("other topic", w.commit(9, "a", 3, "other", 0), stale)
		w.wantCode("version without member epochs", w.commit(8, "a", 4, "t", 0), kafka.ErrUnsupportedVersion)
		if n := w.machine.Counts().Offsets; n != 3 {
			t.Fatalf("%d offsets are stored, want 3", n)
		}
		w.reload()
	}
}

// TestDeletion checks that a member protects its group and the offsets of its topics, including the
// topics that its regular expression matches. A deleted group leaves no records.
func TestDeletion(t *testing.T) {
	for name, subscribe := range map[string]func(*heartbeat){"names": func(*heartbeat) {}, "expression": matching("t.*")} {
		w := newWorld(t)
		w.setTopic("other", 1)
		w.beat("a", w.beat("a", 0, nil, subscribe).MemberEpoch, nil, subscribe)
		deleteOffset := func(topic string) int16 {
			return w.send(&kmsg.OffsetDeleteRequest{Group: "g", Topics: []kmsg.OffsetDeleteRequestTopic{
				{Topic: topic, Partitions: make([]kmsg.OffsetDeleteRequestTopicPartition, 1)},
			}}).(*kmsg.OffsetDeleteResponse).Topics[0].Partitions[0].ErrorCode
		}
		deleteGroup := func() int16 {
			return w.send(&kmsg.DeleteGroupsRequest{Groups: []string{"g"}}).(*kmsg.DeleteGroupsResponse).Groups[0].ErrorCode
		}
		w.wantCode(name, w.commit(9, "a", 2, "t", 0, 1), kafka.ErrNone)
		w.wantCode(name, w.commit(9, "a", 2, "other", 0), kafka.ErrNone)
		w.wantCode(name, deleteOffset("t"), kafka.ErrGroupSubscribedToTopic)
		w.wantCode(name, deleteOffset("other"), kafka.ErrNone)
		w.wantCode(name, deleteGroup(), kafka.ErrNonEmptyGroup)
		w.beat("a", -1, nil)
		if w.wantCode(name, deleteOffset("t"), kafka.ErrNone); w.machine.Counts().Offsets != 1 {
			t.Errorf("%s: %d offsets remain, want 1", name, w.machine.Counts().Offsets)
		}
		w.wantCode(name, deleteGroup(), kafka.ErrNone)
		w.wantListed("")
		if w.compact(); len(w.batches[0]) > 0 {
			t.Errorf("%s: records remain: %q", name, w.batches[0])
		}
	}
}
