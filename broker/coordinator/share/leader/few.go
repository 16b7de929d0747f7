package leader

import (
	"github.com/moldau/moldau/broker/coordinator/share/window"
	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/broker/storage/seglog"
)

// fewRecords is the largest exact fetch of an unordered group that the cache of decoded batches serves.
const fewRecords = 64

// acquireFew is acquireFrom for an unordered fetch of a few records. Such fetches would otherwise each read
// and verify the same large batch, and together exhaust the memory for responses.
func (f *fetch) acquireFew(pt *part, plan seglog.ReadPlan, records int64) (moved bool, err error) {
	p := pt.p
	p.acquiring.Lock()
	defer p.acquiring.Unlock()
	wanted := p.wanted(f.set, records)
	if len(wanted) == 0 || wanted[0].First < plan.From || wanted[0].First >= plan.UpTo {
		return true, nil
	}
	from := wanted[0].First
	d := f.s.decoded.get(p, f.set.view(), from)
	if d == nil || !d.serves(records, plan.MaxBytes) {
		stale := from != plan.From
		pt.wanted = wanted
		moved, err = f.acquireStored(pt, planFrom(plan, from), records)
		return moved || stale, err
	}
	if !f.reserve(d.sparseSizeMax(records)) {
		return false, nil
	}
	found := window.Found{From: from, Batches: []window.Range{d.Range}, Delays: d.delays}
	moved = f.acquireFound(pt, &found, records)
	if len(pt.Acquired) > 0 {
		pt.Extent = f.respond(pt, []*decoded{d})
	}
	return moved, nil
}

// serves reports whether any acquisition of some records from the batch is sent in the sparse form, and
// fits into maxBytes. A batch with holes does not qualify, because the acquisition might have no record.
func (d *decoded) serves(records int64, maxBytes int) bool {
	fits := d.sparseSizeMax(records) <= min(maxBytes, d.header.Size())
	return fits && d.header.IsDense() && 2*records <= int64(d.header.Count)
}

func (d *decoded) sparseSizeMax(records int64) int { return batch.HeaderSize + int(records)*d.largest }

// planFrom returns a plan that starts at another offset.
func planFrom(plan seglog.ReadPlan, offset int64) seglog.ReadPlan {
	if offset != plan.From {
		plan.From, plan.Start = offset, seglog.Unknown()
	}
	return plan
}
