package window

import (
	"cmp"
	"math"
	"slices"

	"github.com/moldau/moldau/broker/coordinator/share/state"
	"github.com/moldau/moldau/internal/base/invariant"
)

// Batch is a record batch of the log. Its offsets without a record are never delivered. They belong to
// compacted records, aborted transactions or transaction markers.
type Batch struct {
	Range
	Records []Record // by offset
	// Malformed reports that the batch has records that cannot be read.
	Malformed bool
}

// Record is a record of a Batch.
type Record struct {
	Offset int64
	Key    []byte // nil if the record is not ordered
	DueMs  int64  // the wall time of its first delivery, or 0
	// Position and Size locate the record in the batch's uncompressed records.
	Position, Size int32
}

// From returns the records at or after an offset.
func (b *Batch) From(offset int64) []Record {
	i, _ := slices.BinarySearchFunc(b.Records, offset, func(r Record, offset int64) int {
		return cmp.Compare(r.Offset, offset)
	})
	return b.Records[i:]
}

// Budget limits the bytes of an acquisition.
type Budget struct {
	Bytes int
	// PerBatch is the size of a batch without records.
	PerBatch int
	// AtLeastOne allows the first record to exceed Bytes.
	AtLeastOne bool
}

// AcquireOrdered is Acquire for a group that is ordered by key. It locks only records whose predecessors
// are complete, and never more than d.MaxRecords. The batches are in offset order, and need not be adjacent.
func (w *Window) AcquireOrdered(d Demand, budget Budget, batches []*Batch, rules *Rules, now Now) (out []Acquired) {
	if invariant.Enabled {
		defer w.auditAcquireOrdered(w.clone(), d, batches, &out)
	}
	locked, _, _ := w.Held()
	c := choice{w: w, rules: rules, now: now, budget: budget, wanted: d.MaxRecords, room: rules.LocksMax - locked}
	for _, b := range batches {
		c.chooseKnown(b)
		c.admit(b)
		c.chooseMalformed(b)
	}
	// An acquisition that is exact does not depend on the ends of the batches.
	d.Exact = true
	everything := &Found{Batches: []Range{{0, math.MaxInt64}}}
	a := acquisition{w: w, d: d, f: everything, rules: rules, now: now, left: d.MaxRecords}
	w.tidy()
	for _, r := range c.ranges {
		for i := w.split(r.First); i < len(w.runs) && w.runs[i].First <= r.Last && a.left > 0; i++ {
			a.take(i, r.Last)
		}
	}
	w.tidy()
	return a.out
}

// choice selects the records of one call of AcquireOrdered.
type choice struct {
	selection
	w      *Window
	rules  *Rules
	now    Now
	budget Budget
	wanted int64  // the number of records at which the choice ends
	room   int64  // the number of locks that are not in use
	paid   *Batch // the batch of the latest record
}

// choose selects a record, or ends the choice if the record exceeds the budget.
func (c *choice) choose(b *Batch, r *Record) {
	size := int(r.Size)
	if b != c.paid {
		size += c.budget.PerBatch
	}
	if size > c.budget.Bytes && (c.records > 0 || !c.budget.AtLeastOne) {
		c.wanted = c.records
		return
	}
	c.budget.Bytes -= size
	c.paid = b
	c.add(r.Offset)
}

// chooseKnown selects the free records of a batch that were admitted earlier.
func (c *choice) chooseKnown(b *Batch) {
	w, o := c.w, c.w.order
	for _, k := range o.records[o.index(b.First):o.index(b.Last+1)] {
		if c.records >= c.wanted {
			return
		}
		if k.waits || !w.runs[w.find(k.offset)].ready() {
			continue
		}
		switch rest := b.From(k.offset); {
		case b.Malformed:
			c.choose(b, &Record{Offset: k.offset})
		case len(rest) > 0 && rest[0].Offset == k.offset:
			c.choose(b, &rest[0])
		default:
			w.archiveAbsent(Range{k.offset, k.offset})
		}
	}
}

// admit reads the keys of a batch until enough free records are selected, or a limit is reached.
func (c *choice) admit(b *Batch) {
	w, o := c.w, c.w.order
	if !b.Malformed && b.contains(w.start) && o.malformed >= w.start && len(o.records) == 0 {
		o.malformed, o.known = -1, w.start // compaction has replaced the batch
	}
	for c.records < min(c.wanted, c.room) && w.limit(c.rules) == "" {
		o.known = w.incompleteFrom(o.known)
		if !b.contains(o.known) {
			return
		}
		o.admittedAt = c.now.Mono
		switch rest := b.From(o.known); {
		case b.Malformed:
			w.grow(b.Last)
			o.malformed, o.known = b.Last, b.Last+1
		case len(rest) == 0:
			c.admitAbsent(b.Last)
		case rest[0].Offset > o.known:
			c.admitAbsent(rest[0].Offset - 1)
		default:
			c.admitRecord(b, &rest[0])
		}
	}
}

func (c *choice) admitRecord(b *Batch, r *Record) {
	w := c.w
	w.grow(r.Offset)
	is := w.runs[w.find(r.Offset)].status
	if due := c.now.at(r.DueMs); due != 0 && is.ready() && is.count == 0 {
		is.until = due
		w.runs[w.isolate(r.Offset)].status = is
	}
	if waits := w.order.add(r.Key); !waits && is.ready() {
		c.choose(b, r)
	}
}

// admitAbsent admits the first of the offsets up to last, which have no records.
func (c *choice) admitAbsent(last int64) {
	w, o := c.w, c.w.order
	w.grow(last)
	r := w.runs[w.find(o.known)]
	if r.state != state.Available {
		o.add(nil) // a member acquired the offset before the order was enabled, and may release it
		return
	}
	last = min(last, r.Last)
	w.archiveAbsent(Range{o.known, last})
	o.known = last + 1
}

// chooseMalformed selects the offsets of a malformed batch, once they are the first of the window.
func (c *choice) chooseMalformed(b *Batch) {
	if r, ok := c.w.nextMalformed(c.wanted); ok && b.Malformed && b.contains(r.First) {
		c.ranges, c.records = []Range{r}, r.size()
	}
}

// grow is like extend, but does not add a run for each record.
func (w *Window) grow(last int64) {
	if n := len(w.runs); n > 0 && w.runs[n-1].status == (status{}) {
		w.runs[n-1].Last = max(w.runs[n-1].Last, last)
	}
	w.extend(last)
}

// isolate gives an offset of the window its own run, and returns that run's index.
func (w *Window) isolate(offset int64) int {
	i := w.split(offset)
	w.split(offset + 1)
	return i
}

// archiveAbsent completes available offsets that have no record.
func (w *Window) archiveAbsent(within Range) {
	w.update(within, func(r *run) { r.status = status{state: state.Archived} })
	w.version++
}
