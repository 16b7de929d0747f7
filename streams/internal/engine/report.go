package engine

import "errors"

// ErrLate is the error of a late record.
var ErrLate = errors.New("the record is late: its time is behind the grace period")

// lateNote names the count of late records in the metadata of the offsets. Version 0.5.0 ignores it.
const lateNote = "late:"

// Late counts the current record as late, and passes it to Plan.OnLate.
func (t *Task) Late() {
	t.must(t.decideLate(t.failure("late", ErrLate)))
}

func (t *Task) decideLate(f Failure) error {
	t.Stats.Late++
	if t.plan.OnLate == nil {
		return nil
	}
	switch t.plan.OnLate(f) {
	case Stop:
		return f
	case DeadLetter:
		t.copyToDeadLetters(f)
	}
	return nil
}

// Flag writes the current record to the dead-letter topic, if there is one. The record continues.
func (t *Task) Flag(stage string, err error) { t.copyToDeadLetters(t.failure(stage, err)) }

// failure returns a Failure of the buffered record that is being released, or else of the current
// record.
func (t *Task) failure(stage string, err error) Failure {
	f := Failure{Stage: stage, Op: t.At, Message: t.original(t.Now), Err: err}
	if t.held != nil {
		f.Message = t.original(*t.held)
	}
	return f
}

// copyToDeadLetters writes at most one dead letter for each record.
func (t *Task) copyToDeadLetters(f Failure) {
	if t.plan.DeadLetters != "" && !t.flagged {
		t.flagged = true
		t.deadLetter(f)
	}
}

// misplacedClock names the count of misplaced records in the metadata of the offsets.
const misplacedClock = "misplaced:"

// Misplaced reports whether a task that committed one of the offsets has seen a misplaced record.
func Misplaced(committed []Offset) bool { return Notes(committed)[misplacedClock] > 0 }

// Placed reports whether the current record is in the partition that Kafka's default partitioner
// chooses for a key. It counts the record if it is not.
func (t *Task) Placed(key []byte) bool {
	if n := t.plan.Counts[t.Now.Topic]; n <= 1 || PartitionOf(key, n) == t.Partition {
		return true
	}
	t.Stats.Misplaced++
	*t.Clock(misplacedClock) = t.Stats.Misplaced
	return false
}
