package share_test

import (
	"maps"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/coordinator/share/state"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
)

// TestRejectedHeartbeats checks Kafka's error codes for invalid heartbeats, which write no records.
func TestRejectedHeartbeats(t *testing.T) {
	w := newWorld(t)
	w.commit("classic")
	epoch, topics, records := w.beat("a", 0).MemberEpoch, []string{"t"}, len(w.log)
	w.settings.Share.MaxSize = 1
	for want, requests := range map[kafka.ErrorCode][]kmsg.ShareGroupHeartbeatRequest{
		kafka.ErrInvalidRequest: {
			{GroupID: "h", MemberID: " ", SubscribedTopicNames: topics},
			{GroupID: " ", MemberID: "a", SubscribedTopicNames: topics},
			{GroupID: "h", MemberID: "a", SubscribedTopicNames: topics, RackID: new("")},
			{GroupID: "h", MemberID: "a", SubscribedTopicNames: []string{}},
			{GroupID: "h", MemberID: "a", SubscribedTopicNames: []string{strings.Repeat("t", 1<<20)}},
			{GroupID: "g", MemberID: "a", MemberEpoch: -2},
		},
		kafka.ErrGroupIDNotFound: {
			{GroupID: "h", MemberID: "a", MemberEpoch: 1},
			{GroupID: "h", MemberID: "a", MemberEpoch: -1},
			{GroupID: "classic", MemberID: "a", SubscribedTopicNames: topics},
		},
		kafka.ErrGroupMaxSizeReached: {{GroupID: "g", MemberID: "b", SubscribedTopicNames: topics}},
		kafka.ErrUnknownMemberID:     {{GroupID: "g", MemberID: "b", MemberEpoch: -1}},
		kafka.ErrFencedMemberEpoch:   {{GroupID: "g", MemberID: "a", MemberEpoch: epoch + 1}},
	} {
		for i := range requests {
			got := kafka.ErrorCode(w.replies[w.send(&requests[i])].(*kmsg.ShareGroupHeartbeatResponse).ErrorCode)
			if got != want || len(w.log) != records {
				t.Fatalf("request %d for %s: %s with %d records", i, want.Name(), got.Name(), len(w.log)-records)
			}
		}
	}
}

// TestTopicChanges checks that a partition is assigned only after its initialization has succeeded.
// A partition that is added to a topic starts at offset 0, and a deleted topic is unassigned.
func TestTopicChanges(t *testing.T) {
	w := newWorld(t)
	w.settings.Share.AssignmentInterval = 0
	var epoch int32
	wantAssigned := func(want int) {
		t.Helper()
		resp, got := w.beat("a", epoch), 0
		for _, topic := range resp.Assignment.TopicPartitions {
			got += len(topic.Partitions)
		}
		if epoch = resp.MemberEpoch; got != want {
			t.Fatalf("%d partitions are assigned, want %d", got, want)
		}
	}
	wantAssigned(0)
	w.respond(kafka.ErrCoordinatorNotAvailable)
	if wantAssigned(0); len(w.sends) > 0 {
		t.Fatal("the initialization is repeated without a backoff")
	}
	w.pass(time.Second)
	wantAssigned(0)
	if ops := w.respond(kafka.ErrNone); ops[0].Start != state.None {
		t.Errorf("a new topic starts at %d instead of share.auto.offset.reset", ops[0].Start)
	}
	wantAssigned(1)

	w.partitions = 2
	w.machine.Changed([]string{"t"})
	wantAssigned(1)
	if ops := w.respond(kafka.ErrNone); len(ops) != 1 || ops[0].Key.Partition != 1 || ops[0].Start != 0 {
		t.Errorf("operations for the added partition: %+v", ops)
	}
	wantAssigned(2)

	w.partitions = 0
	w.machine.Deleted([]metaimage.TopicRef{{Name: "t", ID: kafka.UUID{'t'}}})
	wantAssigned(0)
}

// TestGroupCounts checks the number of share groups in each state, also after a load.
func TestGroupCounts(t *testing.T) {
	w := newWorld(t)
	for _, step := range []struct {
		do   func()
		want map[string]int
	}{
		{func() { w.beat("a", 0); w.beat("b", 0) }, map[string]int{"share/Stable": 1}},
		{func() { w.respond(kafka.ErrNone); w.beat("a", -1) }, map[string]int{"share/Stable": 1}},
		{func() { w.load(w.log) }, map[string]int{"share/Stable": 1}},
		{func() { w.beat("b", -1) }, map[string]int{"share/Empty": 1}},
		{func() { w.load(w.log) }, map[string]int{"share/Empty": 1}},
		{func() { w.send(&kmsg.DeleteGroupsRequest{Groups: []string{"g"}}); w.respond(kafka.ErrNone) }, map[string]int{}},
		{func() { w.load(w.log) }, map[string]int{}},
	} {
		step.do()
		got := map[string]int{}
		for _, c := range w.machine.Census() {
			if c.N != 0 {
				got[c.What] = c.N
			}
		}
		if !maps.Equal(got, step.want) {
			t.Fatalf("after %d records: %v, want %v", len(w.log), got, step.want)
		}
	}
}

// TestTooManyPartitions checks that a group creates no partition state that it cannot record.
func TestTooManyPartitions(t *testing.T) {
	w := newWorld(t)
	w.machine.SetMaxMessageBytes(1000)
	w.partitions = 1000
	resp := w.beat("a", 0)
	if len(w.sends) > 0 || len(resp.Assignment.TopicPartitions) > 0 {
		t.Fatalf("%d requests to the share coordinators, assignment %+v", len(w.sends), resp.Assignment)
	}
	w.machine.SetMaxMessageBytes(1 << 20)
	for range 2 {
		w.pass(30 * time.Second)
		resp = w.beat("a", resp.MemberEpoch)
	}
	if ops := w.respond(kafka.ErrNone); len(ops) != w.partitions {
		t.Errorf("with a higher limit, %d partitions are initialized", len(ops))
	}
}
