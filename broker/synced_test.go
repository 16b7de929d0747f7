package broker

import (
	"testing"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/metadata/metarecord"
)

func TestReplicasBehind(t *testing.T) {
	for name, test := range map[string]struct {
		partition metarecord.Partition
		want      int
	}{
		"in sync":      {metarecord.Partition{Replicas: []int32{1, 2}, ISR: []int32{1, 2}, Leader: 1}, 0},
		"out of sync":  {metarecord.Partition{Replicas: []int32{1, 2}, ISR: []int32{1}, Leader: 1}, 1},
		"other broker": {metarecord.Partition{Replicas: []int32{1, 3}, ISR: []int32{1}, Leader: 1}, 0},
		"being added":  {metarecord.Partition{Replicas: []int32{1, 2}, ISR: []int32{1}, AddingReplicas: []int32{2}, Leader: 1}, 0},
		"no leader":    {metarecord.Partition{Replicas: []int32{1, 2}, Leader: metaimage.NoLeader}, 0},
	} {
		topic := &metarecord.Topic{Name: "t", TopicID: kafka.UUID{7}}
		test.partition.TopicID = topic.TopicID
		img, _, err := metaimage.New("cluster").Apply([]metarecord.Record{topic, &test.partition}, 0, 1)
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		if got := replicasBehind(img)[2]; got != test.want {
			t.Errorf("%s: got %d, want %d", name, got, test.want)
		}
	}
}

// TestLagBlocksStopsAndLeavesOneBrokerReady tries every set of lagging brokers.
func TestLagBlocksStopsAndLeavesOneBrokerReady(t *testing.T) {
	for size := 3; size <= 6; size++ {
		for set := range 1 << size {
			var brokers []brokerLag
			lagging := 0
			for id := range size {
				brokers = append(brokers, brokerLag{int32(id), set >> id & 1})
				lagging += brokers[id].behind
			}
			for _, starting := range []bool{false, true} {
				var unready []brokerLag
				for _, b := range brokers {
					if checkLag(brokers, b.id, starting) != nil {
						unready = append(unready, b)
					}
				}
				// A budget of one allows the eviction of the only unready pod.
				safe := len(unready) >= min(lagging, 2) && (len(unready) != 1 || unready[0].behind > 0)
				needless := len(unready) > lagging && (!starting || lagging == 0)
				if !safe || needless || len(unready) == size {
					t.Errorf("%v, starting %t: the unready brokers are %v", brokers, starting, unready)
				}
			}
			if err := checkLag(brokers, int32(size-1), true); (err != nil) != (lagging > 0) {
				t.Errorf("%v: the restarted broker got %v", brokers, err)
			}
		}
	}
	if checkLag([]brokerLag{{1, 0}}, 1, true) != nil || checkLag(nil, 1, false) == nil {
		t.Error("a single broker must be ready unless it is fenced")
	}
}

func TestRolloutWaitsForNeededBrokers(t *testing.T) {
	for name, test := range map[string]struct {
		replicas []int32
		voter    int32
		waits    bool
	}{
		"a replica": {[]int32{1, 0}, 1, true},
		"a vote":    {[]int32{1, 2}, 0, true},
		"removed":   {[]int32{1, 2}, 1, false},
	} {
		topic := &metarecord.Topic{Name: "t", TopicID: kafka.UUID{7}}
		img, _, err := metaimage.New("cluster").Apply([]metarecord.Record{
			&metarecord.RegisterBroker{BrokerID: 0, BrokerEpoch: 1, Fenced: true},
			&metarecord.RegisterBroker{BrokerID: 1, BrokerEpoch: 2},
			&metarecord.RegisterBroker{BrokerID: 2, BrokerEpoch: 3},
			topic, &metarecord.Partition{TopicID: topic.TopicID, Replicas: test.replicas, ISR: []int32{1}, Leader: 1},
		}, 0, 1)
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		voters := []config.Voter{{ID: test.voter}}
		older, restarted := checkPeers(img, 1, voters), checkPeers(img, 2, voters)
		if older != nil || (restarted != nil) != test.waits {
			t.Errorf("%s: the older broker got %v, and the restarted one %v", name, older, restarted)
		}
	}
}

func TestOwnLagLeavesOneBrokerReady(t *testing.T) {
	const size = 3
	for set := range 1 << size {
		brokers := []brokerLag{{0, set & 1}, {1, set & 2}, {2, set & 4}}
		for _, b := range brokers {
			exempt := set == 1<<size-1 && b.id == 0
			if err := checkOwnLag(brokers, b.id); (err == nil) != (b.inSync() || exempt) {
				t.Errorf("%v: broker %d got %v", brokers, b.id, err)
			}
		}
	}
}
