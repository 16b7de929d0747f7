package streams

import (
	"cmp"
	"encoding/binary"
	"slices"
	"time"

	"github.com/moldau/moldau/streams/internal/engine"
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

// addPrompt stores a record and matches it with the records of the other side. It reports whether
// the caller must emit the record as unmatched.
func (x *joinState) addPrompt(i int, key []byte, at int64, value []byte, from, to int64, match matcher) (unmatched bool) {
	own, other := &x.sides[i], &x.sides[1-i]
	x.active()
	if before := *x.clock; at > before && x.byRecords {
		*x.clock = at
		x.release(before)
	}
	kept, oldest := at >= *own.clock-x.retention, max(from, *other.clock-x.retention)
	if own.segments != nil {
		if kept {
			own.segments.add(key, at, value)
		}
		other.segments.probe(key, oldest, to, match)
	} else {
		*x.sequence++
		full := binary.BigEndian.AppendUint64(append(make([]byte, 0, len(key)+12), key...), uint64(at))
		full = binary.BigEndian.AppendUint32(full, uint32(*x.sequence))
		unmatched = x.probe(other, key, oldest, to, match)
		if unmatched && own.unmatched != nil && to+x.grace >= *x.clock {
			own.unmatched.Insert(full, pack(engine.Message{Time: at, Value: value, Headers: x.b.heldHeaders(x.task)}))
			unmatched = false
		}
		if kept {
			own.store.Insert(full, stamped(at, value))
		}
	}
	if !kept || !x.byRecords && max(0, from) < *other.clock-x.retention { // partners may have expired
		x.task.Late()
	}
	if x.byRecords {
		x.expire(own, at)
	}
	return unmatched
}

// expire advances the clock of a side, and deletes the records whose retention has ended.
func (x *joinState) expire(s *side, now int64) {
	before := *s.clock
	if now <= before {
		return
	}
	*s.clock = now
	if s.sweep.first(before, now) {
		before = 0
	}
	for expired := range s.store.Until(floor(before-x.retention, s.spanMs), floor(now-x.retention, s.spanMs)) {
		s.store.Expire(expired)
	}
}

// release emits, in time order, the unmatched records whose windows the clock has just passed.
func (x *joinState) release(before int64) {
	type closed struct {
		side *side
		held engine.Message
	}
	if x.sweep.first(before, *x.clock) {
		before = 0
	}
	var all []closed
	for i := range x.sides {
		s := &x.sides[i]
		if !x.byRecords {
			x.expire(s, *x.clock)
		}
		if s.unmatched == nil {
			continue
		}
		for full := range s.unmatched.Until(before-s.reach-x.grace, *x.clock-s.reach-x.grace) {
			held := unpack(s.unmatched.Get(full))
			held.Key = full[:len(full)-12]
			all = append(all, closed{s, held})
			s.unmatched.Expire(full)
		}
	}
	slices.SortStableFunc(all, func(a, b closed) int { return cmp.Compare(a.held.Time, b.held.Time) })
	for _, c := range all {
		x.task.Release(c.held, func() { c.side.end(c.held.Key, c.held.Time, c.held.Value) })
	}
}
