package controller

import (
	"encoding/binary"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/internal/protocol/clusterlevel"
	"github.com/moldau/moldau/internal/protocol/extension"
)

// leaderRequest returns a request of a partition's leader that has a tagged field instead of an ISR.
func leaderRequest(img *metaimage.Image, id kafka.TopicPartition, tag uint32, value []byte) kmsg.Request {
	p := img.Partition(id)
	asked := alteredPartition{Partition: p.ID, LeaderEpoch: p.LeaderEpoch, PartitionEpoch: p.PartitionEpoch}
	asked.UnknownTags.Set(tag, value)
	return &kmsg.AlterPartitionRequest{
		Version: 3, BrokerID: p.Leader, BrokerEpoch: img.Broker(p.Leader).BrokerEpoch,
		Topics: []kmsg.AlterPartitionRequestTopic{{TopicID: id.Topic, Partitions: []alteredPartition{asked}}},
	}
}

// handOvers returns the requests that the leaders send when all planned leaders have caught up.
func handOvers(img *metaimage.Image) (requests []kmsg.Request) {
	for _, topic := range img.Topics() {
		for index, p := range topic.Partitions() {
			if len(p.PlannedLeader) > 0 {
				id := kafka.TopicPartition{Topic: topic.ID, Partition: index}
				requests = append(requests, leaderRequest(img, id, extension.TagHandOver, []byte{}))
			}
		}
	}
	return requests
}

// catchUp completes all planned changes of leaders.
func (f *fixture) catchUp() {
	for _, req := range handOvers(f.Image()) {
		f.Handle(f.now, req)
	}
}

// planned returns a fixture in which broker 2 leads and broker 1 is planned, and the pending response.
func planned(t *testing.T) (*fixture, PendingElections, *kmsg.ElectLeadersResponseTopicPartition) {
	t.Helper()
	f := newFixture(t, ordersTopic(partitionRecord(2, []int32{1, 2, 3}, []int32{1, 2, 3}))...)
	reply := f.Handle(f.now, &kmsg.ElectLeadersRequest{Version: 2}).Reply.(*kmsg.ElectLeadersResponse)
	pending := PendingElectionsOf(f.Image(), reply).Settle(f.Image())
	if p := f.orders(0); p.Leader != 2 || !slices.Equal(p.PlannedLeader, []int32{1}) || len(pending) != 1 {
		t.Fatalf("the partition is %+v, with %d pending elections", p, len(pending))
	}
	return f, pending, &reply.Topics[0].Partitions[0]
}

func TestElectionEndsWithTheHandOver(t *testing.T) {
	f, pending, result := planned(t)
	f.catchUp()
	if len(pending.Settle(f.Image())) != 0 || result.ErrorCode != 0 || f.orders(0).Leader != 1 {
		t.Errorf("the result is %+v, and the partition %+v", result, f.orders(0))
	}
}

func TestElectionFailsIfThePlannedLeaderIsFenced(t *testing.T) {
	f, pending, result := planned(t)
	late := handOvers(f.Image())[0]
	f.Handle(f.now, &kmsg.BrokerHeartbeatRequest{BrokerID: 1, BrokerEpoch: fixtureBrokerEpoch, WantFence: true})
	f.Handle(f.now, late)
	settled := len(pending.Settle(f.Image())) == 0
	if !settled || result.ErrorCode != int16(kafka.ErrPreferredLeaderNotAvailable) || f.orders(0).Leader != 2 {
		t.Errorf("the result is %+v, and the partition %+v", result, f.orders(0))
	}
}

// TestHandOverOfAnEarlierPartitionEpoch checks that a late request elects nobody, because its leader has
// acknowledged records since.
func TestHandOverOfAnEarlierPartitionEpoch(t *testing.T) {
	f, _, _ := planned(t)
	late := handOvers(f.Image())[0]
	deletion := binary.BigEndian.AppendUint64(nil, 6)
	f.Handle(f.now, leaderRequest(f.Image(), kafka.TopicPartition{Topic: ordersID}, extension.TagDeletion, deletion))
	f.Handle(f.now, late)
	if p := f.orders(0); p.Leader != 2 || p.DeletedBelow != 6 || p.DeletedEpoch != fixtureLeaderEpoch {
		t.Errorf("the partition is %+v", p)
	}
}

// TestNoPlanBeforeFinalization checks that an election does not wait for a leader of version 0.5.0.
func TestNoPlanBeforeFinalization(t *testing.T) {
	all := []int32{1, 2, 3}
	f := newFixtureAt(t, clusterlevel.Version05, ordersTopic(partitionRecord(2, all, all))...)
	f.Handle(f.now, &kmsg.ElectLeadersRequest{Version: 2})
	if p := f.orders(0); p.Leader != 1 || p.PlannedLeader != nil {
		t.Errorf("the partition is %+v", p)
	}
}
