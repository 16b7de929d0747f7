package seglog

import (
	"math"
	"slices"

	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/internal/simhook/mark"
)

// producerBatchesMax is the number of batches cached per producer. An idempotent producer may have
// five batches in flight, which are recognized if it retries them. The sixth is the batch before
// them. That batch is committed and survives a truncation of the other five, so the producer's next
// sequence number stays known.
const producerBatchesMax = 6

// Sequence numbers wrap around after the largest value. A number up to half the range behind the
// last sequence number is in the past, and any other number is ahead.
const (
	sequences = int64(math.MaxInt32) + 1
	runMax    = sequences / 2
)

// producer is the state of one producer id.
type producer struct {
	id               int64
	epoch            int16
	coordinatorEpoch int32     // -1 before the first marker
	attempt          int64     // Batch.Attempt of the last marker; only in the leader's memory
	timestamp        int64     // of the last append, ms
	txnFirst         int64     // first offset of the open transaction, -1 for none
	marker           int64     // offset of the last marker, while that marker can still be truncated
	reopens          *producer // state before that marker, nil for none
	run              int64     // length of the gapless run of sequence numbers up to the last, at most runMax
	next             int32     // the expected sequence number while no batch is cached
	n                int       // number of cached batches, oldest first
	batches          [producerBatchesMax]ProducerBatch
}

func (b *ProducerBatch) firstSequence() int32 {
	if b.LastSequence < b.OffsetDelta {
		mark.Hit("log.sequence-wrapped-in-batch")
		return math.MaxInt32 - (b.OffsetDelta - b.LastSequence) + 1
	}
	return b.LastSequence - b.OffsetDelta
}

func newProducer(id int64, epoch int16) *producer {
	return &producer{id: id, epoch: epoch, coordinatorEpoch: -1, timestamp: -1, txnFirst: -1}
}

func producerOf(e *ProducerEntry) *producer {
	p := newProducer(e.ProducerID, e.Epoch)
	if e.LastOffset >= 0 {
		for _, b := range e.Earlier[max(len(e.Earlier)-ProducerEarlierMax, 0):] {
			p.remember(b)
		}
		p.remember(ProducerBatch{LastSequence: e.LastSequence, OffsetDelta: e.OffsetDelta, LastOffset: e.LastOffset, Timestamp: e.Timestamp})
	} else if e.LastSequence >= 0 {
		p.next = batch.AddSequence(e.LastSequence, 1)
	}
	p.coordinatorEpoch, p.timestamp, p.txnFirst = e.CoordinatorEpoch, e.Timestamp, max(e.FirstTxnOffset, -1)
	if e.Reopens != nil && e.Reopens.FirstTxnOffset >= 0 {
		p.marker, p.reopens = e.Marker, producerOf(e.Reopens)
	}
	return p
}

func (p *producer) entry() ProducerEntry {
	e := ProducerEntry{
		ProducerID: p.id, Epoch: p.epoch, LastSequence: p.lastSequence(), LastOffset: -1, Timestamp: p.timestamp,
		CoordinatorEpoch: p.coordinatorEpoch, FirstTxnOffset: p.txnFirst,
	}
	if p.n > 0 {
		last := &p.batches[p.n-1]
		e.LastSequence, e.LastOffset, e.OffsetDelta = last.LastSequence, last.LastOffset, last.OffsetDelta
	}
	if p.n > 1 {
		e.Earlier = slices.Clone(p.batches[:p.n-1])
	}
	if p.reopens != nil {
		before := p.reopens.entry()
		e.Marker, e.Reopens = p.marker, &before
	}
	return e
}

// lastOffset returns the offset of the last data record, or -1.
func (p *producer) lastOffset() int64 {
	if p.n == 0 {
		return -1
	}
	return p.batches[p.n-1].LastOffset
}

// lastSequence returns the sequence number of the last record in this epoch, or -1.
func (p *producer) lastSequence() int32 {
	if p.n == 0 {
		return p.next - 1
	}
	return p.batches[p.n-1].LastSequence
}

// settled reports whether the producer has no open transaction, and none that a truncation could reopen.
func (p *producer) settled() bool { return p.txnFirst < 0 && p.reopens == nil }

// setEpoch starts a new producer epoch, which resets the sequence.
func (p *producer) setEpoch(epoch int16) {
	if p.epoch != epoch {
		p.epoch = epoch
		p.n = 0
		p.next = 0
	}
}

// remember caches a batch and evicts the oldest batch if the cache is full.
func (p *producer) remember(b ProducerBatch) {
	if p.n == 0 || p.behind(b.firstSequence()) != sequences-1 {
		p.run = 0
	}
	p.run = min(p.run+int64(b.OffsetDelta)+1, runMax)
	if p.n == producerBatchesMax {
		copy(p.batches[:], p.batches[1:])
		p.n--
	}
	p.batches[p.n] = b
	p.n++
	p.next = 0
	p.timestamp = b.Timestamp
}

// truncate drops the state of the batches at or above offset, and reports whether there was any.
func (p *producer) truncate(offset int64) (changed bool) {
	left := p.n
	for left > 0 && p.batches[left-1].LastOffset >= offset {
		left--
	}
	if left < p.n {
		p.keep(left)
		changed = true
	}
	if p.txnFirst >= offset {
		mark.Hit("log.transaction-start-truncated")
		p.txnFirst, changed = -1, true
	}
	if p.reopens != nil && p.marker >= offset {
		p.reopens, changed = nil, true
	}
	return changed
}

// keep evicts all but the n oldest batches. If n is 0, the producer must continue with the oldest.
func (p *producer) keep(n int) {
	batches := p.batches
	p.n = 0
	p.next = max(batches[0].firstSequence(), 0)
	for _, b := range batches[:n] {
		p.remember(b)
	}
}

// behind returns the distance from sequence to the last sequence number. The next expected sequence
// number has the largest possible distance.
func (p *producer) behind(sequence int32) int64 {
	return (int64(p.lastSequence()) - int64(sequence) + sequences) % sequences
}

// duplicate finds the batch with exactly these sequence numbers.
func (p *producer) duplicate(first, last int32) *ProducerBatch {
	for i := p.n - 1; i >= 0; i-- {
		if b := &p.batches[i]; b.LastSequence == last && b.firstSequence() == first {
			return b
		}
	}
	return nil
}

// past reports whether all of these sequence numbers are in the log and precede the cached batches.
func (p *producer) past(first, last int32) bool {
	remembered := int64(0)
	for i := range p.n {
		remembered += int64(p.batches[i].OffsetDelta) + 1
	}
	return p.n > 0 && p.behind(last) >= remembered && p.behind(first) < p.run && p.behind(last) <= p.behind(first)
}

// ProducersBelow returns the producer state without the batches at or above offset. Like Truncate, it
// omits a producer that has no cached batch below offset. A log that restarts needs ProducerTable.Below.
func ProducersBelow(entries []ProducerEntry, offset int64) []ProducerEntry {
	t := NewProducerTable(0, entries)
	t.Truncate(offset)
	return t.Entries()
}
