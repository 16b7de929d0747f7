package streams

import (
	"slices"
	"time"
)

// This file holds the stream-stream join of Builder.LikeKafkaStreams and JoinWindow.Eager. Each
// side expires its records by its own clock. The shared clock only decides when a record counts as
// unmatched. With watermarks, the clocks of both sides follow the shared clock.

// Eager makes a left or outer join emit the result for an unmatched record immediately. If a
// partner arrives later, the join emits a second result. It corresponds to JoinWindows.of in Kafka
// Streams. Such a join treats late records as described for Builder.LikeKafkaStreams.
func (w JoinWindow) Eager() JoinWindow { w.eager = true; return w }

// Retention keeps records for d after their windows have ended, if that is longer than the grace period.
// An unmatched record still has its result when the grace period ends. A partner that arrives after that
// causes a second result. Retention applies only with Builder.LikeKafkaStreams or Eager.
func (w JoinWindow) Retention(d time.Duration) JoinWindow { w.retention = d.Milliseconds(); return w }

// addPrompt is add for such a join.
func (x *joinState) addPrompt(s *search, match matcher) {
	own, other := &x.sides[s.side], &x.sides[1-s.side]
	if before := *x.clock; s.at > before && x.byRecords {
		*x.clock = s.at
		x.job.Complete(before, s.at) // its results precede those of the record
	}
	kept := s.at >= *own.clock-x.retention
	switch {
	case own.segments == nil:
		s.entry = x.entryOf(s)
		if kept {
			own.store.Insert(s.entry, stamped(s.at, s.value))
		}
	case kept:
		s.value = own.segments.add(s.key, s.at, s.value)
	default:
		s.value = slices.Clone(s.value) // see encodeBriefly
	}
	x.find(s, match)
	missesPartners := !x.byRecords && max(0, s.at-other.reach) < *other.clock-x.retention // they may have expired
	if !kept || missesPartners {
		x.task.Late()
	}
	if x.byRecords {
		x.expire(s.side, s.at)
	}
}

// expire advances the clock of a side, and deletes the records whose retention has ended.
func (x *joinState) expire(i int, now int64) {
	s := &x.sides[i]
	before := *s.clock
	if now <= before {
		return
	}
	if s.sweep.first(before, now) {
		before = 0
	}
	from, to := floor(before-x.retention, s.spanMs), floor(now-x.retention, s.spanMs)
	for expired := range x.job.Consume(int64(i), s.store, from, to) {
		s.store.Expire(expired)
	}
	if !x.job.Pending() {
		*s.clock = now
	}
}

// passUnmatched is the pass of release for the time 0. The earlier passes are those of expire.
const passUnmatched = 2

// release emits, in time order, the unmatched records whose windows the clock has just passed.
func (x *joinState) release(before, now int64) {
	if x.sweep.first(before, now) {
		before = 0
	}
	for i := range x.sides {
		if !x.byRecords {
			x.expire(i, now)
		}
	}
	resumed, _ := x.job.Pass()
	for at := resumed - passUnmatched; !x.job.Pending(); at++ {
		at = x.firstUnmatched(at, before, now)
		if at == latest {
			return
		}
		for i := range x.sides {
			x.releaseAt(&x.sides[i], at, before, now)
		}
	}
}

// closing returns the times of a side's unmatched records whose windows close between two values of the clock.
func (x *joinState) closing(s *side, before, now int64) (from, to int64) {
	if s.unmatched == nil {
		return 0, 0
	}
	return before - s.reach - x.grace, now - s.reach - x.grace
}

// firstUnmatched returns the earliest time from first on at which a side has a record to release, or latest.
func (x *joinState) firstUnmatched(first, before, now int64) int64 {
	at := int64(latest)
	for i := range x.sides {
		s := &x.sides[i]
		from, to := x.closing(s, before, now)
		if from >= to {
			continue
		}
		for full := range s.unmatched.Until(max(first, from), min(at, to)) {
			at = timeAt(full[len(full)-12:])
			break
		}
	}
	return at
}

// releaseAt emits the unmatched records of a side that have one timestamp.
func (x *joinState) releaseAt(s *side, at, before, now int64) {
	from, to := x.closing(s, before, now)
	if at < from || at >= to {
		return
	}
	for full := range s.unmatched.Until(at, at+1) {
		if x.job.StopBefore(passUnmatched + at) {
			return
		}
		held := unpack(s.unmatched.Get(full))
		held.Key = full[:len(full)-12]
		s.unmatched.Expire(full)
		x.task.Release(held, func() { s.end(held.Key, held.Time, held.Value) })
	}
}
