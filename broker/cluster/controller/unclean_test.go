package controller

import (
	"slices"
	"testing"

	"github.com/moldau/moldau/broker/metadata/metarecord"
)

// TestUncleanElections checks that an election is unclean only if the new leader was in neither the
// ISR nor the ELR (C1).
func TestUncleanElections(t *testing.T) {
	p := partitionRecord(1, []int32{1, 2, 3}, []int32{1})
	p.EligibleLeaderReplicas = []int32{2}
	img := newFixture(t, ordersTopic(healthyPartition(), p)...).Image()
	change := func(partition, leader int32, isr ...int32) metarecord.Record {
		return &metarecord.PartitionChange{TopicID: ordersID, PartitionID: partition, Leader: leader, ISR: isr}
	}
	const sameLeader = -2
	unclean := []UncleanElection{{Topic: "orders", Partition: 1, Leader: 3}}
	for _, c := range []struct {
		name    string
		records []metarecord.Record
		want    []UncleanElection
	}{
		{"from the ISR", []metarecord.Record{change(0, 3)}, nil},
		{"from the ELR", []metarecord.Record{change(1, 2, 2)}, nil},
		{"no leader", []metarecord.Record{change(1, -1)}, nil},
		{"new partition", []metarecord.Record{change(2, 3)}, nil},
		{"joined the ISR before", []metarecord.Record{change(1, sameLeader, 1, 3), change(1, sameLeader), change(1, 3)}, nil},
		{"out of sync", []metarecord.Record{metarecord.NewNoOp(), change(1, 3, 3)}, unclean},
		{"joined the ISR of another partition", []metarecord.Record{change(0, sameLeader, 1, 3), change(1, 3, 3)}, unclean},
	} {
		if got := UncleanElections(img, c.records); !slices.Equal(got, c.want) {
			t.Errorf("%s: got %v, want %v", c.name, got, c.want)
		}
	}
}
