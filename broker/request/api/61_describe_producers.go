package api

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/partition/shard"
	"github.com/moldau/moldau/broker/request/server"
)

// describeProducers handles DescribeProducers (key 61, KIP-664). It returns the leader's producer
// state, including open transactions.
func (h *Handler) describeProducers(_ *server.Request, r *kmsg.DescribeProducersRequest) kmsg.Response {
	resp := kmsg.NewPtrDescribeProducersResponse()
	img := h.cfg.Manager.Image()
	for _, t := range r.Topics {
		topic := kmsg.NewDescribeProducersResponseTopic()
		topic.Topic = t.Topic
		for _, index := range t.Partitions {
			p := kmsg.NewDescribeProducersResponseTopicPartition()
			p.Partition, p.ErrorCode = index, int16(kafka.ErrUnknownTopicOrPartition)
			if known := img.TopicByName(t.Topic); known != nil {
				hd, code := h.topicHandle(known, index)
				if code == kafka.ErrNone {
					p.ActiveProducers, code = producersOf(hd)
				}
				p.ErrorCode = int16(code)
			}
			switch {
			case !validTopicName(t.Topic):
				p.ErrorCode = int16(kafka.ErrInvalidTopicException)
			case img.TopicByName(t.Topic) == nil:
				p.ErrorMessage = ptr("This server does not host this topic-partition.")
			}
			topic.Partitions = append(topic.Partitions, p)
		}
		resp.Topics = append(resp.Topics, topic)
	}
	return resp
}

func producersOf(hd *shard.Handle) ([]kmsg.DescribeProducersResponseTopicPartitionActiveProducer, kafka.ErrorCode) {
	q := &shard.Query{Handle: hd, Kind: shard.QueryProducers}
	if !q.Do() {
		return nil, kafka.ErrNotLeaderOrFollower
	}
	entries := q.Producers.Entries()
	out := make([]kmsg.DescribeProducersResponseTopicPartitionActiveProducer, len(entries))
	for i := range entries {
		e := &entries[i]
		out[i] = kmsg.NewDescribeProducersResponseTopicPartitionActiveProducer()
		out[i].ProducerID, out[i].ProducerEpoch, out[i].LastSequence = e.ProducerID, int32(e.Epoch), e.LastSequence
		out[i].LastTimestamp, out[i].CoordinatorEpoch, out[i].CurrentTxnStartOffset = e.Timestamp, e.CoordinatorEpoch, e.FirstTxnOffset
	}
	return out, kafka.ErrNone
}
