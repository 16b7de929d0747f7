package engine

import (
	"errors"
	"fmt"
	"slices"
	"strings"
)

// Time never moves back, so one record from a wrong clock would make all later records late. An event time that is
// more than Plan.FutureMs after the wall clock therefore raises no watermark and no clock.

// ErrFuture matches the error of a record whose event time is too far in the future.
var ErrFuture = errors.New("the event time of the record is too far in the future")

func (t *Task) future(at int64) bool { return t.plan.FutureMs > 0 && at > t.Wall+t.plan.FutureMs }

// checkFuture aborts the current record if its time would advance an operator into the future.
func (t *Task) checkFuture(in *input, at int64) {
	if in != nil && in.source.Timed && t.future(at) {
		t.Fail("late", fmt.Errorf("%w: it is %d s ahead, and the limit is %d s",
			ErrFuture, (at-t.Wall)/1000, t.plan.FutureMs/1000))
	}
}

// withoutFuture replaces each watermark in the future by an unknown one.
func (t *Task) withoutFuture(w Watermarks) Watermarks {
	for lane, at := range w {
		if t.future(at) {
			w[lane] = -1
		}
	}
	return w
}

// Rewind returns the committed offsets of a task with each time after limit set to now. found reports that an
// operator or a watermark had such a time, which an earlier version or a wrong wall clock can commit. The windows
// that started before now stay closed, because their results may have been emitted.
func Rewind(offsets []Offset, limit, now int64) (rewound []Offset, found bool) {
	rewound = slices.Clone(offsets)
	for i, o := range rewound {
		at, numbers := decodeMeta(o.Metadata)
		times, changed := map[string]*int64{}, at > limit
		for name, n := range numbers { //det:ok builds a map
			if n > limit && !strings.HasPrefix(name, jobPrefix) { // no counter or offset is that large
				n = now
				changed, found = true, true
			}
			times[name] = &n
		}
		if at > limit {
			at = now
		}
		if changed {
			rewound[i].Metadata = encodeMeta(at, times)
		}
	}
	return rewound, found
}

// Republish makes the next Work count as work, so that the caller commits the task's watermarks.
func (t *Task) Republish() { t.risen = true }
