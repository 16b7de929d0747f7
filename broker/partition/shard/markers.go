package shard

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/partition/replica"
)

// numberAttempt adds a kafka.MarkerAttempt to the markers that the producer epoch does not protect.
// The numbers follow the monotonic clock, so they also increase if the replica is opened again.
func (hc *hostedCoordinator) numberAttempt(req *kmsg.WriteTxnMarkersRequest) {
	hc.attempt = max(hc.attempt+1, int64(hc.shard.now.Mono))
	img := hc.topics()
	for _, m := range req.Markers {
		if m.TransactionVersion >= 2 {
			continue
		}
		for i := range m.Topics {
			topic := img.TopicByName(m.Topics[i].Topic)
			kafka.SetMarkerAttempt(&m.Topics[i], hc.attempt, func(partition int32) int32 {
				if topic == nil || topic.Partition(partition) == nil {
					return 0 // the topic was just deleted
				}
				return topic.Partition(partition).LeaderEpoch
			})
		}
	}
}

// leaderEpochOf returns the leader epoch in which a marker may be appended.
func leaderEpochOf(a kafka.MarkerAttempt) int32 {
	if a.Number == 0 {
		return replica.NoEpoch
	}
	return a.LeaderEpoch
}
