package unrecorded

import (
	"time"

	"github.com/moldau/moldau/sim/internal/records"
)

// span is an interval of true time that contains an event on a broker.
type span struct{ from, to time.Duration }

// after returns the span of a timer that the event starts. A stored time is rounded to milliseconds.
func (s span) after(d time.Duration) span {
	return span{s.from + d - 2*time.Millisecond, s.to + d + 5*time.Millisecond}
}

// queued is the model of one offset in a share partition.
type queued struct {
	records.Record
	offset  int64
	marker  bool // ends a transaction
	hidden  bool // read_committed excludes the record
	deleted bool

	count    int16
	member   string // holds the lock
	until    span   // the end of the lock, or the time from which the record is available
	complete bool
	// discarded is set if the record was rejected or has reached the delivery limit.
	discarded, rejected bool
}

// fail ends a delivery at the given time.
func (r *queued) fail(rules *queueRules, at span, backoff bool) {
	r.member, r.until = "", at
	if r.count >= rules.limit {
		r.complete, r.discarded = true, true
	} else if backoff {
		r.until = at.after(rules.backoff << min(r.count-1, 1))
	}
}

// earliest returns the state at a time if every timer fires as early as possible.
func (r queued) earliest(rules *queueRules, at time.Duration) queued {
	if r.member != "" && r.until.from <= at {
		r.fail(rules, r.until, true)
	}
	return r
}

// latest returns the state at a time if every timer fires as late as possible.
func (r queued) latest(rules *queueRules, at time.Duration) queued {
	if r.member != "" && r.until.to <= at {
		r.fail(rules, r.until, true)
	}
	return r
}

// free reports whether only a time can prevent the record's delivery.
func (r *queued) free() bool { return r.member == "" && !r.complete && !r.hidden && !r.deleted }

// queueLog is the model of a share partition.
type queueLog struct {
	first, end int64     // the group's initial start offset, and the log end offset
	records    []*queued // from first on
}

// at returns the record with an offset, or nil.
func (l *queueLog) at(offset int64) *queued {
	for _, r := range l.records {
		if r.offset == offset {
			return r
		}
	}
	return nil
}

// optional reports whether the broker may complete the offset without delivering it.
func (r *queued) optional() bool { return r.hidden || r.deleted || (r.marker && r.member == "") }

// startBounds returns the bounds of the stored start offset between two times. The broker completes optional
// offsets and dead letters in the background.
func (l *queueLog) startBounds(rules *queueRules, from, to time.Duration) (least, most int64) {
	least, most = l.end, l.end
	for _, r := range l.records {
		if s := r.latest(rules, from); !s.complete || s.discarded && (rules.letters || s.until.to > from) {
			least = min(least, r.offset)
		}
		if s := r.earliest(rules, to); !s.complete && !s.optional() {
			most = min(most, r.offset)
		}
	}
	return least, most
}

// available returns a record that a fetch can certainly acquire from the given time on, or nil.
func (l *queueLog) available(rules *queueRules, at time.Duration) *queued {
	start, _ := l.startBounds(rules, at, at)
	for _, r := range l.records {
		if r.marker { // the broker delivers it only beside a record
			continue
		}
		if s := r.latest(rules, at); s.free() && s.until.to <= at && r.offset < start+queueLocksMax {
			return r
		}
	}
	return nil
}
