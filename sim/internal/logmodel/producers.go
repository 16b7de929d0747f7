package logmodel

import (
	"cmp"
	"maps"
	"slices"

	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/sim/internal/records"
)

// cachedBatches is the number of batches per producer whose retries a log must recognize.
const cachedBatches = 5

// producer is the state of a producer that follows from the history.
type producer struct {
	id               int64
	epoch            int16
	coordinatorEpoch int32
	timestamp        int64
	first, last      int64    // the offsets of its first and last batch or marker
	open             int64    // the first offset of its transaction, or -1
	marker           int64    // the offset of its last marker, or -1
	batches          []*entry // of this epoch
}

func (p *producer) nextSequence() int32 {
	if len(p.batches) == 0 {
		return 0
	}
	b := *last(p.batches)
	return records.Sequence(b.BaseSequence, int32(len(b.Records)))
}

// producers returns the producers of the log, ordered by ID.
func (l *log) producers() (list []*producer) {
	for _, b := range l.history {
		if b.ProducerID < 0 {
			continue
		}
		i, found := slices.BinarySearchFunc(list, b.ProducerID, func(p *producer, id int64) int { return cmp.Compare(p.id, id) })
		if !found {
			list = slices.Insert(list, i, &producer{id: b.ProducerID, first: b.BaseOffset, coordinatorEpoch: -1, open: -1, marker: -1})
		}
		p := list[i]
		p.timestamp, p.last = b.timestamp, b.BaseOffset
		if p.epoch != b.ProducerEpoch {
			p.epoch, p.batches = b.ProducerEpoch, nil
		}
		if b.Control {
			p.open, p.marker, p.coordinatorEpoch = -1, b.BaseOffset, b.coordinatorEpoch
		} else if p.batches = append(p.batches, b); b.Transactional && p.open < 0 {
			p.open = b.BaseOffset
		}
	}
	return list
}

// former returns the producers that a log may still list after it has lost all its batches. Recovery
// keeps a producer of which only a marker is known.
func (l *log) former() map[int64]bool {
	ids := map[int64]bool{}
	maps.Copy(ids, l.vague)
	for _, p := range l.producers() {
		ids[p.id] = true
	}
	return ids
}

// lostWithMarker reports whether recovery has missed a producer's epoch, whose only trace was a marker
// that compaction has removed. As in Kafka, the producer is then unknown or has an earlier epoch.
func (l *log) lostWithMarker(p *producer, recovered []seglog.ProducerEntry) bool {
	known := slices.ContainsFunc(recovered, func(x seglog.ProducerEntry) bool { return x.ProducerID == p.id && x.Epoch >= p.epoch })
	return len(p.batches) == 0 && l.expired[p.marker] && !known
}

// beginTruncation records a truncation that may or may not take effect. The log may forget an affected producer
// only if retention or the cleaner has removed the batches from which it would restore that producer.
func (l *log) beginTruncation(offset int64) {
	l.truncateTo, l.detailedFrom = offset, l.end()
	for _, b := range l.from(offset) {
		removed := slices.ContainsFunc(l.below(max(l.start, l.indexed)), func(x *entry) bool { return x.ProducerID == b.ProducerID })
		if b.ProducerID >= 0 && removed {
			l.vague[b.ProducerID] = true
		}
	}
}

// cached returns the cached batches of a producer, oldest first.
func cached(x *seglog.ProducerEntry) []seglog.ProducerBatch {
	if x.LastOffset < 0 {
		return nil
	}
	return append(slices.Clone(x.Earlier), seglog.ProducerBatch{LastSequence: x.LastSequence, OffsetDelta: x.OffsetDelta, LastOffset: x.LastOffset})
}

// checkProducers compares the producer state of a component with the history.
func (e *episode) checkProducers(l *log, component string, entries []seglog.ProducerEntry) {
	producers := l.producers()
	for _, x := range entries {
		known := slices.ContainsFunc(producers, func(p *producer) bool { return p.id == x.ProducerID })
		e.require(known || l.vague[x.ProducerID] && x.FirstTxnOffset < 0, "%v: %s has the unknown producer %+v", l, component, x)
	}
	for _, p := range producers {
		x := seglog.ProducerEntry{ProducerID: -1, FirstTxnOffset: -1}
		if i := slices.IndexFunc(entries, func(x seglog.ProducerEntry) bool { return x.ProducerID == p.id }); i >= 0 {
			x = entries[i]
		}
		ok := x.FirstTxnOffset == p.open && (l.vague[p.id] || p.matches(&x, l.detailedFrom))
		e.require(ok, "%v: %s has %+v for the producer %+v", l, component, x, *p)
	}
}

// matches reports whether x describes the producer. Except for the last batch, x may miss the details below
// detailedFrom.
func (p *producer) matches(x *seglog.ProducerEntry, detailedFrom int64) bool {
	switch {
	case x.ProducerID != p.id, x.Epoch != p.epoch,
		x.CoordinatorEpoch != p.coordinatorEpoch && max(p.first, p.marker) >= detailedFrom,
		x.Timestamp != p.timestamp && p.last >= detailedFrom:
		return false
	}
	batches := cached(x)
	if len(batches) > 0 && len(p.batches) == 0 || len(batches) > len(p.batches) && p.first >= detailedFrom {
		return false
	}
	for age := range min(len(p.batches), max(len(batches), cachedBatches)) {
		b := p.batches[len(p.batches)-1-age]
		if age > 0 && b.BaseOffset < detailedFrom {
			break
		}
		if age >= len(batches) {
			return false
		}
		c := batches[len(batches)-1-age]
		if c.LastOffset != b.end-1 || int(c.OffsetDelta) != len(b.Records)-1 || c.LastSequence != records.Sequence(b.BaseSequence, c.OffsetDelta) {
			return false
		}
	}
	return true
}

// checkVerdicts checks how the log would respond to retries and invalid batches of a producer (KIP-98).
func (e *episode) checkVerdicts(l *log, p *producer) {
	expect := func(b seglog.Batch, verdicts ...seglog.Verdict) seglog.Check {
		c := l.machine.Producers().Check(&b, !b.Control)
		e.require(slices.Contains(verdicts, c.Verdict), "%v: the batch %+v gets %+v, not %v", l, b, c, verdicts)
		return c
	}
	for i, b := range slices.Backward(p.batches) {
		switch age := len(p.batches) - 1 - i; {
		case age == 0 || age < cachedBatches && b.BaseOffset >= l.detailedFrom:
			c := expect(e.describe(b.raw), seglog.Duplicate)
			e.require(c.BaseOffset == b.BaseOffset && c.LastOffset == b.end-1, "%v: the retry of offset %d gets %+v", l, b.BaseOffset, c)
		case age < 2*cachedBatches:
			expect(e.describe(b.raw), seglog.Duplicate, seglog.Past, seglog.OutOfOrder)
		}
	}
	next := seglog.Batch{ProducerID: p.id, ProducerEpoch: p.epoch, BaseSequence: p.nextSequence(), Transactional: p.id%2 == 0}
	gap, fenced, bumped, outside, marker := next, next, next, next, next
	gap.BaseSequence, fenced.ProducerEpoch, outside.Transactional = records.Sequence(next.BaseSequence, 1), p.epoch-1, false
	bumped.ProducerEpoch, bumped.BaseSequence = p.epoch+1, 1
	expect(next, seglog.Accept)
	expect(gap, seglog.OutOfOrder)
	expect(fenced, seglog.InvalidEpoch)
	expect(bumped, seglog.OutOfOrder)
	if p.open >= 0 {
		expect(outside, seglog.InvalidTxn)
	}
	if marker.EndsTransaction(true, p.coordinatorEpoch-1, 1); max(p.first, p.marker) >= l.detailedFrom {
		expect(marker, seglog.CoordinatorFenced)
	}
	e.require(l.machine.Producers().Begins(&next) == (next.Transactional && p.open < 0), "%v: wrong start of a transaction of %+v", l, *p)
}

// expireProducers removes the producers that have been idle since a random time and offset.
func (e *episode) expireProducers(l *log) {
	if len(l.history) == 0 {
		return
	}
	wall, end := oneOf(e.rand, l.history...).timestamp, min(l.hw, oneOf(e.rand, l.history...).end-e.between(0, 1))
	e.note("%v: expire producers up to time %d and offset %d", l, wall, end)
	l.machine.Producers().Expire(wall, end)
	e.submit(l, seglog.Op{Kind: seglog.OpExpire, Wall: wall, Offset: end})
	entries := l.machine.Producers().Entries()
	var removed []int64
	for _, p := range l.producers() {
		kept := slices.ContainsFunc(entries, func(x seglog.ProducerEntry) bool { return x.ProducerID == p.id })
		settled := p.open < 0 && p.marker < l.hw && (len(p.batches) == 0 || (*last(p.batches)).end <= end)
		if !l.vague[p.id] {
			e.require(kept || settled, "%v: the active producer %+v has expired", l, *p)
			e.require(p.last < l.detailedFrom || kept != (settled && p.timestamp <= wall), "%v: the producer %+v is kept: %t", l, *p, kept)
		}
		if !kept || settled && (p.last < l.detailedFrom || l.vague[p.id]) {
			l.vague[p.id], removed = true, append(removed, p.id)
		}
	}
	v, err := l.part.View() // waits for the operation, which must not see a later high watermark
	if e.must(err); len(removed) > 0 && l.detailedFrom == 0 {
		held, err := v.Producers()
		e.must(err)
		e.require(len(held) == len(entries), "%v: the disk worker has %d producers after their expiry, not %d", l, len(held), len(entries))
	}
}
