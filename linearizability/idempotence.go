package linearizability

import (
	"cmp"
	"slices"

	"github.com/moldau/moldau/linearizability/history"
)

// checkIdempotence checks producer IDs, epochs and sequence numbers against the logs. Each sequence
// number must have one value, and values must appear once and in order. It also compares the
// assigned producer IDs with each other and with the IDs in the logs.
func checkIdempotence(r *run) {
	for _, p := range r.parts {
		r.sequences(p)
		r.produceResponses(p)
		r.finalSequences(p)
	}
	r.producerIDs()
	r.nextProducerIDs()
	r.transactionalIDs()
	for _, event := range r.events {
		if event.Kind == history.EventForgotten {
			r.violation("forgotten", nil, "%s rejected %s at %s as if the producer were unknown", r.name(history.TopicPartition{Topic: event.Topic, Partition: event.Partition}), event.Name, seconds(event.At))
		}
	}
}

// producerEpoch identifies one epoch of a producer.
type producerEpoch struct {
	id    int64
	epoch int16
}

type sequenced struct {
	producerEpoch
	sequence int32
}

// sequences checks that, across all reads, a producer's sequence number maps to one value at one
// offset, and that the value was sent with that sequence number.
func (r *run) sequences(p *partition) {
	seen := map[sequenced]observation{}
	for _, op := range p.reads {
		for _, record := range op.Read.Records {
			if a := r.appends[record.Value]; a != nil {
				r.sentUnder(p, a, &record, op)
			}
			if record.ProducerID < 0 || record.Sequence < 0 {
				continue
			}
			key := sequenced{producerEpoch{record.ProducerID, record.ProducerEpoch}, record.Sequence}
			s := observation{value: record.Value, offset: record.Offset, op: op}
			before, there := seen[key]
			if !there {
				seen[key] = s
				continue
			}
			if (before.value != s.value || before.offset != s.offset) && !r.lostBetween(p, before, s) {
				anomaly := "sequence-reused"
				if before.value == s.value {
					anomaly = "duplicate"
				}
				r.violation(anomaly, []*history.Op{before.op, op}, "%s: producer %d/%d sequence %d is %x at offset %d and %x at offset %d",
					p, key.id, key.epoch, key.sequence, before.value, before.offset, s.value, s.offset)
			}
		}
	}
}

// sentUnder checks that a record has the producer and sequence number with which it was sent.
func (r *run) sentUnder(p *partition, a *appended, record *history.Record, op *history.Op) {
	sent := a.first.Produce
	if sent.BaseSequence < 0 || sent.ProducerID < 0 || a.attempts > 1 {
		return
	}
	if want := wrap(sent.BaseSequence, a.position); record.ProducerID != sent.ProducerID || record.ProducerEpoch != sent.ProducerEpoch || record.Sequence != want {
		r.violation("altered-sequence", []*history.Op{a.first, op}, "%s: value %x was sent by producer %d/%d with sequence %d, but read with producer %d/%d and sequence %d",
			p, record.Value, sent.ProducerID, sent.ProducerEpoch, want, record.ProducerID, record.ProducerEpoch, record.Sequence)
	}
}

// wrap returns the nth sequence number after base. Sequence numbers wrap from math.MaxInt32 to 0.
func wrap(base int32, n int) int32 {
	return int32((int64(base) + int64(n)) % (1 << 31))
}

func (r *run) lostBetween(p *partition, one, other observation) bool {
	from := min(one.op.Invoke, other.op.Invoke)
	for _, s := range []observation{one, other} {
		if a := r.appends[s.value]; a != nil {
			from = min(from, a.first.Invoke)
		}
	}
	return r.excused(p, p.committed(), from, max(one.op.Return, other.op.Return))
}

// produceResponses checks that a retried batch is acknowledged with its original offset, and that
// no two batches are accepted with the same sequence number.
func (r *run) produceResponses(p *partition) {
	acked := map[sequenced]*history.Op{}
	for _, op := range p.produces {
		if !op.OK() || op.Produce.ProducerID < 0 || op.Produce.BaseSequence < 0 || op.Produce.BaseOffset < 0 || op.Produce.Acks == 0 {
			continue
		}
		key := sequenced{producerEpoch{op.Produce.ProducerID, op.Produce.ProducerEpoch}, op.Produce.BaseSequence}
		before := acked[key]
		acked[key] = op
		if before == nil || r.excused(p, Expect(p.topic.Durability, before.Produce.Acks), before.Invoke, op.Return) ||
			r.excused(p, Expect(p.topic.Durability, op.Produce.Acks), before.Invoke, op.Return) {
			continue
		}
		switch {
		case before.Produce.Records[0].Value != op.Produce.Records[0].Value:
			r.violation("sequence-accepted-twice", []*history.Op{before, op}, "%s: producer %d/%d sequence %d was accepted for two batches", p, key.id, key.epoch, key.sequence)
		case before.Produce.BaseOffset != op.Produce.BaseOffset:
			r.violation("duplicate-answer", []*history.Op{before, op}, "%s: producer %d/%d sequence %d was acknowledged at offset %d and at %d", p, key.id, key.epoch, key.sequence, before.Produce.BaseOffset, op.Produce.BaseOffset)
		}
	}
}

// finalSequences checks the final log in offset order. A producer's epochs must not decrease. Its
// sequence numbers must be consecutive from the first remaining record, and must restart at 0 in a
// new epoch. A value must appear only once, unless its client may have resent it without
// idempotence.
func (r *run) finalSequences(p *partition) {
	f := &p.final
	if !f.complete {
		return
	}
	at, last := map[uint64]int{}, map[int64]int{}
	for i, record := range f.records {
		if first, there := at[record.Value]; there {
			if a := r.appends[record.Value]; a == nil || !a.repeats {
				r.violation("duplicate", []*history.Op{f.from[first], f.from[i]}, "%s: value %x appears at offsets %d and %d", p, record.Value, f.records[first].Offset, record.Offset)
			}
		} else {
			at[record.Value] = i
		}
		if record.ProducerID < 0 || record.Sequence < 0 {
			continue
		}
		before, there := last[record.ProducerID]
		last[record.ProducerID] = i
		if there {
			r.follows(p, before, i)
		} else if f.start == 0 && !r.mayBeFirst(p, &record) && !r.excused(p, p.committed(), 0, r.h.End) {
			r.violation("sequence-gap", []*history.Op{f.from[i]}, "%s offset %d: producer %d/%d starts at sequence %d", p, record.Offset, record.ProducerID, record.ProducerEpoch, record.Sequence)
		}
	}
}

// mayBeFirst reports whether a record may be its producer's first record in the log. That is the
// case if it has the first sequence, or if all earlier batches were rejected, got no response or were compacted.
//
// A broker that has no state for a producer accepts any sequence number (KIP-360). This includes a
// batch that was sent before the client learned that the preceding batch was rejected, either by
// another broker or by this broker before it knew of the partition. The record at offset 0 must
// have the first sequence, because no earlier record can have been deleted, unless it has overtaken.
func (r *run) mayBeFirst(p *partition, record *history.Record) bool {
	want := p.firstSequence(record)
	if record.Offset == 0 && !p.overtook(record, want) {
		return record.Sequence == want
	}
	for again := true; again && !r.compactedFrom(p, want, record); {
		again = false
		for _, op := range p.produces {
			sent := op.Produce
			if !op.OK() && sent.ProducerID == record.ProducerID && sent.ProducerEpoch == record.ProducerEpoch && sent.BaseSequence == want {
				want, again = wrap(want, len(sent.Records)), true
				break
			}
		}
	}
	return r.compactedFrom(p, want, record)
}

// produceKeepsOrder is the version of Produce from which a broker rejects a batch that may have overtaken.
const produceKeepsOrder = 8

// overtook reports whether an old client has sent a record to one node, and its first batch to another (ADR 0129).
func (p *partition) overtook(record *history.Record, first int32) bool {
	sentWith := func(op *history.Op, sequence int32) bool {
		sent := op.Produce
		own := sent.ProducerID == record.ProducerID && sent.ProducerEpoch == record.ProducerEpoch
		return own && sent.BaseSequence == sequence
	}
	return slices.ContainsFunc(p.produces, func(later *history.Op) bool {
		old := later.Produce.Version > 0 && later.Produce.Version < produceKeepsOrder
		return old && sentWith(later, record.Sequence) && slices.ContainsFunc(p.produces, func(op *history.Op) bool {
			return sentWith(op, first) && op.Node != later.Node && op.Invoke < later.Invoke
		})
	})
}

// compactedFrom reports whether compaction may have removed all records that a producer has sent from a
// sequence number up to a record of the final log.
func (r *run) compactedFrom(p *partition, sequence int32, record *history.Record) bool {
	for ; sequence != record.Sequence; sequence = wrap(sequence, 1) {
		sent := p.bySequence[sequenced{producerEpoch{record.ProducerID, record.ProducerEpoch}, sequence}]
		if !slices.ContainsFunc(sent, func(a *appended) bool { return r.compacted(p, a, a.offset, r.h.End) }) {
			return false
		}
	}
	return true
}

// firstSequence returns the sequence with which a record's producer began in the record's epoch.
// That is 0, unless the producer began shortly before the wrap.
func (p *partition) firstSequence(record *history.Record) (first int32) {
	const late = 1 << 30 // no history is long enough to count from 0 to here
	for _, op := range p.produces {
		sent := op.Produce
		if sent.ProducerID == record.ProducerID && sent.ProducerEpoch == record.ProducerEpoch && sent.BaseSequence > late && (first == 0 || sent.BaseSequence < first) {
			first = sent.BaseSequence
		}
	}
	return first
}

// follows checks two consecutive records of one producer.
func (r *run) follows(p *partition, before, i int) {
	f := &p.final
	a, b := &f.records[before], &f.records[i]
	ops := []*history.Op{f.from[before], f.from[i]}
	want := wrap(a.Sequence, 1)
	if b.ProducerEpoch != a.ProducerEpoch {
		want = 0
	}
	switch {
	case b.ProducerEpoch < a.ProducerEpoch:
		r.violation("epoch-order", ops, "%s: producer %d has epoch %d at offset %d and %d at offset %d", p, a.ProducerID, a.ProducerEpoch, a.Offset, b.ProducerEpoch, b.Offset)
	case b.Sequence == want || b.Sequence == a.Sequence && a.Value == b.Value: // reported as a duplicate
	case r.compactedFrom(p, want, b) || r.excused(p, p.committed(), 0, r.h.End):
	case a.Offset < f.start && b.Offset-a.Offset > int64(i-before): // the records in between were deleted while the log was being read
	default:
		r.violation("sequence-gap", ops, "%s: producer %d/%d has sequence %d at offset %d and %d at offset %d, expected %d",
			p, b.ProducerID, b.ProducerEpoch, a.Sequence, a.Offset, b.Sequence, b.Offset, want)
	}
}

// producerIDs checks that no ID and epoch is assigned twice, that an ID stays with its
// transactional ID, and that a newly assigned ID is not already in a log.
func (r *run) producerIDs() {
	given := map[producerEpoch]*history.Op{}
	owner := map[int64]*history.Op{}
	found := map[int64]*history.Op{} // the first read, by return time, of a record with each ID
	for _, p := range r.parts {
		for _, ops := range [][]*history.Op{p.reads, p.scans} {
			for _, op := range ops {
				for _, record := range op.Read.Records {
					if before := found[record.ProducerID]; before == nil || op.Return < before.Return {
						found[record.ProducerID] = op
					}
				}
			}
		}
	}
	for _, op := range r.ops {
		if op.Producer == nil || !op.OK() {
			continue
		}
		if op.Kind == history.KindEndTxn { // returns the next epoch, and returns it again on every retry
			if owner[op.Producer.ID] == nil {
				owner[op.Producer.ID] = op
			}
			continue
		}
		key := producerEpoch{op.Producer.ID, op.Producer.Epoch}
		first := owner[key.id]
		switch {
		case given[key] != nil:
			r.violation("id-reused", []*history.Op{given[key], op}, "producer id %d epoch %d was assigned twice", key.id, key.epoch)
		case first != nil && (first.Producer.TransactionalID != op.Producer.TransactionalID || op.Producer.TransactionalID == ""):
			r.violation("id-reused", []*history.Op{first, op}, "producer id %d was assigned to %q and to %q", key.id, first.Producer.TransactionalID, op.Producer.TransactionalID)
		case first == nil && found[key.id] != nil && found[key.id].Return < op.Invoke:
			r.violation("id-in-log", []*history.Op{found[key.id], op}, "producer id %d was assigned although a log already contained it", key.id)
		}
		given[key] = op
		if first == nil {
			owner[key.id] = op
		}
	}
}

// nextProducerIDs checks that the next free producer ID only increases along the metadata log. No
// ID may be allocated twice, whether or not a producer used it.
func (r *run) nextProducerIDs() {
	type left struct {
		offset, id int64
		op         *history.Op
	}
	var all []left
	for _, op := range r.ops {
		if op.Kind != history.KindMetadataLog || !op.OK() {
			continue
		}
		for _, record := range op.Read.Records {
			if record.ProducerID >= 0 {
				all = append(all, left{record.Offset, record.ProducerID, op})
			}
		}
	}
	slices.SortStableFunc(all, func(a, b left) int { return cmp.Compare(a.offset, b.offset) })
	for i := 1; i < len(all); i++ {
		if before, now := all[i-1], all[i]; now.offset > before.offset && now.id <= before.id {
			r.violation("ids-back", []*history.Op{before.op, now.op}, "metadata offset %d has next producer id %d, but offset %d already had %d", now.offset, now.id, before.offset, before.id)
		}
	}
}

// transactionalIDs checks that the epochs of a transactional ID increase for as long as it keeps
// its producer ID.
func (r *run) transactionalIDs() {
	newest := map[string]*history.Op{}
	var inits []*history.Op
	for _, op := range r.ops {
		if op.Kind == history.KindInitProducerID && op.OK() && op.Producer.TransactionalID != "" {
			inits = append(inits, op)
		}
	}
	sweep(inits, func(op *history.Op) {
		before := newest[op.Producer.TransactionalID]
		if before == nil || before.Producer.ID != op.Producer.ID || before.Producer.Epoch < op.Producer.Epoch {
			newest[op.Producer.TransactionalID] = op
		}
	}, func(op *history.Op) {
		before := newest[op.Producer.TransactionalID]
		if before != nil && before.Producer.ID == op.Producer.ID && op.Producer.Epoch < before.Producer.Epoch {
			r.violation("epoch-back", []*history.Op{before, op}, "transactional id %q got epoch %d of producer id %d after %d", op.Producer.TransactionalID, op.Producer.Epoch, op.Producer.ID, before.Producer.Epoch)
		}
	})
}
