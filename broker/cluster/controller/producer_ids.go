package controller

import (
	"math"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/internal/simhook/bound"
)

// producerIDBlock is the number of producer ids that a broker receives at a time (KIP-730).
const producerIDBlock = 1000

// allocateProducerIDs allocates a block of producer ids. No id is allocated twice.
func (m *Machine) allocateProducerIDs(req *kmsg.AllocateProducerIDsRequest) ([]metarecord.Record, kmsg.Response) {
	b := m.img.Broker(req.BrokerID)
	if b == nil || b.BrokerEpoch != req.BrokerEpoch {
		return nil, ErrorReply(req, kafka.ErrStaleBrokerEpoch, "")
	}
	first := bound.Raise("controller.producer-id", m.img.NextProducerID(), 1<<31, 1<<32, 1<<62)
	n := bound.Of[int32]("controller.producer-ids", producerIDBlock, 1, 4)
	if first > math.MaxInt64-producerIDBlock {
		return nil, ErrorReply(req, kafka.ErrUnknownServerError, "")
	}
	reply := kmsg.NewPtrAllocateProducerIDsResponse()
	reply.ProducerIDStart, reply.ProducerIDLen = first, n
	r := &metarecord.ProducerIDs{BrokerID: req.BrokerID, BrokerEpoch: req.BrokerEpoch, NextProducerID: first + int64(n)}
	return []metarecord.Record{r}, reply
}
