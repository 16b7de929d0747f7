package broker

import (
	"testing"

	"github.com/moldau/moldau/internal/client/balance"
)

func TestPromotionFollowsLeaderRacks(t *testing.T) {
	for _, x := range []struct {
		racks  []string
		leader int32
		want   int
	}{
		{nil, 2, 2},
		{[]string{"a"}, 2, 6},
		{[]string{"a", "b"}, 2, 3},
		{[]string{"a", "b"}, 3, 6},
		{[]string{"b"}, 2, 0},
	} {
		c := balance.Cluster{Brokers: []balance.Broker{{ID: 1, Rack: "a"}, {ID: 2, Rack: "b"}, {ID: 3, Rack: "c"}}}
		for i := range int32(6) {
			replicas := []int32{2, 3, 1}
			c.Partitions = append(c.Partitions, balance.Partition{Topic: "t", Partition: i, Replicas: replicas, ISR: replicas, Leader: x.leader, LeaderRacks: x.racks})
		}
		plan, err := planPromotion(c, 1)
		if len(plan) != x.want || err != nil {
			t.Errorf("with the racks %v and the leader %d, broker 1 gets %d of 6 leaderships, want %d; error %v", x.racks, x.leader, len(plan), x.want, err)
		}
	}
}
