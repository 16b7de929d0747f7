package engine

import (
	"fmt"
	"hash/fnv"
)

// Cause says what a message is the result of. While a task processes one record, it may also pass on
// records that were held back, and call timers. If the cluster refuses a result, only its cause is to blame.
//
// Each held record, and each call of a timer of the records' time, has a Cause that is the same when the
// work is done again. A task tells these apart from the record only while it is Traced.
type Cause uint64

// The causes that need no name.
const (
	ByRecord    Cause = iota // the record that is processed
	ByWallTimer              // its call does not come again in the same way
)

// Cause is that of a message of a task's output.
func (m *Message) Cause() Cause { return m.cause }

// heldCause names a held record that the operator at work passes on.
func (t *Task) heldCause(held *Message) Cause {
	if !t.Traced || t.cause == ByWallTimer {
		return t.cause
	}
	if t.twins == nil {
		t.twins = map[Cause]int{}
	}
	content := causeOf("held", t, t.At, held.Time, held.Key, held.Value)
	t.twins[content]++
	return causeOf(content, t.twins[content])
}

// timerCause names a call of the i-th timer.
func (t *Task) timerCause(i int, wall bool, now int64) Cause {
	switch {
	case wall:
		return ByWallTimer
	case t.Traced:
		return causeOf("timer", t, i, now)
	}
	return ByRecord
}

func causeOf(parts ...any) Cause {
	h := fnv.New64a()
	_, _ = fmt.Fprintln(h, parts...) // a hash takes all
	return max(Cause(h.Sum64()), ByWallTimer+1)
}

// tryCaused is try for the work of a held record or a timer, unless the cluster has refused its results before.
func (t *Task) tryCaused(f func()) (*Failure, error) {
	if t.Refused != nil && t.cause > ByWallTimer {
		if refused := t.Refused(&t.Now, t.cause); refused != nil {
			return refused, nil
		}
	}
	return t.try(f)
}
