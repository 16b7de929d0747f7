package truth

import (
	"fmt"
	"maps"
	"slices"
	"sort"

	"github.com/moldau/moldau/internal/simhook/probe"
)

// cachedBatches is the number of batches per producer whose retries a broker must recognize.
const cachedBatches = 5

// producer is the true state of a producer in a partition.
type producer struct {
	latest  *batch   // its latest batch or marker
	marker  *batch   // its latest marker, or nil
	batches []*batch // the data batches of its latest epoch
}

// defining returns the batch or marker that determines the producer's epoch and sequence number.
func (x *producer) defining() *batch {
	if len(x.batches) > 0 {
		return x.batches[len(x.batches)-1]
	}
	return x.latest
}

// batchesAfter returns the number of the producer's batches that follow the batch with a serial number.
func (x *producer) batchesAfter(serial int64) int {
	return len(x.batches) - sort.Search(len(x.batches), func(i int) bool { return x.batches[i].serial > serial })
}

// derivation holds the producer state at a tip.
type derivation struct {
	tip       *batch
	producers map[int64]*producer
}

// at returns the producer state at a tip. It continues from the previous call if possible.
func (d *derivation) at(tip *batch) map[int64]*producer {
	from := int64(0)
	if d.tip != nil && tip.has(d.tip) {
		from = d.tip.end
	} else {
		d.producers = map[int64]*producer{}
	}
	for _, b := range tip.since(from) {
		if b.resets() {
			clear(d.producers)
		}
		if b.producer < 0 || b.resets() || b.control && b.marker == undecided {
			continue
		}
		x := d.producers[b.producer]
		if x == nil {
			x = &producer{}
			d.producers[b.producer] = x
		} else if x.latest.producerEpoch != b.producerEpoch {
			x.batches = nil
		}
		if x.latest = b; b.control {
			x.marker = b
		} else {
			x.batches = append(x.batches, b)
		}
	}
	d.tip = tip
	return d.producers
}

// noteExpiry records the producers that expire. They have no batch from an offset on, and their last
// timestamp in the log is at most cutoffMs.
func (r *replica) noteExpiry(offset, cutoffMs int64) {
	p := r.p
	for id, x := range r.derived.at(r.tip) { //det:ok fills a map
		last := x.defining()
		timestamp := x.latest.timestamp
		switch {
		case p.cleaned(last): // the batch has the highest timestamp of the records that are left
			timestamp = min(timestamp, last.oldest)
		case p.shortened[id] > 0: // a truncation restores the time of the last batch, not that of a later marker
			timestamp = min(timestamp, last.timestamp)
		}
		idle := last.control || last.end <= offset
		if timestamp <= cutoffMs && idle || last.serial <= max(p.forgotten[id], p.uncached[id]) {
			p.allowForgetting(id)
		}
	}
}

// derivable reports whether the producer state at tip must be exact on a node.
func (p *partition) derivable(node int32, tip *batch) bool {
	return tip.whole() && tip.end >= p.settled[node]
}

// checkProducers compares the producer state in memory with the path.
func (r *observer) checkProducers() {
	r.producers = nil
	if r.p.derivable(r.Node, r.tip) && r.tip.end == r.state.Next {
		r.producers = r.source.Producers()
		r.p.ledger.checks["producers"]++
		r.p.compareProducers(fmt.Sprintf("n%d", r.Node), r.tip, r.derived.at(r.tip), r.producers, cachedBatches)
	}
}

// compareProducers compares the producer state of a replica or a snapshot with the true state at
// tip. The state must hold up to cached batches per producer.
func (p *partition) compareProducers(holder string, tip *batch, want map[int64]*producer, got []probe.Producer, cached int) {
	byID := make(map[int64]*probe.Producer, len(got))
	for i := range got {
		x := &got[i]
		byID[x.ID] = x
		mayRemain := p.forgotten[x.ID] > 0 || p.uncached[x.ID] > 0 || p.restarted > 0 // after it has lost all batches
		if want[x.ID] == nil && (!mayRemain || len(x.Batches) > 0 || x.OpenSince >= 0) {
			p.violation("producer-state", "at offset %d, %s has the producer %+v, which has no batch in the log", tip.end, holder, *x)
		}
	}
	for _, id := range slices.Sorted(maps.Keys(want)) {
		x, first := byID[id], tip.openOf(id)
		known := x != nil
		if !known {
			x = &probe.Producer{ID: id, Epoch: -1, OpenSince: -1}
		}
		switch {
		case first == nil && x.OpenSince >= 0:
			p.violation("open-transaction", "at offset %d, %s has an open transaction of the producer %+v, but the log has none", tip.end, holder, *x)
		case first != nil && !p.mayBeginAt(tip, first, x):
			p.violation("open-transaction", "at offset %d, %s has the producer %+v, but its transaction is open since offset %d", tip.end, holder, *x, first.base)
		}
		if why := p.producerError(want[id], x, cached); why != "" {
			if !known {
				why = "it is missing"
			}
			latest := want[id].latest
			p.violation("producer-state", "at offset %d, %s has the producer %+v, whose latest batch has epoch %d, offsets %d to %d and last sequence %d: %s",
				tip.end, holder, *x, latest.producerEpoch, latest.base, latest.end-1, latest.lastSequence, why)
		}
	}
}

// producerError describes how a producer's state differs from the true state. It returns "" if the
// difference is allowed.
func (p *partition) producerError(want *producer, got *probe.Producer, cached int) string {
	forgotten, last := p.forgotten[got.ID], want.defining()
	switch {
	case last.serial <= p.outdated[got.ID]:
		return ""
	case last.serial <= forgotten && (p.cleaned(last) || len(got.Batches) == 0):
		return ""
	case last.serial <= p.uncached[got.ID] && (p.cleaned(last) || (got.Epoch >= 0 && len(got.Batches) == 0)):
		return ""
	case last.control && p.cleaned(last) && got.Epoch < last.producerEpoch:
		return "" // as in Kafka, the marker that started the epoch may have expired
	case got.Epoch != want.latest.producerEpoch:
		return "the epoch differs"
	case want.marker != nil && want.marker.serial > max(forgotten, p.uncached[got.ID]) && !p.cleaned(want.marker) && got.CoordinatorEpoch < want.marker.coordinatorEpoch:
		return fmt.Sprintf("the coordinator epoch is %d", want.marker.coordinatorEpoch)
	case len(got.Batches) > len(want.batches):
		return "it has too many batches"
	}
	compared := min(len(got.Batches), max(1, want.batchesAfter(p.outdated[got.ID])))
	cached = min(cached, len(want.batches), max(1, want.batchesAfter(p.shortened[got.ID])))
	for compared > 1 && p.cleaned(want.batches[len(want.batches)-compared]) {
		compared-- // the cleaner removes or extends all batches but the last
	}
	for cached > 1 && want.batches[len(want.batches)-cached].base < max(p.startMax, p.cleanedBelow) {
		cached-- // as in Kafka, a snapshot has only the last of the deleted or cleaned batches
	}
	if len(got.Batches) < cached {
		return "batches are missing"
	}
	for i := 1; i <= compared; i++ {
		matches := func(b *batch) bool {
			exact := probe.Batch{First: b.base, Last: b.end - 1, LastSequence: b.lastSequence}
			return got.Batches[len(got.Batches)-i] == exact
		}
		// A truncation restores only the intact batches, so an earlier one can follow a corrupt one in the cache.
		restored := i > max(1, want.batchesAfter(p.shortened[got.ID]))
		at := len(want.batches) - i
		if !matches(want.batches[at]) && !(restored && slices.ContainsFunc(want.batches[:at], matches)) {
			return fmt.Sprintf("the batch at offset %d differs", want.batches[at].base)
		}
	}
	return ""
}

// checkLastStable compares the last stable offset with the path. A replica may know that a marker
// above its high watermark is committed, so the offset has a range of valid values.
func (r *replica) checkLastStable() {
	p, s := r.p, &r.state
	last := r.tip.at(s.HighWatermark - 1)
	if !p.transactional || s.Truncating || last == nil || !p.derivable(r.Node, r.tip) {
		return
	}
	p.ledger.checks["last-stable"]++
	least := s.HighWatermark
	if len(last.open) > 0 {
		least = min(least, last.open[0].base)
	}
	if s.LastStable < least || s.LastStable > s.HighWatermark {
		p.violation("last-stable", "n%d has the last stable offset %d at the high watermark %d, but the first undecided offset is %d", r.Node, s.LastStable, s.HighWatermark, least)
	}
	start := s.Start
	if s.Tiered && len(last.open) > 0 { // the disk follows the metadata
		start = max(start, p.ledger.cfg.TierStart(p.TopicID, p.Index))
	}
	for _, first := range last.open {
		if max(first.base, start) < s.LastStable && first.base >= p.restarted && !p.wasEnded(first) {
			p.violation("last-stable", "n%d has the last stable offset %d, but the transaction of producer %d at offset %d has no committed marker", r.Node, s.LastStable, first.producer, first.base)
		}
	}
}

// wasEnded reports whether some leader has committed a marker for the transaction that begins with first.
func (p *partition) wasEnded(first *batch) bool {
	return p.anyCommit(func(c prefix) bool {
		last := c.last()
		return first.end <= c.end && last.openOf(first.producer) != first && (last.holds(first) || !last.whole())
	})
}
