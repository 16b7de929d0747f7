package window

import (
	"slices"

	"github.com/moldau/moldau/broker/coordinator/share/state"
	"github.com/moldau/moldau/internal/base/invariant"
)

// auditOrder checks that the order tracks exactly the incomplete records whose keys were read. The
// simulator's checker verifies the order itself, from the clients' point of view.
func (w *Window) auditOrder() {
	o := w.order
	if o == nil {
		return
	}
	var incomplete, waiting int64
	for i := range w.runs {
		if r := &w.runs[i]; !r.state.Complete() && r.First < o.known {
			incomplete += min(r.Last+1, o.known) - r.First
		}
	}
	records := map[hash]int64{}
	for i, k := range o.records {
		ascends := i == 0 || o.records[i-1].offset < k.offset
		invariant.Expect(ascends && k.offset < o.known, "share order: the records are not in order")
		invariant.Expect(!k.waits || records[k.key] > 0, "share order: a record waits for nothing")
		if k.key != noKey {
			records[k.key]++
		}
		if k.waits {
			waiting++
		}
	}
	for _, k := range o.records {
		invariant.Expect(o.queues[k.key].records == records[k.key], "share order: a queue has a wrong length")
	}
	invariant.Expect(waiting == o.waiting && len(records) == len(o.queues), "share order: a count is wrong")
	invariant.Expect(w.start <= o.known && o.known <= w.end(), "share order: the known keys are outside the window")
	tracked := int64(len(o.records))
	invariant.Expect(tracked == incomplete || o.malformed >= w.start, "share order: a record is not tracked")
}

// auditAcquireOrdered checks that exactly the returned records were locked, and that only offsets without
// a record were archived.
func (w *Window) auditAcquireOrdered(old *Window, d Demand, batches []*Batch, result *[]Acquired) {
	var ranges []Range
	for _, a := range *result {
		ranges = append(ranges, a.Range)
		d.MaxRecords -= a.size()
	}
	invariant.Expect(d.MaxRecords >= 0, "share window: AcquireOrdered exceeds the demand")
	w.auditChange("AcquireOrdered", old, func(offset int64, was status) status {
		is := w.statusAt(offset)
		absent := slices.ContainsFunc(batches, func(b *Batch) bool {
			rest := b.From(offset)
			return b.contains(offset) && !b.Malformed && (len(rest) == 0 || rest[0].Offset > offset)
		})
		switch {
		case slices.ContainsFunc(ranges, func(r Range) bool { return r.contains(offset) }):
			invariant.Expect(was.ready() && !absent, "share window: AcquireOrdered returns an unavailable record")
			return status{state: state.Acquired, count: was.count + 1, member: d.Member, until: is.until, unit: is.unit}
		case absent && was.state == state.Available && is.state == state.Archived:
			return is
		case was.ready() && was.count == 0:
			was.until = is.until
		}
		return was
	}, ranges...)
}
