package share_test

import (
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/partition/coord"
)

type startOffset = kmsg.AlterShareGroupOffsetsRequestTopicPartition

func (w *world) alter(group string, offsets ...startOffset) coord.Token {
	return w.send(&kmsg.AlterShareGroupOffsetsRequest{GroupID: group, Topics: []kmsg.AlterShareGroupOffsetsRequestTopic{{Topic: "t", Partitions: offsets}}})
}

func (w *world) deleteOffsets(group, topic string) coord.Token {
	return w.send(&kmsg.DeleteShareGroupOffsetsRequest{GroupID: group, Topics: []kmsg.DeleteShareGroupOffsetsRequestTopic{{Topic: topic}}})
}

// wantCodes checks the top-level error of a response or, if there is none, the errors of its parts.
func (w *world) wantCodes(token coord.Token, want ...kafka.ErrorCode) {
	w.t.Helper()
	var got []kafka.ErrorCode
	switch r := w.replies[token].(type) {
	case *kmsg.AlterShareGroupOffsetsResponse:
		got = append(got, kafka.ErrorCode(r.ErrorCode))
		for _, topic := range r.Topics {
			for _, p := range topic.Partitions {
				got = append(got, kafka.ErrorCode(p.ErrorCode))
			}
		}
	case *kmsg.DeleteShareGroupOffsetsResponse:
		got = append(got, kafka.ErrorCode(r.ErrorCode))
		for _, topic := range r.Topics {
			got = append(got, kafka.ErrorCode(topic.ErrorCode))
		}
	}
	if len(got) > 1 && got[0] == kafka.ErrNone {
		got = got[1:]
	}
	if !slices.Equal(got, want) {
		w.t.Errorf("got %v, want %v", got, want)
	}
}

// initialized returns the number of partitions that DescribeShareGroupOffsets lists for "g".
func (w *world) initialized() (n int) {
	req := &kmsg.DescribeShareGroupOffsetsRequest{Groups: []kmsg.DescribeShareGroupOffsetsRequestGroup{{GroupID: "g"}}}
	for _, topic := range w.replies[w.send(req)].(*kmsg.DescribeShareGroupOffsetsResponse).Groups[0].Topics {
		n += len(topic.Partitions)
	}
	return n
}

// TestAlterOffsets checks that AlterShareGroupOffsets creates a group and initializes only the valid
// partitions. Each request uses a higher state epoch, which fences the partition leaders.
func TestAlterOffsets(t *testing.T) {
	w := newWorld(t)
	w.partitions = 2
	token := w.alter("g", startOffset{StartOffset: 7}, startOffset{StartOffset: 8}, startOffset{Partition: 1, StartOffset: -2}, startOffset{Partition: 2})
	w.wantCodes(token) // no response yet
	first := w.respond(kafka.ErrNone)
	w.wantCodes(token, kafka.ErrNone, kafka.ErrInvalidRequest, kafka.ErrInvalidRequest, kafka.ErrUnknownTopicOrPartition)
	if len(first) != 1 || first[0].Verb != kmsg.InitializeShareGroupState || first[0].Start != 7 {
		t.Fatalf("operations %+v, want one initialization at offset 7", first)
	}
	token = w.alter("g", startOffset{Partition: 1})
	second := w.respond(kafka.ErrCoordinatorNotAvailable)
	w.wantCodes(token, kafka.ErrCoordinatorNotAvailable)
	if second[0].StateEpoch <= first[0].StateEpoch || w.initialized() != 1 {
		t.Errorf("state epoch %d after %d, %d initialized partitions", second[0].StateEpoch, first[0].StateEpoch, w.initialized())
	}
}

// TestDeleteOffsets checks that a topic remains deletable until the share coordinators have deleted
// the state of all its partitions.
func TestDeleteOffsets(t *testing.T) {
	w := newWorld(t)
	w.partitions = 2
	w.alter("g", startOffset{})
	w.respond(kafka.ErrNone)
	w.wantCodes(w.deleteOffsets("g", "unknown"), kafka.ErrUnknownTopicOrPartition)
	for _, code := range []kafka.ErrorCode{kafka.ErrCoordinatorNotAvailable, kafka.ErrNone} {
		token := w.deleteOffsets("g", "t")
		if ops := w.respond(code); len(ops) != 2 || ops[0].Verb != kmsg.DeleteShareGroupState || w.initialized() != 0 {
			t.Errorf("operations %+v, %d initialized partitions", ops, w.initialized())
		}
		w.wantCodes(token, code)
	}
	w.wantCodes(w.deleteOffsets("g", "t"), kafka.ErrUnknownTopicOrPartition)
}

// TestOffsetChangesNeedAnEmptyShareGroup checks the errors for groups whose offsets cannot be changed.
func TestOffsetChangesNeedAnEmptyShareGroup(t *testing.T) {
	w := newWorld(t)
	w.beat("a", 0)
	w.commit("classic")
	for group, want := range map[string]kafka.ErrorCode{"": kafka.ErrInvalidGroupID, "g": kafka.ErrNonEmptyGroup, "classic": kafka.ErrGroupIDNotFound} {
		w.wantCodes(w.alter(group, startOffset{}), want)
		w.wantCodes(w.deleteOffsets(group, "t"), want)
	}
	w.wantCodes(w.deleteOffsets("unknown", "t"), kafka.ErrGroupIDNotFound)
	w.wantDeletion(w.send(&kmsg.DeleteGroupsRequest{Groups: []string{"g"}}), kafka.ErrNonEmptyGroup)
}

// commit commits an offset as a client that is not a member.
func (w *world) commit(group string) kafka.ErrorCode {
	return kafka.ErrorCode(w.replies[w.send(&kmsg.OffsetCommitRequest{Group: group, Generation: -1, Topics: []kmsg.OffsetCommitRequestTopic{
		{Topic: "t", TopicID: kafka.UUID{'t'}, Partitions: make([]kmsg.OffsetCommitRequestTopicPartition, 1)},
	}})].(*kmsg.OffsetCommitResponse).Topics[0].Partitions[0].ErrorCode)
}

// TestNoCommittedOffsets checks that a share group rejects the offset requests of consumer groups.
func TestNoCommittedOffsets(t *testing.T) {
	w := newWorld(t)
	w.beat("a", 0)
	deletion := w.replies[w.send(&kmsg.OffsetDeleteRequest{Group: "g"})].(*kmsg.OffsetDeleteResponse)
	if commit := w.commit("g"); commit != kafka.ErrGroupIDNotFound || kafka.ErrorCode(deletion.ErrorCode) != kafka.ErrGroupIDNotFound {
		t.Errorf("OffsetCommit: %s, OffsetDelete: %s", commit.Name(), kafka.ErrorCode(deletion.ErrorCode).Name())
	}
}

// TestRequestsWaitForShareCoordinators checks that a group has one request to the share coordinators
// in flight. Later requests run in order, and see that the group has been deleted.
func TestRequestsWaitForShareCoordinators(t *testing.T) {
	w := newWorld(t)
	first := w.startDeletion()
	second, offsets := w.send(&kmsg.DeleteGroupsRequest{Groups: []string{"g"}}), w.deleteOffsets("g", "t")
	if len(w.sends) != 1 || w.replies[second] != nil || w.replies[offsets] != nil {
		t.Fatalf("%d requests are in flight, and the responses are %v and %v", len(w.sends), w.replies[second], w.replies[offsets])
	}
	w.respond(kafka.ErrNone)
	w.wantDeletion(first, kafka.ErrNone)
	w.wantCodes(offsets, kafka.ErrGroupIDNotFound)
	if code := kafka.ErrorCode(w.replies[second].(*kmsg.DeleteGroupsResponse).Groups[0].ErrorCode); code != kafka.ErrGroupIDNotFound {
		t.Errorf("second deletion: %s", code.Name())
	}
}
