package seglog

import "slices"

// RestoredProducers is the state of the producers that a truncation affected, as of the new log end
// offset. A table caches too few batches to derive that state, so the disk worker supplies it.
type RestoredProducers struct {
	// IDs lists the affected producers in ascending order.
	IDs []int64
	// Entries holds their state. A producer without an entry has no batch in the remaining log.
	Entries []ProducerEntry
}

// Restore replaces the state of the affected producers. Call it after Truncate. x may be nil.
func (t *ProducerTable) Restore(x *RestoredProducers) {
	if x == nil {
		return
	}
	for _, id := range x.IDs {
		delete(t.producers, id)
	}
	t.open = slices.DeleteFunc(slices.Clone(t.open), func(open txn) bool { return t.producers[open.producer] == nil })
	entries := slices.Clone(x.Entries)
	for i := range entries {
		entries[i].Reopens = nil // only this table knows which markers are above its high watermark
	}
	t.Add(entries)
	for _, ended := range t.ended {
		p := t.producers[ended.producer]
		if p != nil {
			p.marker, p.reopens = ended.last, ended.before
		}
	}
}
