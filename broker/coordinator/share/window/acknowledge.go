package window

import (
	"time"

	"github.com/moldau/moldau/broker/coordinator/share/state"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/base/invariant"
	"github.com/moldau/moldau/internal/base/retry"
)

// Acknowledgement types of the protocol.
const (
	Gap int8 = iota
	Accept
	Release
	Reject
	Renew
)

// Ack acknowledges a range of offsets. Types has one element for the whole range, or one for each
// offset.
type Ack struct {
	Range
	Types []int8
}

// ValidAcks reports whether acks is sorted and well formed, and has no type above typeMax.
func ValidAcks(acks []Ack, typeMax int8) bool {
	previous := int64(-1)
	for _, a := range acks {
		if a.First > a.Last || a.First < previous || len(a.Types) == 0 || len(a.Types) > 1 && a.size() != int64(len(a.Types)) {
			return false
		}
		for _, t := range a.Types {
			if t < Gap || t > typeMax {
				return false
			}
		}
		previous = a.Last
	}
	return true
}

// Acknowledge applies all of a member's valid acknowledgements, or none. As in Kafka, it ignores
// offsets below the start offset.
func (w *Window) Acknowledge(member string, acks []Ack, rules *Rules, now Now) (code kafka.ErrorCode, message string) {
	if invariant.Enabled {
		defer w.auditAcknowledge(w.clone(), member, acks, rules, now, &code)
	}
	for i, a := range acks {
		if i > 0 && a.First == acks[i-1].Last && a.First >= w.start {
			return kafka.ErrInvalidRecordState, "The offset cannot be acknowledged. The offset is not acquired."
		}
		if code, message = w.check(member, a, rules); code != kafka.ErrNone {
			return code, message
		}
	}
	for _, a := range acks {
		for from, i := 0, 0; i < len(a.Types); i++ {
			part := Range{a.First + int64(from), a.Last}
			if i+1 < len(a.Types) {
				if a.Types[i+1] == a.Types[i] {
					continue
				}
				part.Last = a.First + int64(i)
			}
			w.update(part, func(r *run) { w.apply(r, a.Types[i], rules, now) })
			from = i + 1
		}
	}
	w.tidy()
	return kafka.ErrNone, ""
}

// check returns Kafka's error if the member may not send an acknowledgement.
func (w *Window) check(member string, a Ack, rules *Rules) (kafka.ErrorCode, string) {
	switch {
	case a.Last < w.start:
		return kafka.ErrNone, ""
	case len(w.runs) == 0:
		return kafka.ErrInvalidRecordState, "Batch record not found. The request batch offsets are not found in the cache."
	case a.First >= w.end():
		return kafka.ErrInvalidRequest, "Batch record not found. The first offset in request is past acquired records."
	case a.Last >= w.end():
		return kafka.ErrInvalidRequest, "Batch record not found. The last offset in request is past acquired records."
	}
	for i := w.find(a.First); i < len(w.runs) && w.runs[i].First <= a.Last; i++ {
		switch r := &w.runs[i]; {
		case r.state != state.Acquired:
			return kafka.ErrInvalidRecordState, "The batch cannot be acknowledged. The batch is not in the acquired state."
		case r.member != member:
			return kafka.ErrInvalidRecordState, "Member is not the owner of batch record"
		}
	}
	for _, t := range a.Types {
		if t == Renew && !rules.Renew {
			return kafka.ErrInvalidRecordState, "Renewing acquisition locks is not enabled for the group."
		}
	}
	return kafka.ErrNone, ""
}

func (w *Window) apply(r *run, ackType int8, rules *Rules, now Now) {
	switch ackType {
	case Renew:
		w.counts.Renewed += r.size()
		r.until = now.Mono.Add(rules.LockDuration)
		return
	case Gap:
		r.status = status{state: state.Archived, count: r.count}
	case Accept:
		w.counts.Accepted += r.size()
		r.status = status{state: state.Acknowledged, count: r.count}
	case Reject:
		w.counts.Rejected += r.size()
		archive(r, true, rules)
	case Release:
		w.counts.Released += r.size()
		w.release(r, rules, now.Mono, rules.backoff(r.count))
	}
	w.version++
}

func archive(r *run, rejected bool, rules *Rules) {
	r.status = status{state: state.Archived, count: r.count}
	if rules.DeadLetters {
		r.state, r.rejected = state.Archiving, rejected
	}
}

// release ends a delivery that failed at the given time.
func (w *Window) release(r *run, rules *Rules, at clock.Mono, backoff time.Duration) {
	w.version++
	if r.count >= rules.DeliveryLimit {
		w.counts.Exhausted += r.size()
		archive(r, false, rules)
		return
	}
	r.status = status{count: r.count, unit: r.unit}
	if backoff > 0 {
		r.until = at.Add(backoff)
	}
}

// backoff returns the delay after a record's delivery with the given count.
func (r *Rules) backoff(count int16) time.Duration {
	return retry.Between(r.Backoff, min(max(r.BackoffMax, r.Backoff), waitMax)).Delay(int(count) - 1)
}

// ReleaseAll releases the records of a member whose session has ended. No backoff applies, because
// the member did not report a failure.
func (w *Window) ReleaseAll(member string, rules *Rules) {
	if invariant.Enabled {
		defer w.auditReleaseAll(w.clone(), member, rules)
	}
	for i := range w.runs {
		if r := &w.runs[i]; r.state == state.Acquired && r.member == member {
			w.release(r, rules, 0, 0)
		}
	}
	w.tidy()
}

// Tick ends the locks and delays that are due, and reports whether there were any. It also applies a
// change of rules.Order, so it must precede the other calls with those rules.
func (w *Window) Tick(rules *Rules, now Now) (changed bool) {
	if invariant.Enabled {
		defer w.auditTick(w.clone(), rules, now)
	}
	w.follow(&rules.Order, now)
	for i := range w.runs {
		r := &w.runs[i]
		if r.state == state.Acquired && r.until <= now.Mono {
			w.counts.Expired += r.size()
			w.release(r, rules, r.until, rules.backoff(r.count))
			changed = true
		}
		if r.until != 0 && r.until <= now.Mono {
			r.until, changed = 0, true
		}
	}
	if changed {
		w.tidy()
	}
	return changed
}

// Deadline returns the time at which Tick has work to do.
func (w *Window) Deadline() (at clock.Mono, ok bool) {
	for i := range w.runs {
		if until := w.runs[i].until; until != 0 && (!ok || until < at) {
			at, ok = until, true
		}
	}
	return at, ok
}

// DeadLetter is a range of records that must be written to the dead-letter topic.
type DeadLetter struct {
	Range
	Count int16
	// Rejected is true if a consumer rejected the records, and false if they reached the delivery
	// limit.
	Rejected bool
}

// DeadLetters returns the records that wait for the dead-letter topic.
func (w *Window) DeadLetters() (list []DeadLetter) {
	for i := range w.runs {
		if r := &w.runs[i]; r.state == state.Archiving {
			list = append(list, DeadLetter{r.Range, r.count, r.rejected})
		}
	}
	return list
}

// Archived completes the dead letters within a range.
func (w *Window) Archived(within Range) {
	if invariant.Enabled {
		defer w.auditArchived(w.clone(), within)
	}
	w.update(within, func(r *run) {
		if r.state == state.Archiving {
			r.status = status{state: state.Archived, count: r.count}
			w.version++
		}
	})
	w.tidy()
}
