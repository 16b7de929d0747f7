// Package window implements the in-flight records of a share partition (KIP-932) as a state
// machine. The leader of the topic partition owns it. It decides which records a consumer acquires,
// and what an acknowledgement or an expired lock does.
//
//	            acquire            accept
//	Available ─────────▶ Acquired ────────▶ Acknowledged
//	    ▲                  │   │
//	    └──────────────────┘   └──▶ Archiving ──▶ Archived
//	  release, lock timeout      reject, or release at the delivery limit
//
// A record is Archiving while it is written to the group's dead-letter topic. Without such a topic
// it becomes Archived immediately.
//
// The window covers the offsets from the start offset to the highest offset that has been examined.
// It is stored as runs of offsets with the same state, so the cost of an operation does not depend
// on the number of records.
//
// Invariants:
//   - The runs are contiguous and begin at the start offset. The first run is not complete.
//   - An offset is locked by at most one member.
//   - A complete offset never changes again.
//
// This package does no I/O. The caller stores Snapshot before it exposes a change to a client.
package window

import (
	"math"
	"slices"
	"time"

	"github.com/moldau/moldau/broker/coordinator/share/state"
	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/base/invariant"
)

// RunsMax is the number of runs at which a window with parked records stops growing.
const RunsMax = 10_000

// Rules holds the group's settings. They may change between calls.
type Rules struct {
	LockDuration time.Duration
	// LockDoublingsMax limits how often the duration of a new lock doubles. See Lock.
	LockDoublingsMax int
	DeliveryLimit    int16
	// LocksMax is share.partition.max.record.locks.
	LocksMax int64
	// Renew allows consumers to renew their locks.
	Renew bool
	// DeadLetters reports whether the group has a dead-letter topic.
	DeadLetters bool
	// Backoff is the delay after the first failed delivery. It doubles with each further delivery,
	// up to BackoffMax.
	Backoff, BackoffMax time.Duration
	Order               OrderRules
}

// Lock returns the duration of a lock that has doubled up to n times. It doubles with each earlier delivery of
// the record, and for a member that is slow. A broker cannot see how long a record waits behind the member's
// other work, so a fixed duration could expire on every delivery of a job that succeeds.
func (r *Rules) Lock(n int) time.Duration { return r.LockDuration << min(n, r.LockDoublingsMax) }

// Now is a reading of both clocks. Wall is in milliseconds.
type Now struct {
	Mono clock.Mono
	Wall int64
}

// waitMax limits delays, so that they cannot overflow the monotonic clock.
const waitMax = 100 * 365 * 24 * time.Hour

// at converts a wall time to the monotonic clock. It returns 0 if the time has passed.
func (n Now) at(wallMs int64) clock.Mono {
	if wallMs <= n.Wall {
		return 0
	}
	return n.Mono.Add(time.Duration(min(wallMs-n.Wall, waitMax.Milliseconds())) * time.Millisecond)
}

// Range is the offsets from First to Last.
type Range struct{ First, Last int64 }

func (r Range) size() int64 { return r.Last - r.First + 1 }

// run is a range of offsets with the same status.
type run struct {
	Range
	status
}

type status struct {
	state state.Delivery
	count int16
	// member holds the lock of an Acquired run.
	member string
	// until is the end of an Acquired run's lock, or the end of an Available run's delay. It is 0 if
	// an Available run can be acquired.
	until clock.Mono
	// unit is the range in which the records were first delivered. Repeated deliveries use smaller
	// and smaller parts of it.
	unit Range
	// rejected reports that a consumer rejected an Archiving run.
	rejected bool
}

func (s *status) ready() bool { return s.state == state.Available && s.until == 0 }

// parked reports whether the records wait for a time or for the dead-letter topic.
func (s *status) parked() bool {
	return s.state == state.Archiving || s.state == state.Available && s.until != 0
}

// Counts holds the numbers of records that had each outcome.
type Counts struct {
	Accepted, Released, Rejected, Renewed int64
	// Expired records were released because their lock timed out.
	Expired int64
	// Exhausted records reached the delivery limit.
	Exhausted int64
}

// Window is the state of one share partition. It is not safe for concurrent use.
type Window struct {
	start   int64
	runs    []run
	version uint64
	counts  Counts
	order   *order // nil unless the group is ordered by key
}

// New returns the window for a stored state, whose start offset must be known.
func New(s state.Snapshot, rules *Rules, now Now) *Window {
	w := &Window{start: s.Start}
	for _, b := range s.Batches {
		r := run{Range{max(b.First, w.end()), b.Last}, status{state: b.State, count: b.Count}}
		if r.size() <= 0 {
			continue
		}
		w.extend(r.First - 1)
		switch b.State {
		case state.Available, state.Acquired:
			r.state, r.until, r.unit = state.Available, now.at(b.DueMs), r.Range
			if b.Count > 0 { // the previous leader's clock may have been ahead
				r.until = min(r.until, now.Mono.Add(rules.backoff(b.Count)+time.Millisecond))
			}
		case state.Archiving:
			r.rejected = b.Count < rules.DeliveryLimit
		}
		w.runs = append(w.runs, r)
	}
	w.tidy()
	if invariant.Enabled {
		w.auditLoaded(s, rules, now)
	}
	return w
}

// Start returns the lowest offset whose delivery is not complete.
func (w *Window) Start() int64 { return w.start }

// Version returns a number that grows whenever the stored part of the state changes.
func (w *Window) Version() uint64 { return w.version }

// TakeCounts returns the outcomes since the previous call.
func (w *Window) TakeCounts() Counts {
	c := w.counts
	w.counts = Counts{}
	return c
}

// Held returns the number of records that are locked, delayed, and waiting for the dead-letter
// topic.
func (w *Window) Held() (locked, delayed, archiving int64) {
	for i := range w.runs {
		switch r := &w.runs[i]; {
		case r.state == state.Acquired:
			locked += r.size()
		case r.state == state.Archiving:
			archiving += r.size()
		case r.parked():
			delayed += r.size()
		}
	}
	return locked, delayed, archiving
}

// Snapshot returns the state to store. Locks are not stored, and a delivery counts when it ends.
func (w *Window) Snapshot(now Now) state.Snapshot {
	s := state.Snapshot{Start: w.start}
	var complete int64
	for i := range w.runs {
		r := &w.runs[i]
		b := state.Batch{First: r.First, Last: r.Last, State: r.state, Count: r.count}
		switch {
		case r.state == state.Acquired:
			b.State, b.Count = state.Available, r.count-1
		case r.state.Complete():
			complete += r.size()
		case r.until != 0:
			b.DueMs = now.Wall + r.until.Sub(now.Mono).Milliseconds() + 1
		}
		if b.State != state.Available || b.Count > 0 {
			s.Batches = state.Append(s.Batches, b)
		}
	}
	s.Complete = int32(min(complete, math.MaxInt32))
	if invariant.Enabled {
		w.auditSnapshot(&s, now)
	}
	return s
}

// Skip moves the start offset to logStart, because the records below it were deleted. It returns
// the number of offsets whose delivery was not complete.
func (w *Window) Skip(logStart int64) (skipped int64) {
	if invariant.Enabled {
		defer w.auditSkip(w.clone(), logStart, &skipped)
	}
	if logStart <= w.start {
		return 0
	}
	w.extend(logStart - 1)
	w.update(Range{w.start, logStart - 1}, func(r *run) {
		if !r.state.Complete() {
			skipped += r.size()
			r.status = status{state: state.Archived}
		}
	})
	w.version++
	w.tidy()
	return skipped
}

// end returns the first offset above the window.
func (w *Window) end() int64 {
	if len(w.runs) == 0 {
		return w.start
	}
	return w.runs[len(w.runs)-1].Last + 1
}

// extend adds the offsets up to last as available records.
func (w *Window) extend(last int64) {
	if end := w.end(); last >= end {
		w.runs = append(w.runs, run{Range: Range{end, last}})
	}
}

// find returns the index of the first run that ends at or after offset.
func (w *Window) find(offset int64) int {
	lo, hi := 0, len(w.runs)
	for lo < hi {
		if mid := (lo + hi) / 2; w.runs[mid].Last < offset {
			lo = mid + 1
		} else {
			hi = mid
		}
	}
	return lo
}

// split makes a run begin at offset, if the window contains it, and returns that run's index.
func (w *Window) split(offset int64) int {
	i := w.find(offset)
	if i == len(w.runs) || w.runs[i].First >= offset {
		return i
	}
	w.runs = slices.Insert(w.runs, i, w.runs[i])
	w.runs[i].Last, w.runs[i+1].First = offset-1, offset
	return i + 1
}

// update calls change for the parts of the runs that lie within a range.
func (w *Window) update(within Range, change func(*run)) {
	for i, to := w.split(within.First), w.split(within.Last+1); i < to; i++ {
		change(&w.runs[i])
	}
}

// tidy joins equal neighbors and advances the start offset past the complete runs.
func (w *Window) tidy() {
	kept := w.runs[:0]
	for _, r := range w.runs {
		switch n := len(kept); {
		case n == 0 && r.state.Complete():
			w.start = r.Last + 1
		case n > 0 && kept[n-1].status == r.status:
			kept[n-1].Last = r.Last
		default:
			kept = append(kept, r)
		}
	}
	clear(w.runs[len(kept):])
	w.runs = kept
	w.settle()
}
