package api

import (
	"errors"
	"fmt"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/partition/replica"
	"github.com/moldau/moldau/broker/partition/shard"
	"github.com/moldau/moldau/broker/request/server"
	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/internal/protocol/mirrorapi"
)

// mirrorTag reads the tagged fields of a partition, and returns the operation of a mirror, or nil.
func (r *reader) mirrorTag() (op *replica.MirrorOp) {
	if !r.flexible {
		return nil
	}
	n := int(r.Uvarint())
	if n > tagsMax {
		r.Fail(kafka.ErrShort)
		return nil
	}
	for range n {
		if tag, value := r.Uvarint(), r.Take(int(r.Uvarint())); tag == mirrorapi.Tag {
			op = &replica.MirrorOp{Request: mirrorapi.Decode(value)}
		}
	}
	return op
}

// mirrorPart is like part for the operation of a mirror. That requires Alter on the topic in addition
// to Write, because the ACLs that the mirror copies give Write to the source's producers.
func (c *produceCall) mirrorPart(req *server.Request, topic *metaimage.Topic, op *replica.MirrorOp, records []byte) {
	p := &c.parts[c.read]
	if topic != nil && !c.may.All() && !c.may.May(acl.Alter, acl.Topic, topic.Name) {
		c.may.AuditDenied(keyProduce)
		p.code, p.message = kafka.ErrTopicAuthorizationFailed, "a mirror requires Write and Alter on the topic"
		return
	}
	if c.acks != int16(replica.AcksAll) || len(records) > 0 && op.Op != mirrorapi.OpAppend {
		p.code, p.message = kafka.ErrInvalidRequest, "a mirror must use acks=all, and only its appends may have records"
		return
	}
	hd := c.check(p, req, topic)
	if hd == nil || len(records) > 0 && !c.chargeOwner(p, req, topic.Name, len(records)) {
		return
	}
	count, err := describeCopies(op, records)
	if err != nil {
		c.h.stats.rejected(len(records))
		p.code, p.message = kafka.ErrInvalidRecord, err.Error()
		return
	}
	part := shard.ProducePart{Handle: hd, Index: c.read, Mirror: op}
	if len(records) > 0 {
		part.Data, part.Late = c.slice(req, &c.h.budgets[hd.Dir()].frames, records)
		part.Seal()
		c.h.stats.produced(hd.Topic, len(records), count)
	}
	to := c.sendTo(hd.ShardIndex())
	to.Parts = append(to.Parts, part)
}

// describeCopies verifies consecutive batches, adds them to op and returns their number of records.
// Like a follower, it does not decompress the records, which the source has validated.
func describeCopies(op *replica.MirrorOp, records []byte) (count int, err error) {
	for len(records) > 0 {
		h, raw, rest, err := batch.Next(records)
		if err == nil {
			err = batch.CheckCRC(raw)
		}
		if err != nil {
			return 0, err
		}
		b, err := seglog.ReadBatch(&h, raw)
		if err != nil {
			return 0, err
		}
		op.Batches = append(op.Batches, b)
		switch first := op.Batches[0].BaseOffset; {
		case h.IsSealed():
			return 0, errors.New("the batch is encrypted")
		case int64(h.Count) > int64(h.LastOffsetDelta)+1:
			return 0, fmt.Errorf("record batch with %d records and last offset delta %d", h.Count, h.LastOffsetDelta)
		case len(op.Batches) > mirrorapi.BatchesMax || b.LastOffset()-first >= mirrorapi.SpanMax:
			return 0, fmt.Errorf("an append may have at most %d batches and %d offsets", mirrorapi.BatchesMax, mirrorapi.SpanMax)
		}
		count, records = count+int(h.Count), rest
	}
	return count, nil
}
