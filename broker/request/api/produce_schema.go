package api

import (
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/partition/replica"
	"github.com/moldau/moldau/broker/partition/shard"
	"github.com/moldau/moldau/broker/request/server"
	"github.com/moldau/moldau/broker/request/validation"
	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/broker/storage/buffer"
	"github.com/moldau/moldau/internal/base/invariant"
	"github.com/moldau/moldau/internal/protocol/schemaapi"
)

// beginCheck starts the schema validation of a batch.
func (c *produceCall) beginCheck(hd *shard.Handle, policy *schemaapi.Policy) *validation.Check {
	return c.h.cfg.Validation.Begin(validation.Batch{
		Policy: policy, Topic: hd.Topic, Partition: hd.ID, Acknowledged: c.acks != int16(replica.AcksNone), Timeout: c.timeout,
	})
}

// checkedPart is a batch that has violations, must wait, has unchecked payloads, or follows a rejection. It has its own message to the shard.
//
// A refused batch goes to the shard too, marked as late. The replica then acknowledges it if it is a
// duplicate, and otherwise keeps the producer's later batches from overtaking it.
type checkedPart struct {
	call       *produceCall
	check      *validation.Check
	message    shard.Produce
	header     batch.Header
	gaps       *validation.Gaps
	followsGap bool
	refusal    *batch.Error
	count      bool
}

// submit passes a batch to its shard when schema validation has decided.
func (c *produceCall) submit(req *server.Request, check *validation.Check, part shard.ProducePart, h batch.Header) {
	check.Client = schemaapi.Client{ID: string(req.ClientID), Principal: req.Conn.Principal.String(), Host: req.Conn.Host}
	c.checked = true
	k := &checkedPart{call: c, check: check, header: h, gaps: &producerOf(req.Conn).Gaps}
	k.message = shard.Produce{
		Acks: int8(c.acks), Timeout: c.timeout, Admission: c.transaction, KnowsAbortable: c.version >= 11,
		Parts: []shard.ProducePart{part}, Done: k,
	}
	c.flush(req)            // the request may have an earlier batch for the partition
	if check.Acknowledged { // with acks=0, the connection's later requests need not wait
		c.left.Add(1)
	}
	retained := h.Size()
	if !c.held {
		retained = max(retained, len(req.Body))
	}
	decompressors := c.h.unpack
	unpack := func(data []byte, use func(body []byte)) {
		err := decompressors.withBody(h, data, func(body []byte) error {
			use(body)
			return nil
		})
		invariant.Check(err == nil, "a validated batch cannot be decompressed: %v", err)
	}
	queued := producerOf(req.Conn).Submit(validation.Submission{
		Check: check, Data: part.Data.Bytes, Bytes: retained, Compressed: h.Codec() != batch.CodecNone, Unpack: unpack, Forward: k.forward,
	})
	c.held = c.held || queued
}

func (k *checkedPart) forward(refusal *batch.Error, count bool) {
	k.refusal, k.count = refusal, count
	part := &k.message.Parts[0]
	k.followsGap = k.gaps.Observe(part.Handle.ID, &k.header, refusal != nil && refusal.Code == kafka.ErrInvalidRecord)
	if refusal == nil {
		part.Seal()
		k.call.h.stats.produced(part.Handle.Topic, k.header.Size(), int(k.header.Count))
	} else {
		part.Data.Release()
		part.Data, part.Late = buffer.Slice{}, true
		k.call.h.stats.rejected(k.header.Size())
	}
	k.message.Send()
}

// ProduceDone implements shard.ProduceDone.
func (k *checkedPart) ProduceDone(p *shard.Produce) {
	part := &p.Parts[0]
	refused := k.refusal != nil && part.Code == kafka.ErrNotLeaderOrFollower && part.Message == replica.LateMessage
	if k.count && (refused || k.refusal == nil && part.Code == kafka.ErrNone) {
		k.check.Count()
	}
	if !k.check.Acknowledged {
		return
	}
	if refused {
		part.Code, part.Message = k.refusal.Code, k.refusal.Message
		k.call.parts[part.Index].records = k.refusal.Records
	}
	if k.followsGap {
		k.failAfterGap(part)
	}
	k.call.ProduceDone(p)
}

// failAfterGap replaces an error after which librdkafka would retry. UNKNOWN_PRODUCER_ID instead makes it abort
// and start a new epoch. Java renumbers its batches, and retries after this error if the log start offset is unknown.
func (k *checkedPart) failAfterGap(part *shard.ProducePart) {
	switch part.Code {
	case kafka.ErrNone:
		k.gaps.Close(part.Handle.ID)
	case kafka.ErrOutOfOrderSequenceNumber, kafka.ErrNotEnoughReplicas, kafka.ErrNotLeaderOrFollower:
		if k.call.h.otherLeader(part.Handle.ID) == nil {
			part.Code, part.Message, part.LogStart = kafka.ErrUnknownProducerID, validation.GapMessage, -1
		}
	}
}
