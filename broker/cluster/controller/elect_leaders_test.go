package controller

import (
	"maps"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
)

// TestElectLeaders checks the result and the leader of each partition. A request for all partitions
// omits the partitions that need no election.
func TestElectLeaders(t *testing.T) {
	type results = map[int32]kafka.ErrorCode
	const notNeeded, noPreferred, noEligible = kafka.ErrElectionNotNeeded, kafka.ErrPreferredLeaderNotAvailable, kafka.ErrEligibleLeadersNotAvailable
	named := func(topic string, partitions ...int32) []kmsg.ElectLeadersRequestTopic {
		return []kmsg.ElectLeadersRequestTopic{{Topic: topic, Partitions: partitions}}
	}
	unchanged := []int32{1, 2, 2, -1, -1}
	for _, c := range []struct {
		name     string
		election int8
		topics   []kmsg.ElectLeadersRequestTopic
		topLevel kafka.ErrorCode
		want     results
		leaders  []int32
	}{
		{"preferred", 0, named("orders", 0, 1, 2), kafka.ErrNone, results{0: notNeeded, 1: kafka.ErrNone, 2: noPreferred}, []int32{1, 1, 2, -1, -1}},
		{"all preferred", 0, nil, kafka.ErrNone, results{1: kafka.ErrNone, 2: noPreferred, 3: noPreferred, 4: noPreferred}, []int32{1, 1, 2, -1, -1}},
		{"unclean", 1, named("orders", 1, 3, 4), kafka.ErrNone, results{1: notNeeded, 3: kafka.ErrNone, 4: noEligible}, []int32{1, 2, 2, 3, -1}},
		{"all unclean", 1, nil, kafka.ErrNone, results{3: kafka.ErrNone, 4: noEligible}, []int32{1, 2, 2, 3, -1}},
		{"empty list", 0, []kmsg.ElectLeadersRequestTopic{}, kafka.ErrNone, results{}, unchanged},
		{"unknown partition", 0, named("orders", 5), kafka.ErrNone, results{5: kafka.ErrUnknownTopicOrPartition}, unchanged},
		{"unknown topic", 1, named("absent", 3), kafka.ErrNone, results{3: kafka.ErrUnknownTopicOrPartition}, unchanged},
		{"unknown election type", 2, named("orders", 1, 3), kafka.ErrInvalidRequest, results{1: kafka.ErrInvalidRequest, 3: kafka.ErrInvalidRequest}, unchanged},
	} {
		t.Run(c.name, func(t *testing.T) {
			f := newFixture(t, ordersTopic(
				healthyPartition(),
				partitionRecord(2, []int32{1, 2}, []int32{1, 2}),
				partitionRecord(2, []int32{1, 2}, []int32{2}),
				partitionRecord(-1, []int32{4, 3}, []int32{4}),
				partitionRecord(-1, []int32{4}, []int32{4}),
			)...)
			reply := f.Handle(f.now, &kmsg.ElectLeadersRequest{Version: 2, ElectionType: c.election, Topics: c.topics}).Reply.(*kmsg.ElectLeadersResponse)
			f.catchUp()
			got := results{}
			for _, topic := range reply.Topics {
				for _, p := range topic.Partitions {
					got[p.Partition] = kafka.ErrorCode(p.ErrorCode)
				}
			}
			if kafka.ErrorCode(reply.ErrorCode) != c.topLevel || !maps.Equal(got, c.want) {
				t.Errorf("got %v and %v, want %v and %v", kafka.ErrorCode(reply.ErrorCode), got, c.topLevel, c.want)
			}
			var leaders []int32
			for id := range int32(len(c.leaders)) {
				leaders = append(leaders, f.orders(id).Leader)
			}
			if !slices.Equal(leaders, c.leaders) {
				t.Errorf("the leaders are %v, want %v", leaders, c.leaders)
			}
		})
	}
}
