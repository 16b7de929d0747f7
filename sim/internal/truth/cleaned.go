package truth

import (
	"maps"
	"slices"

	"github.com/moldau/moldau/sim/internal/records"
)

// stored describes what a replica's segments hold of the path between two offsets.
type stored struct {
	start, end int64
	path       []*batch
	records    map[int64]bool  // the offsets of the records and markers
	headers    map[*batch]bool // the batches that still have their producer and their last offset
	// remains holds, by the first batch of a transaction, its first batch that the segments have.
	remains map[*batch]*batch
	// expiring holds the tombstones and markers by offset.
	expiring map[int64]expiring
}

// readLog matches the batches of a replica's segments with the path below an offset. It fails if the
// segments do not cover that range exactly once, as while files are renamed.
func (r *replica) readLog(segments [][]byte, end int64) (*stored, bool) {
	log := &stored{
		start: r.state.Start, end: r.state.Start, records: map[int64]bool{}, headers: map[*batch]bool{},
		remains: map[*batch]*batch{}, expiring: map[int64]expiring{},
	}
	for _, raw := range segments {
		for len(raw) > 0 && log.end < end {
			h, rest, err := records.Next(raw)
			if err != nil {
				return nil, false
			}
			one := raw[:len(raw)-len(rest)]
			if raw = rest; h.LastOffset() < log.start {
				continue
			}
			if h.LastOffset() >= end {
				end = log.end
			} else if max(h.BaseOffset, log.start) != log.end || !r.readBatch(log, h, one) {
				return nil, false
			}
		}
	}
	log.path = r.tip.at(log.end - 1).since(log.start)
	return log, log.end > log.start
}

// readBatch adds a batch of a segment to log.
func (r *replica) readBatch(log *stored, h *records.Batch, raw []byte) bool {
	b := r.tip.at(h.BaseOffset)
	switch {
	case b == nil, r.isRotten(h, raw):
		return false
	case b.branch.epoch != h.LeaderEpoch || h.ProducerID >= 0 && (b.base != h.BaseOffset || b.producer != h.ProducerID || b.producerEpoch != h.ProducerEpoch):
		r.p.violation("stored-batch", "n%d stores offset %d with epoch %d and producer %d/%d, but it has epoch %d and producer %d/%d",
			r.Node, h.BaseOffset, h.LeaderEpoch, h.ProducerID, h.ProducerEpoch, b.branch.epoch, b.producer, b.producerEpoch)
		return false
	case b.crc == h.CRC:
		if b.control {
			log.add(h, b.base, true)
		}
		for i := range b.records {
			log.add(h, b.records[i].offset, b.records[i].tombstone)
		}
	case h.Check() != nil:
		return false // other checkers report corruption
	default:
		plain, err := r.p.decode(h, raw)
		if err != nil {
			r.p.violation("rewritten-batch", "n%d stores an invalid batch: %v", r.Node, err)
			return false
		}
		r.checkRewritten(b, plain)
		for _, one := range plain.Records {
			log.add(h, h.BaseOffset+int64(one.Delta), h.Control || one.Value == nil)
		}
	}
	if h.Transactional && !h.Control && b.first != nil && log.remains[b.first] == nil {
		log.remains[b.first] = b
	}
	log.end = h.LastOffset() + 1
	log.headers[b] = h.ProducerID >= 0 && b.end == log.end
	return true
}

// add adds a record or a marker of the batch h.
func (log *stored) add(h *records.Batch, offset int64, expires bool) {
	log.records[offset] = true
	if expires {
		log.expiring[offset] = expiring{horizon: h.DeleteHorizon(), last: h.LastOffset()}
	}
}

// checkCleaned checks the premises of compaction. A record may be missing only if it is aborted, if a
// committed record has replaced it, or if it is a tombstone and no older record of its key is left. A
// marker may be missing only if no batch of its transaction is left.
func (r *replica) checkCleaned(log *stored) {
	p := r.p
	if p.opaque {
		return
	}
	p.ledger.checks["cleaned-logs"]++
	r.checkLastBatches(log)
	lineages := p.lineages(log.start)
	left := map[string]int64{} // the latest record of each key so far, unless it is a tombstone
	for _, b := range log.path {
		if kept := log.remains[b.first]; b.marker != undecided && kept != nil && !log.records[b.base] {
			p.violation("marker-dropped", "n%d has the batch at offset %d, but not its %s marker at offset %d", r.Node, kept.base, b.marker, b.base)
		}
		if slices.ContainsFunc(lineages, func(h lineage) bool { return h.aborts(b) }) {
			continue
		}
		for i := range b.records {
			one := &b.records[i]
			older, revived := left[one.key]
			newest := int64(-1)
			for _, h := range lineages {
				if h.last.has(b) {
					newest = max(newest, h.newest[one.key])
				}
			}
			switch {
			case one.offset < log.start || one.keyless:
			case log.records[one.offset] && one.tombstone:
				delete(left, one.key)
			case log.records[one.offset]:
				left[one.key] = one.offset
			case newest > one.offset:
			case !one.tombstone || newest < one.offset:
				p.violation("record-dropped", "n%d has removed offset %d, although no committed record replaces its key %q", r.Node, one.offset, one.key)
			case revived:
				p.violation("tombstone-dropped", "n%d has removed the tombstone at offset %d, but has the record of its key %q at offset %d", r.Node, one.offset, one.key, older)
			}
		}
	}
}

// checkLastBatches checks that the cleaner has kept the last batch of each producer, from which other
// replicas derive its state.
func (r *replica) checkLastBatches(log *stored) {
	p := r.p
	if !p.derivable(r.Node, r.tip) {
		return
	}
	producers := r.derived.at(r.tip)
	for _, id := range slices.Sorted(maps.Keys(producers)) {
		batches := producers[id].batches
		if len(batches) == 0 {
			continue
		}
		if b := batches[len(batches)-1]; b.base >= log.start && b.end <= log.end && b.serial > max(p.forgotten[id], p.uncached[id]) && !log.headers[b] {
			p.violation("last-batch-dropped", "n%d has removed or extended the last batch of producer %d, at offset %d", r.Node, id, b.base)
		}
	}
}

// lineage describes the records on the path to a batch, from some offset on.
type lineage struct {
	last     *batch
	outcomes map[*batch]outcome // by the first batch of a transaction
	newest   map[string]int64   // the offset of each key's newest record that has taken effect
}

// lineageOf reads the path to last from an offset on.
func lineageOf(last *batch, from int64) lineage {
	h := lineage{last, map[*batch]outcome{}, map[string]int64{}}
	for b := last; b != nil && b.end > from; b = b.previous() {
		if b.marker != undecided && b.first != nil {
			h.outcomes[b.first] = b.marker
		}
		if b.first == nil || h.outcomes[b.first] == committed {
			for i := range b.records {
				if one := &b.records[i]; !one.keyless {
					h.newest[one.key] = max(h.newest[one.key], one.offset)
				}
			}
		}
	}
	return h
}

// aborts reports whether the lineage has aborted the transaction of a batch.
func (h *lineage) aborts(b *batch) bool { return h.outcomes[b.first] == aborted && h.last.has(b) }

// lineages returns the logs that leaders have committed. There are several if committed records were lost,
// and a cleaner may have relied on any of them.
func (p *partition) lineages(from int64) (list []lineage) {
	for _, epoch := range slices.Backward(slices.Sorted(maps.Keys(p.commits))) {
		last := p.commits[epoch].last()
		if last != nil && !slices.ContainsFunc(list, func(h lineage) bool { return h.last.has(last) }) {
			list = append(list, lineageOf(last, from))
		}
	}
	return list
}
