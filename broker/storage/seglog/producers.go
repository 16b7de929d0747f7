package seglog

import (
	"cmp"
	"math"
	"slices"

	"github.com/moldau/moldau/internal/simhook/mark"
)

// ProducersMax is the maximum number of producer ids that one partition tracks. At the limit, an
// eighth of the producers are evicted: those that appended least recently and have no open
// transaction.
const ProducersMax = 1 << 16

// Verdict is the result of validating a batch that has a producer id.
type Verdict uint8

const (
	// Accept means that the batch is new and in order.
	Accept Verdict = iota
	// Duplicate means that the batch is already in the log.
	Duplicate
	// Past is a Duplicate whose offsets are no longer cached (DUPLICATE_SEQUENCE_NUMBER).
	Past
	// OutOfOrder means that sequence numbers are missing (OUT_OF_ORDER_SEQUENCE_NUMBER).
	OutOfOrder
	// InvalidEpoch means that the producer epoch is older than the newest epoch seen
	// (INVALID_PRODUCER_EPOCH).
	InvalidEpoch
	// InvalidTxn means that the batch is outside the producer's open transaction
	// (INVALID_TXN_STATE).
	InvalidTxn
	// CoordinatorFenced means that the marker comes from an older coordinator or attempt
	// (TRANSACTION_COORDINATOR_FENCED).
	CoordinatorFenced
)

// Check is the result of validating a batch before an append.
type Check struct {
	Verdict Verdict
	// Unknown is set if the producer is not in the table. Its batch is then accepted.
	Unknown bool
	// For Duplicate, these fields describe the batch that is already in the log. For Past, only
	// LastOffset is set, and it is an upper bound.
	BaseOffset, LastOffset, Timestamp int64
	// Epoch and LastSequence are the producer's latest epoch and sequence number, or -1. They are
	// meant for diagnostics.
	Epoch        int16
	LastSequence int32
}

// ProducerTable is the producer state of a partition: epochs, recent batches and open transactions.
// It follows Kafka's rules (KIP-98, KIP-360). An unknown producer may start at any sequence number,
// because its earlier batches may have been deleted.
//
// It goes beyond Kafka's rules in one case. After a leader change, a producer may send new batches
// to the new leader before it learns that it must retry the batches in flight to the old leader.
// More than five batches may then follow the retried ones, and Kafka rejects the retries as out of
// order indefinitely. ProducerTable still recognizes that they are in the log: see Past.
//
// One log owns the table. Invariants: open holds exactly the transactions that the producers'
// txnFirst fields refer to, and ended holds those with markers at or above hw. Both slices ascend
// by first offset and are never modified in place, so an undo can keep the old slices.
type ProducerTable struct {
	max       int
	producers map[int64]*producer
	open      []txn
	ended     []txn
	hw        int64
}

// NewProducerTable returns a table that contains entries and holds at most limit producers. A limit
// of 0 means ProducersMax.
func NewProducerTable(limit int, entries []ProducerEntry) *ProducerTable {
	if limit <= 0 {
		limit = ProducersMax
	}
	t := &ProducerTable{max: limit}
	t.Add(entries)
	return t
}

// Add adds the producers that are not yet in the table.
func (t *ProducerTable) Add(entries []ProducerEntry) {
	for i := range entries {
		if t.producers[entries[i].ProducerID] != nil {
			continue
		}
		p := producerOf(&entries[i])
		t.put(p)
		if before := p.reopens; before != nil {
			t.ended = insertTxn(t.ended, txn{producer: p.id, first: before.txnFirst, last: p.marker, began: before.timestamp, before: before})
		}
		if first := entries[i].FirstTxnOffset; first >= 0 {
			t.open = insertTxn(t.open, txn{producer: entries[i].ProducerID, first: first, last: -1, began: entries[i].Timestamp})
		}
	}
}

func (t *ProducerTable) put(p *producer) {
	if t.producers == nil {
		t.producers = make(map[int64]*producer)
	}
	t.producers[p.id] = p
}

// Len returns the number of producers.
func (t *ProducerTable) Len() int { return len(t.producers) }

// Max returns the number of producers at which idle producers are evicted.
func (t *ProducerTable) Max() int { return t.max }

// Check validates a batch without changing the table. It always accepts batches without a producer
// id. It ignores the sequence numbers of batches that a coordinator writes (client is false).
func (t *ProducerTable) Check(b *Batch, client bool) Check {
	if b.ProducerID < 0 {
		return Check{}
	}
	p := t.producers[b.ProducerID]
	if p == nil {
		return Check{Unknown: true}
	}
	c := Check{Epoch: p.epoch, LastSequence: p.lastSequence()}
	if client && b.ProducerEpoch == p.epoch && !b.Control {
		if d := p.duplicate(b.BaseSequence, b.LastSequence()); d != nil {
			c.Verdict, c.BaseOffset, c.LastOffset, c.Timestamp = Duplicate, d.LastOffset-int64(d.OffsetDelta), d.LastOffset, d.Timestamp
			return c
		}
		if p.past(b.BaseSequence, b.LastSequence()) {
			mark.Hit("log.duplicate-beyond-cache")
			oldest := &p.batches[0]
			c.Verdict, c.BaseOffset, c.LastOffset, c.Timestamp = Past, -1, oldest.LastOffset-int64(oldest.OffsetDelta)-1, -1
			return c
		}
	}
	switch {
	case b.ProducerEpoch < p.epoch, b.OwnEpoch && b.ProducerEpoch == p.epoch && p.txnFirst >= 0:
		c.Verdict = InvalidEpoch // the second case is a late marker from before the open transaction
	case b.Marker != NoMarker && b.CoordinatorEpoch < p.coordinatorEpoch:
		c.Verdict = CoordinatorFenced
	case b.Attempt != 0 && b.Attempt < p.attempt && b.CoordinatorEpoch == p.coordinatorEpoch:
		mark.Hit("log.marker-overtaken-by-its-retry")
		c.Verdict = CoordinatorFenced
	case b.Control:
	case client && !p.inSequence(b):
		c.Verdict = OutOfOrder
	case p.txnFirst >= 0 && !b.Transactional:
		c.Verdict = InvalidTxn
	}
	return c
}

// inSequence reports whether b has the expected sequence number. A new epoch starts at 0, and
// within an epoch each batch follows the previous batch.
func (p *producer) inSequence(b *Batch) bool {
	if b.ProducerEpoch != p.epoch {
		return b.BaseSequence == 0
	}
	last := p.lastSequence()
	return int64(b.BaseSequence) == int64(last)+1 || b.BaseSequence == 0 && last == math.MaxInt32
}

// Append applies a batch unconditionally. The batch must have passed Check, or come from the leader
// or from disk. For a marker that aborts a transaction, Append returns the transaction index entry.
func (t *ProducerTable) Append(b *Batch) (AbortedTxn, bool) {
	aborted, ok, _ := t.apply(b)
	return aborted, ok
}

// apply is like Append but also returns the evicted producers.
func (t *ProducerTable) apply(b *Batch) (aborted AbortedTxn, ok bool, evicted []*producer) {
	if b.ProducerID < 0 || b.Control && b.Marker == NoMarker {
		return aborted, false, nil
	}
	if b.ResetsProducers() {
		return aborted, false, t.reset()
	}
	p := t.producers[b.ProducerID]
	if p == nil {
		evicted = t.makeRoom()
		p = newProducer(b.ProducerID, b.ProducerEpoch)
		t.put(p)
	}
	if b.Control {
		aborted, ok = t.end(p, b)
		return aborted, ok, evicted
	}
	p.setEpoch(b.ProducerEpoch)
	p.remember(ProducerBatch{
		LastSequence: b.LastSequence(), OffsetDelta: b.LastOffsetDelta, LastOffset: b.LastOffset(), Timestamp: b.MaxTimestamp,
	})
	if b.Transactional && p.txnFirst < 0 {
		p.txnFirst = b.BaseOffset
		t.open = insertTxn(t.open, txn{producer: p.id, first: b.BaseOffset, last: -1, began: b.MaxTimestamp})
	}
	return aborted, false, evicted
}

// Expire removes the producers whose transactions are settled and whose last append is below the
// offset end and has a timestamp of wall (ms) or older. It returns their number. Timestamps come
// from the records, so only the offset shows that a producer of old records, such as a mirror, is
// still active.
func (t *ProducerTable) Expire(wall, end int64) int {
	before := len(t.producers)
	for id, p := range t.producers { //det:ok entries are independent
		if p.settled() && p.timestamp <= wall && p.lastOffset() < end {
			mark.Hit("log.producer-expired")
			delete(t.producers, id)
		}
	}
	return before - len(t.producers)
}

// makeRoom evicts an eighth of a full table. It chooses the producers that appended least recently
// and whose transactions are settled.
func (t *ProducerTable) makeRoom() []*producer {
	if len(t.producers) < t.max {
		return nil
	}
	idle := make([]*producer, 0, len(t.producers))
	for _, p := range t.producers { //det:ok sorted below
		if p.settled() {
			idle = append(idle, p)
		}
	}
	slices.SortFunc(idle, func(a, b *producer) int {
		return cmp.Or(cmp.Compare(a.lastOffset(), b.lastOffset()), cmp.Compare(a.id, b.id))
	})
	evicted := slices.Clone(idle[:min(len(idle), 1+t.max/8)])
	for _, p := range evicted {
		delete(t.producers, p.id)
	}
	return evicted
}

// Truncate drops the batches at or above offset. It removes a producer that loses all of its cached
// batches. As after a deletion, that producer may continue at any sequence number. A producer of
// which only a marker is known stays, because that marker may be below a positive offset. See
// Restore for the exact state.
func (t *ProducerTable) Truncate(offset int64) {
	for _, id := range t.truncate(offset) {
		delete(t.producers, id)
	}
}

// truncate is like Truncate, but keeps the producers that lose all of their cached batches, and returns
// their ids in no particular order. Offset 0 removes all producers.
func (t *ProducerTable) truncate(offset int64) (emptied []int64) {
	for _, x := range t.truncateTxns(offset) {
		mark.Hit("log.marker-truncated")
		p := *x.before
		t.put(&p)
		t.open = insertTxn(t.open, txn{producer: x.producer, first: x.first, last: -1, began: x.began})
	}
	if offset == 0 {
		clear(t.producers)
	}
	for id, p := range t.producers { //det:ok entries are independent
		if p.truncate(offset) && p.n == 0 && p.txnFirst < 0 {
			emptied = append(emptied, id)
		}
	}
	return emptied
}

// Below returns the producer state for a log that starts at offset. A producer whose cached batches
// are all at or above offset keeps its epoch, and must continue with the oldest of them. Replication
// usually restores those batches. If an unclean election loses them, the producer's next batch must
// be rejected as out of order, and its older epochs must stay fenced.
func (t *ProducerTable) Below(offset int64) []ProducerEntry {
	if len(t.producers) == 0 {
		return nil
	}
	c := t.Clone()
	c.truncate(offset)
	return c.Entries()
}

// AdoptCoordinatorEpochs copies the coordinator epochs of the entries that have the same open
// transaction as the table. A table that was rebuilt from batches needs it if the producer's previous
// marker has been deleted, because an older coordinator could otherwise end the transaction.
func (t *ProducerTable) AdoptCoordinatorEpochs(entries []ProducerEntry) {
	for i := range entries {
		e := &entries[i]
		if p := t.producers[e.ProducerID]; p != nil && p.txnFirst >= 0 && p.txnFirst == e.FirstTxnOffset {
			p.coordinatorEpoch = max(p.coordinatorEpoch, e.CoordinatorEpoch)
		}
	}
}

// Entries returns the complete state of all producers, ascending by id. A snapshot holds less: see
// ProducerEntry.
func (t *ProducerTable) Entries() []ProducerEntry { return t.Copy().Entries() }

// ProducerCopy is an unordered copy of a table's producers. Converting it to entries takes several
// times longer than copying, and does not have to run on the table's goroutine.
type ProducerCopy []producer

// Copy copies the producers.
func (t *ProducerTable) Copy() ProducerCopy {
	c := make(ProducerCopy, 0, len(t.producers))
	for _, p := range t.producers { //det:ok Entries sorts them
		c = append(c, *p)
	}
	return c
}

// Entries returns the table's entries as of the time of the copy.
func (c ProducerCopy) Entries() []ProducerEntry {
	entries := make([]ProducerEntry, len(c))
	for i := range c {
		entries[i] = c[i].entry()
	}
	slices.SortFunc(entries, func(a, b ProducerEntry) int { return cmp.Compare(a.ProducerID, b.ProducerID) })
	return entries
}

// Clone copies the table.
func (t *ProducerTable) Clone() *ProducerTable {
	c := *t
	c.producers = make(map[int64]*producer, len(t.producers))
	for id, p := range t.producers { //det:ok a copy
		p := *p
		c.producers[id] = &p
	}
	return &c
}
