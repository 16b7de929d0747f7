package seglog

// undo holds the state needed to revert one batch until the batch is written.
type undo struct {
	first, end int64 // the batch's offsets: first to end-1
	rolled     bool  // the batch started a new segment
	segment    Segment
	epochs     EpochCache
	producer   producerUndo
}

// producerUndo holds the state needed to revert one batch's changes to the producer table.
type producerUndo struct {
	id          int64 // -1: nothing
	known       bool  // the producer already existed, with the state prev
	prev        producer
	open, ended []txn
	evicted     []*producer
}

// capture saves in u the state that appending b will change.
func (t *ProducerTable) capture(u *producerUndo, b *Batch) {
	u.id = b.ProducerID
	if u.id < 0 {
		return
	}
	u.open, u.ended = t.open, t.ended
	if p := t.producers[u.id]; p != nil {
		u.known, u.prev = true, *p
	}
}

// restore restores the state that capture saved.
func (t *ProducerTable) restore(u *producerUndo) {
	if u.id < 0 {
		return
	}
	if u.known {
		p := u.prev
		t.put(&p)
	} else {
		delete(t.producers, u.id)
	}
	for _, p := range u.evicted {
		t.put(p)
	}
	t.open, t.ended = u.open, u.ended
	t.HighWatermark(t.hw)
}
