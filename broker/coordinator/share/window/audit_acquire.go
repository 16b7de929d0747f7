package window

import (
	"slices"
	"time"

	"github.com/moldau/moldau/broker/coordinator/share/state"
	"github.com/moldau/moldau/internal/base/invariant"
	"github.com/moldau/moldau/internal/simhook/bound"
)

// documentedRoom returns the number of new offsets that share.partition.max.record.locks allows.
func (w *Window) documentedRoom(rules *Rules) int64 {
	_, delayed, archiving := w.Held()
	used := w.end() - w.start
	if delayed+archiving == 0 {
		return rules.LocksMax - used
	}
	if len(w.runs) >= bound.Of("share.runs", RunsMax, 4, 16) {
		return 0
	}
	for i := range w.runs {
		if w.runs[i].state.Complete() {
			used -= w.runs[i].size()
		}
	}
	return rules.LocksMax - used + delayed + archiving
}

// auditWanted checks that the ranges hold the lowest offsets that can be acquired.
func (w *Window) auditWanted(list []Range, maxRecords int64, rules *Rules) {
	can := make([]Range, 0, 8)
	for i := range w.runs {
		if r := &w.runs[i]; r.state == state.Available && r.until == 0 {
			can = append(can, r.Range)
		}
	}
	if room := w.documentedRoom(rules); room > 0 {
		can = append(can, Range{w.end(), w.end() + room - 1})
	}
	for i, r := range list {
		invariant.Expect(maxRecords > 0 && i < len(can) && r == Range{can[i].First, min(can[i].Last, can[i].First+maxRecords-1)}, "share window: Wanted has a wrong range")
		maxRecords -= r.Last + 1 - r.First
	}
	invariant.Expect(maxRecords <= 0 || len(list) == len(can), "share window: Wanted omits a range")
}

// endOf returns the last offset of the first batch that reaches an offset, or of the last batch.
func (f *Found) endOf(offset int64) (last int64) {
	for _, b := range f.Batches {
		if last = b.Last; last >= offset {
			break
		}
	}
	return last
}

// revealed returns the status of an offset after the log's contents were applied.
func (f *Found) revealed(offset int64, s status, now Now) status {
	void := f.From <= offset && offset < f.Batches[0].First || slices.ContainsFunc(f.Void, func(r Range) bool { return r.contains(offset) })
	if void && s.state == state.Available {
		return status{state: state.Archived}
	}
	for _, d := range f.Delays {
		if d.Offset == offset && d.DueMs > now.Wall && s.state == state.Available && s.count == 0 && s.until == 0 {
			s.until = now.Mono.Add(time.Duration(min(d.DueMs-now.Wall, waitMax.Milliseconds())) * time.Millisecond)
		}
	}
	return s
}

// auditAcquire checks that exactly the returned records were locked, and that they were available.
func (w *Window) auditAcquire(old *Window, d Demand, f *Found, rules *Rules, now Now, result *[]Acquired) {
	out := *result
	if len(f.Batches) == 0 || d.MaxRecords <= 0 || f.From > old.end() || f.Batches[len(f.Batches)-1].Last < max(f.From, old.start) {
		invariant.Expect(len(out) == 0 && slices.Equal(old.runs, w.runs), "share window: Acquire has used batches that do not continue the window")
		return
	}
	end := old.end()
	if room := old.documentedRoom(rules); room > 0 {
		end = max(end, f.endOf(end+min(room, d.MaxRecords)-1)+1)
	}
	invariant.Check(w.end() == end, "share window: Acquire has moved the end to %d instead of %d", w.end(), end)
	read := Range{f.From, min(end-1, f.Batches[len(f.Batches)-1].Last)}
	ranges := append([]Range{read, f.Batches[0], {end, end}}, f.Void...)
	for _, delay := range f.Delays {
		ranges = append(ranges, Range{delay.Offset, delay.Offset})
	}
	for _, a := range out {
		ranges = append(ranges, a.Range)
	}
	skipped := int64(-1) // the lowest record that is still available
	w.auditChange("Acquire", old, func(offset int64, s status) status {
		if offset < end {
			s = f.revealed(offset, s, now)
		}
		free := read.contains(offset) && s.state == state.Available && s.until == 0
		i := slices.IndexFunc(out, func(a Acquired) bool { return a.contains(offset) })
		if i < 0 {
			if free && skipped < 0 {
				skipped = offset
			}
			return s
		}
		invariant.Check(free && skipped < 0 && out[i].Count == s.count+1, "share window: Acquire returns %v, but offset %d was %+v and %d is available", out, offset, s, skipped)
		if s.count == 0 {
			s.unit = Range{out[i].First, min(w.statusAt(offset).unit.Last, f.endOf(out[i].Last))}
		}
		until := now.Mono.Add(rules.Lock(int(s.count) + d.Doublings))
		return status{state: state.Acquired, count: s.count + 1, member: d.Member, until: until, unit: s.unit}
	}, ranges...)
	w.auditAmount(old, d, f, rules, out, skipped)
}

// auditAmount checks the size of an acquisition against the demand (KIP-1206) and against the limits for
// records that have failed repeatedly. next is the lowest available offset that was not acquired, or -1.
func (w *Window) auditAmount(old *Window, d Demand, f *Found, rules *Rules, out []Acquired, next int64) {
	limit, left, throttled := rules.DeliveryLimit, d.MaxRecords, false
	isLast := func(count int16) bool { return limit > 2 && count >= limit }
	halvings := func(count int16) int16 { return count - max(2, (limit+1)/2) }
	var unit Range
	for i, a := range out {
		previous := unit
		unit = w.statusAt(a.First).unit
		ok := left > 0 && a.First <= a.Last && (i == 0 || out[i-1].Last < a.First && !isLast(a.Count))
		switch {
		case isLast(a.Count):
			left, throttled = 1, true
		case halvings(a.Count) > 0 && !throttled:
			left, throttled = min(left, max(1, unit.size()>>halvings(a.Count))), true
		}
		last := a.First + left - 1
		if !d.Exact && !throttled {
			last = f.endOf(last)
		}
		if !d.Exact && a.Count == 1 {
			last = min(last, f.endOf(a.First+max(1, d.BatchSize)-1))
		}
		// A range ends early only where the state of the records changes.
		continues := a.Last+1 != old.end() && a.Last+1 < w.end() && len(f.Delays)+len(f.Void) == 0 && a.Last < f.endOf(a.Last+1) && old.statusAt(a.Last+1) == old.statusAt(a.Last)
		ok = ok && (a.Last == last || a.Last < last && !continues) && (i == 0 || !throttled || unit == previous)
		invariant.Check(ok, "share window: range %d of %v violates the limits of %+v", i, out, d)
		left -= a.size()
	}
	if next >= 0 && left > 0 {
		s := w.statusAt(next)
		excused := len(out) > 0 && (isLast(s.count+1) || (throttled || halvings(s.count+1) > 0) && s.unit != unit)
		invariant.Check(excused, "share window: Acquire returns %v for %+v, although offset %d is available", out, d, next)
	}
}
