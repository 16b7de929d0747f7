package window

import (
	"math"
	"slices"

	"github.com/moldau/moldau/broker/coordinator/share/state"
	"github.com/moldau/moldau/internal/base/invariant"
	"github.com/moldau/moldau/internal/simhook/bound"
	"github.com/moldau/moldau/internal/simhook/mark"
)

// Demand is the part of a ShareFetch request that limits an acquisition.
type Demand struct {
	Member     string
	MaxRecords int64
	// BatchSize is the preferred size of the acquired ranges.
	BatchSize int64
	// Exact selects the acquire mode record_limit (KIP-1206). Otherwise an acquisition continues to
	// the end of a record batch.
	Exact bool
	// Doublings lengthens the locks of a slow member. See Rules.Lock.
	Doublings int
}

// Found describes consecutive record batches of the log.
type Found struct {
	// From is the offset at which the log was read. Offsets between From and the first batch do not
	// exist.
	From    int64
	Batches []Range
	// Void lists offsets that must not be delivered, such as those of aborted transactions.
	Void []Range
	// Delays lists the records that must not be delivered yet.
	Delays []Delay
}

// Delay postpones the first delivery of a record until a wall time.
type Delay struct{ Offset, DueMs int64 }

// Acquired is a range of records that a member has locked.
type Acquired struct {
	Range
	Count int16
}

// room returns the number of offsets by which the window may grow. As in Kafka, the limit applies to
// the distance from the start offset. A parked record would then stall the queue, so while there is
// one, the limit applies to the records that are locked or ready.
func (w *Window) room(rules *Rules) int64 {
	var active int64
	parked := false
	for i := range w.runs {
		if r := &w.runs[i]; r.parked() {
			parked = true
		} else if !r.state.Complete() {
			active += r.size()
		}
	}
	switch {
	case !parked:
		return rules.LocksMax - (w.end() - w.start)
	case len(w.runs) >= bound.Of("share.runs", RunsMax, 4, 16):
		mark.Hit("share.runs-at-bound")
		return 0
	}
	return rules.LocksMax - active
}

// Wanted appends the ranges from which up to maxRecords records can be acquired, in offset order.
// The last range may extend beyond the end of the log.
func (w *Window) Wanted(list []Range, maxRecords int64, rules *Rules) []Range {
	if w.order != nil {
		return w.wantedInOrder(list, maxRecords, rules)
	}
	if invariant.Enabled {
		defer func(from int, maxRecords int64) { w.auditWanted(list[from:], maxRecords, rules) }(len(list), maxRecords)
	}
	for i := 0; i < len(w.runs) && maxRecords > 0; i++ {
		if r := &w.runs[i]; r.ready() {
			n := min(r.size(), maxRecords)
			list, maxRecords = append(list, Range{r.First, r.First + n - 1}), maxRecords-n
		}
	}
	if n := min(maxRecords, w.room(rules), math.MaxInt64-w.end()); n > 0 {
		list = append(list, Range{w.end(), w.end() + n - 1})
	}
	return list
}

// Acquire locks available records among those that were found, and returns them in offset order.
func (w *Window) Acquire(d Demand, f *Found, rules *Rules, now Now) (out []Acquired) {
	if invariant.Enabled {
		defer w.auditAcquire(w.clone(), d, f, rules, now, &out)
	}
	if len(f.Batches) == 0 || d.MaxRecords <= 0 {
		return nil
	}
	within := Range{max(f.From, w.start), f.Batches[len(f.Batches)-1].Last}
	if within.size() <= 0 || within.First > w.end() {
		return nil
	}
	w.admit(d, f, rules, now)
	a := acquisition{w: w, d: d, f: f, rules: rules, now: now, left: d.MaxRecords}
	for i := w.split(within.First); i < len(w.runs) && w.runs[i].First <= within.Last && a.left > 0; i++ {
		if w.runs[i].ready() {
			a.take(i, within.Last)
		}
	}
	w.tidy()
	return a.out
}

// admit extends the window over the new batches that the demand can use, and applies what the log
// revealed about the offsets.
func (w *Window) admit(d Demand, f *Found, rules *Rules, now Now) {
	if n := min(d.MaxRecords, w.room(rules)); n > 0 {
		w.extend(f.batchEnd(w.end() + n - 1))
	}
	void := func(r *run) {
		if r.state == state.Available {
			r.status = status{state: state.Archived}
			w.version++
		}
	}
	if first := f.Batches[0].First; f.From < first {
		w.update(Range{f.From, first - 1}, void)
	}
	for _, v := range f.Void {
		w.update(v, void)
	}
	for _, delay := range f.Delays {
		w.update(Range{delay.Offset, delay.Offset}, func(r *run) {
			if r.ready() && r.count == 0 {
				r.until = now.at(delay.DueMs)
			}
		})
	}
}

// batchEnd returns the last offset of the batch that contains offset, or of the last batch.
func (f *Found) batchEnd(offset int64) int64 {
	i, _ := slices.BinarySearchFunc(f.Batches, offset, func(b Range, offset int64) int { return int(min(max(b.Last-offset, -1), 1)) })
	return f.Batches[min(i, len(f.Batches)-1)].Last
}

// acquisition is one call of Acquire.
type acquisition struct {
	w     *Window
	d     Demand
	f     *Found
	rules *Rules
	now   Now

	left int64 // records that may still be acquired
	// unit is the unit of the previous run. If throttled is true, no other unit may follow.
	unit      Range
	throttled bool
	out       []Acquired
}

// take acquires the beginning of the ready run with index i, up to last.
func (a *acquisition) take(i int, last int64) {
	r := a.w.runs[i]
	a.throttle(&r)
	if a.left <= 0 {
		return
	}
	last = min(last, r.Last)
	whole := min(last, a.f.batchEnd(r.First+a.left-1))
	if r.count == 0 && !a.d.Exact {
		whole = min(whole, a.f.batchEnd(r.First+max(a.d.BatchSize, 1)-1))
	}
	last = whole
	if a.d.Exact || a.throttled {
		last = min(last, r.First+a.left-1)
	}
	a.w.split(last + 1)
	taken := &a.w.runs[i]
	if r.count == 0 {
		taken.unit = Range{r.First, whole}
	}
	taken.state, taken.member = state.Acquired, a.d.Member
	taken.until = a.now.Mono.Add(a.rules.Lock(int(r.count) + a.d.Doublings))
	taken.count = min(r.count, math.MaxInt16-1) + 1
	a.left, a.unit = a.left-taken.size(), taken.unit
	a.out = append(a.out, Acquired{taken.Range, taken.count})
}

// throttle lowers the limit for records that failed repeatedly, so that one bad record does not use
// up the deliveries of its neighbors. From half of the delivery limit, each delivery has at most
// half as many records as the previous one. The last delivery has one record.
func (a *acquisition) throttle(r *run) {
	limit := a.rules.DeliveryLimit
	from := max(2, (limit+1)/2)
	final := limit > 2 && r.count >= limit-1
	switch {
	case len(a.out) > 0 && (final || (a.throttled || r.count >= from) && r.unit != a.unit):
		a.left = 0
	case final:
		a.left, a.throttled = 1, true
	case r.count >= from && !a.throttled:
		a.left, a.throttled = min(a.left, max(1, r.unit.size()>>(r.count-from+1))), true
	}
}

// Undo reverts an acquisition whose records were not sent to the member.
func (w *Window) Undo(member string, list []Acquired) {
	if invariant.Enabled {
		defer w.auditUndo(w.clone(), member, list)
	}
	for _, a := range list {
		w.update(a.Range, func(r *run) {
			if r.state == state.Acquired && r.member == member && r.count == a.Count {
				r.status = status{count: r.count - 1, unit: r.unit}
			}
		})
	}
	w.tidy()
}
