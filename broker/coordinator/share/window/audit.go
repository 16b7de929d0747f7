package window

import (
	"slices"
	"time"

	"github.com/moldau/moldau/broker/coordinator/share/state"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/base/invariant"
)

// This file checks each operation against the rules of KIP-932, which are stated for single offsets.
// Only the simulator runs the audits. An audit of a change receives a copy of the earlier window.

func (w *Window) clone() *Window {
	return &Window{start: w.start, runs: slices.Clone(w.runs), version: w.version}
}

func (r Range) contains(offset int64) bool { return r.First <= offset && offset <= r.Last }

// statusAt returns the status of an offset. All offsets below the start offset count as Archived.
func (w *Window) statusAt(offset int64) status {
	if offset < w.start {
		return status{state: state.Archived}
	}
	for i := range w.runs {
		if w.runs[i].contains(offset) {
			return w.runs[i].status
		}
	}
	return status{}
}

// samples returns the first offset of each interval into which the windows and the ranges divide the log.
func samples(a, b *Window, ranges ...Range) []int64 {
	list := make([]int64, 0, 2+len(a.runs)+len(b.runs)+2*len(ranges))
	for _, w := range [...]*Window{a, b} {
		list = append(list, w.start)
		for i := range w.runs {
			list = append(list, w.runs[i].Last+1)
		}
	}
	for _, r := range ranges {
		list = append(list, r.First, r.Last+1)
	}
	slices.Sort(list)
	return slices.Compact(list)
}

// durable returns the part of a status that is stored.
func (s status) durable() status {
	if s.state == state.Acquired {
		return status{count: s.count - 1}
	}
	return status{state: s.state, count: s.count}
}

// auditChange checks that each offset has the status that rule derives from its earlier status. The
// result of rule may change only at the ends of the ranges.
func (w *Window) auditChange(op string, old *Window, rule func(offset int64, was status) status, ranges ...Range) {
	w.auditShape(op)
	w.auditOrder()
	invariant.Check(w.start >= old.start && w.version >= old.version, "share window: %s has lowered the start offset or the version", op)
	for _, offset := range samples(old, w, ranges...) {
		if offset < old.start {
			continue
		}
		was, is := old.statusAt(offset), w.statusAt(offset)
		want := rule(offset, was)
		if is != want && (offset >= w.start || !want.state.Complete()) {
			invariant.Unreachable("share window: %s has changed offset %d from %+v to %+v instead of %+v", op, offset, was, is, want)
		}
		invariant.Check(want.durable() == was.durable() || w.version > old.version, "share window: a change of %s will not be stored", op)
	}
}

// auditShape checks the invariants of the runs.
func (w *Window) auditShape(op string) {
	next := w.start
	for i := range w.runs {
		r := &w.runs[i]
		ok := r.First == next && r.Last >= r.First && r.count >= 0 && (r.member != "") == (r.state == state.Acquired)
		switch {
		case i == 0 && r.state.Complete(), i > 0 && r.status == w.runs[i-1].status:
			ok = false
		case r.state == state.Acquired:
			ok = ok && r.count > 0 && r.until != 0 && r.unit.contains(r.First) && r.unit.contains(r.Last)
		case r.state != state.Available:
			ok = ok && r.until == 0
		}
		if next = r.Last + 1; !ok {
			invariant.Unreachable("share window: run %d is invalid after %s: start %d, %+v", i, op, w.start, w.runs)
		}
	}
}

// AuditOwners checks that only the given members hold locks.
func (w *Window) AuditOwners(members []string) {
	for i := range w.runs {
		if r := &w.runs[i]; r.state == state.Acquired && !slices.Contains(members, r.member) {
			invariant.Unreachable("share window: member %s has no session, but holds %v", r.member, r.Range)
		}
	}
}

// documentedBackoff is moldau.share.redelivery.backoff.ms, doubled for each delivery after the first.
func (r *Rules) documentedBackoff(count int16) time.Duration {
	return min(r.Backoff<<min(max(count-1, 0), 30), max(r.Backoff, r.BackoffMax))
}

// discarded returns the status of a record that will not be delivered again.
func (s status) discarded(rules *Rules, rejected bool) status {
	if rules.DeadLetters {
		return status{state: state.Archiving, count: s.count, rejected: rejected}
	}
	return status{state: state.Archived, count: s.count}
}

// failedAt returns the status after a delivery has failed. No backoff applies if at is 0.
func (s status) failedAt(at clock.Mono, rules *Rules) status {
	switch {
	case s.count >= rules.DeliveryLimit:
		return s.discarded(rules, false)
	case at == 0 || rules.Backoff == 0:
		return status{count: s.count, unit: s.unit}
	}
	return status{count: s.count, unit: s.unit, until: at.Add(rules.documentedBackoff(s.count))}
}

func (w *Window) auditAcknowledge(old *Window, member string, acks []Ack, rules *Rules, now Now, code *kafka.ErrorCode) {
	types, want := map[int64]int8{}, kafka.ErrNone
	var ranges []Range
	for _, a := range acks {
		if _, twice := types[a.First]; want == kafka.ErrNone && !twice && len(old.runs) > 0 && a.Last >= old.end() {
			want = kafka.ErrInvalidRequest
		}
		for offset := max(a.First, old.start); offset <= a.Last && want == kafka.ErrNone; offset++ {
			if _, twice := types[offset]; twice || old.statusAt(offset).member != member || !rules.Renew && slices.Contains(a.Types, Renew) {
				want = kafka.ErrInvalidRecordState
			}
			types[offset], ranges = a.Types[min(offset-a.First, int64(len(a.Types)-1))], append(ranges, Range{offset, offset})
		}
	}
	invariant.Check(*code == want, "share window: the acknowledgements %v of %s have the result %d instead of %d", acks, member, *code, want)
	w.auditChange("Acknowledge", old, func(offset int64, s status) status {
		switch t, named := types[offset]; {
		case !named || want != kafka.ErrNone:
		case t == Accept:
			return status{state: state.Acknowledged, count: s.count}
		case t == Gap:
			return status{state: state.Archived, count: s.count}
		case t == Reject:
			return s.discarded(rules, true)
		case t == Release:
			return s.failedAt(now.Mono, rules)
		case t == Renew:
			s.until = now.Mono.Add(rules.LockDuration)
		}
		return s
	}, ranges...)
}

func (w *Window) auditReleaseAll(old *Window, member string, rules *Rules) {
	w.auditChange("ReleaseAll", old, func(_ int64, s status) status {
		if s.member == member {
			return s.failedAt(0, rules)
		}
		return s
	})
}

func (w *Window) auditTick(old *Window, rules *Rules, now Now) {
	w.auditSummaries()
	if at, ok := w.Deadline(); (!ok || at > now.Mono) && slices.Equal(old.runs, w.runs) {
		return
	}
	w.auditChange("Tick", old, func(_ int64, s status) status {
		if s.state == state.Acquired && s.until <= now.Mono {
			s = s.failedAt(s.until, rules)
		}
		if s.until <= now.Mono {
			s.until = 0
		}
		return s
	})
}

// auditSummaries checks Deadline, Held and DeadLetters.
func (w *Window) auditSummaries() {
	at, ok := w.Deadline()
	letters, found := w.DeadLetters(), !ok
	var sizes [state.Archived + 1]int64
	for i := range w.runs {
		r := &w.runs[i]
		found = found || r.until == at
		invariant.Expect(r.until == 0 || ok && at != 0 && at <= r.until, "share window: Deadline omits a lock or a delay")
		invariant.Expect(slices.Contains(letters, DeadLetter{r.Range, r.count, r.rejected}) == (r.state == state.Archiving), "share window: DeadLetters is wrong")
		if r.state != state.Available || r.until != 0 {
			sizes[r.state] += r.Last + 1 - r.First
		}
	}
	locked, delayed, archiving := w.Held()
	invariant.Expect(found && (!ok || at != 0), "share window: nothing is due at the deadline")
	invariant.Expect(locked == sizes[state.Acquired] && delayed == sizes[state.Available] && archiving == sizes[state.Archiving], "share window: Held is wrong")
}

func (w *Window) auditArchived(old *Window, within Range) {
	w.auditChange("Archived", old, func(offset int64, s status) status {
		if within.contains(offset) && s.state == state.Archiving {
			return status{state: state.Archived, count: s.count}
		}
		return s
	}, within)
}

func (w *Window) auditSkip(old *Window, logStart int64, skipped *int64) {
	want := max(0, logStart-old.start)
	for _, r := range old.runs {
		if r.state.Complete() {
			want -= max(0, min(r.Last+1, logStart)-r.First)
		}
	}
	invariant.Check(*skipped == want && w.start >= logStart, "share window: Skip reports %d offsets instead of %d, and starts at %d", *skipped, want, w.start)
	invariant.Expect(want > 0 || w.version == old.version, "share window: Skip causes a write without a change")
	w.auditChange("Skip", old, func(offset int64, s status) status {
		if offset < logStart && !s.state.Complete() {
			return status{state: state.Archived}
		}
		return s
	}, Range{logStart, logStart})
}

func (w *Window) auditUndo(old *Window, member string, list []Acquired) {
	var ranges []Range
	for _, a := range list {
		ranges = append(ranges, a.Range)
	}
	w.auditChange("Undo", old, func(offset int64, s status) status {
		if s.member == member && slices.ContainsFunc(list, func(a Acquired) bool { return a.contains(offset) && a.Count == s.count }) {
			return status{count: s.count - 1, unit: s.unit}
		}
		return s
	}, ranges...)
}

// storedSamples returns the offsets at which a window or a stored state changes, and the stored batch of each.
func (w *Window) storedSamples(s *state.Snapshot) (offsets []int64, batches []state.Batch) {
	var ranges []Range
	for _, b := range s.Batches {
		ranges = append(ranges, Range{b.First, b.Last})
	}
	for _, offset := range samples(w, &Window{start: s.Start}, ranges...) {
		var b state.Batch
		if i := slices.IndexFunc(ranges, func(r Range) bool { return r.contains(offset) }); i >= 0 {
			b = s.Batches[i]
		}
		offsets, batches = append(offsets, offset), append(batches, b)
	}
	return offsets, batches
}

// auditLoaded checks that a new window has the stored state. A backoff lasts no longer than the rules allow.
func (w *Window) auditLoaded(s state.Snapshot, rules *Rules, now Now) {
	w.auditShape("New")
	invariant.Expect(w.start >= s.Start, "share window: the start offset is below the stored one")
	offsets, batches := w.storedSamples(&s)
	for i, offset := range offsets {
		b, is := batches[i], w.statusAt(offset)
		want := status{state: b.State, count: b.Count, unit: is.unit, rejected: b.State == state.Archiving && b.Count < rules.DeliveryLimit}
		if left := time.Duration(b.DueMs-now.Wall) * time.Millisecond; b.DueMs > now.Wall {
			want.until = now.Mono.Add(min(left, rules.documentedBackoff(b.Count)+time.Millisecond))
		}
		if offset >= s.Start && is != want && (offset >= w.start || !b.State.Complete()) {
			invariant.Unreachable("share window: offset %d is stored as %+v, but loaded as %+v", offset, b, is)
		}
	}
}

// auditSnapshot checks that a snapshot has the durable part of each status. A backoff is rounded up.
func (w *Window) auditSnapshot(s *state.Snapshot, now Now) {
	var complete int64
	for i, b := range s.Batches {
		invariant.Expect(b.State != state.Available || b.Count > 0, "share window: a snapshot lists records that were never delivered")
		invariant.Expect(b.First >= w.start && (i == 0 || s.Batches[i-1].Last < b.First), "share window: the batches of a snapshot are not in order")
		if b.State.Complete() {
			complete += b.Last + 1 - b.First
		}
	}
	invariant.Expect(s.Start == w.start && int64(s.Complete) == min(complete, 1<<31-1), "share window: a snapshot has a wrong start offset or count")
	offsets, batches := w.storedSamples(s)
	for i, offset := range offsets {
		b, is := batches[i], w.statusAt(offset)
		ok := is.durable() == status{state: b.State, count: b.Count}
		if is.state == state.Available && is.count > 0 && is.until != 0 {
			late := time.Duration(b.DueMs-now.Wall)*time.Millisecond - is.until.Sub(now.Mono)
			ok = ok && 0 <= late && late < 2*time.Millisecond
		} else {
			ok = ok && b.DueMs == 0
		}
		if !ok {
			invariant.Unreachable("share window: offset %d is %+v, but stored as %+v", offset, is, b)
		}
	}
}
