package kafka

import (
	"encoding/binary"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/protocol/extension"
)

// TagSuccessors is a tagged field of a partition in AlterPartition. It holds broker IDs (int32), and
// asks the controller to elect one of these brokers instead of changing the ISR. The request has an
// empty ISR, which a controller that does not know the field rejects.
const TagSuccessors = extension.TagSuccessors

// HandOverRequest returns the request with which a leader gives up its leadership.
func HandOverRequest(leader int32, brokerEpoch int64, id TopicPartition, leaderEpoch int32, successors []int32) *kmsg.AlterPartitionRequest {
	var value []byte
	for _, b := range successors {
		value = binary.BigEndian.AppendUint32(value, uint32(b))
	}
	p := kmsg.NewAlterPartitionRequestTopicPartition()
	p.Partition, p.LeaderEpoch = id.Partition, leaderEpoch
	p.UnknownTags.Set(TagSuccessors, value)
	req := kmsg.NewPtrAlterPartitionRequest()
	req.Version, req.BrokerID, req.BrokerEpoch = 3, leader, brokerEpoch
	req.Topics = []kmsg.AlterPartitionRequestTopic{{TopicID: id.Topic, Partitions: []kmsg.AlterPartitionRequestTopicPartition{p}}}
	return req
}

// Successors returns the brokers in TagSuccessors, or nil.
func Successors(p *kmsg.AlterPartitionRequestTopicPartition) (list []int32) {
	p.UnknownTags.Each(func(key uint32, value []byte) {
		for ; key == TagSuccessors && len(value) >= 4; value = value[4:] {
			list = append(list, int32(binary.BigEndian.Uint32(value)))
		}
	})
	return list
}
