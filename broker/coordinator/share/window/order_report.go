package window

import (
	"cmp"
	"slices"

	"github.com/moldau/moldau/broker/coordinator/share/state"
	"github.com/moldau/moldau/internal/protocol/shareapi"
)

// Waiting returns the number of records that wait for an earlier record of their key.
func (w *Window) Waiting() int64 {
	if w.order == nil {
		return 0
	}
	return w.order.waiting
}

// Order describes what blocks the keys, or returns nil if the group is not ordered. The result has keys,
// which not every user may see.
func (w *Window) Order(rules *Rules, now Now) *shareapi.Order {
	o := w.order
	if o == nil {
		return nil
	}
	report := &shareapi.Order{Waiting: o.waiting, WaitingMax: rules.Order.WaitingMax, Limit: w.limit(rules)}
	var first []keyed
	for _, k := range o.records {
		if !k.waits && o.queues[k.key].records > 1 {
			first = append(first, k)
		}
	}
	slices.SortStableFunc(first, func(a, b keyed) int {
		return cmp.Compare(o.queues[b.key].records, o.queues[a.key].records)
	})
	if report.Limit != "" {
		report.StalledMs = now.Mono.Sub(o.admittedAt).Milliseconds()
	}
	if report.Limit != "" && report.Limit != shareapi.LimitWaiting { // the window cannot move past its first record
		cause := keyed{offset: w.start}
		if len(o.records) > 0 && o.records[0].offset == w.start {
			cause = o.records[0]
		}
		first = slices.Insert(slices.DeleteFunc(first, func(k keyed) bool { return k == cause }), 0, cause)
	}
	for _, k := range first[:min(len(first), shareapi.BlockersMax)] {
		report.Blockers = append(report.Blockers, w.blocker(k))
	}
	return report
}

func (w *Window) blocker(k keyed) shareapi.Blocker {
	r, q := &w.runs[w.find(k.offset)], w.order.queues[k.key]
	b := shareapi.Blocker{
		Offset: k.offset, Member: r.member, Deliveries: r.count, Waiting: max(q.records-1, 0), Key: q.label,
	}
	switch {
	case r.state == state.Acquired:
		b.State = shareapi.StateAcquired
	case r.state == state.Archiving:
		b.State = shareapi.StateArchiving
	case r.ready():
		b.State = shareapi.StateAvailable
	default:
		b.State = shareapi.StateDelayed
	}
	return b
}
