package worker

import (
	"sync/atomic"

	"github.com/moldau/moldau/connect/sdk"
)

// SkipReason is the reason why a record did not reach its destination.
type SkipReason int

// The reasons for skipping a record.
const (
	SkipError     SkipReason = iota // the record failed, and errors.tolerance=all applies without a dead letter queue
	SkipTransform                   // a transform dropped the record
	SkipConnector                   // the connector dropped the record, as its configuration requests
	skipDeadLetter
	skipReasons // the number of reasons
)

func (r SkipReason) String() string {
	return [...]string{"error", "transform", "connector", "dead_letter"}[r]
}

// counters holds the totals of a task. They survive automatic restarts.
type counters struct {
	skipped                                        [skipReasons]atomic.Int64
	records, retries, failures, deadLetterFailures atomic.Int64
}

// Stats is a snapshot of the measurements of a task. The totals start at zero when the task is
// started, and survive automatic restarts.
type Stats struct {
	State State
	// Records is the number of records that the task has read from its source or delivered to its sink.
	Records int64
	// Retrying is true while a call to the connector has failed for some time with transient errors,
	// or while the cluster has not acknowledged a write for some time.
	Retrying bool
	// Stalled is true while a call to the connector has not returned for some time, or while a sink
	// keeps losing its partitions or cannot join its group.
	Stalled bool
	// Problems is the number of problems that the connector currently reports.
	Problems int
	// Skipped holds the number of skipped records, indexed by SkipReason. It excludes dead letters.
	Skipped                         [skipDeadLetter]int64
	DeadLetters, DeadLetterFailures int64
	Retries, Failures               int64
	// Gauges holds the values that the connector last reported. They remain while the task is failed.
	Gauges map[sdk.Gauge]float64
}

// Stats returns the measurements of all tasks that are running or waiting to restart.
func (w *Worker) Stats() map[TaskID]Stats {
	w.mu.Lock()
	defer w.mu.Unlock()
	out := make(map[TaskID]Stats, len(w.running))
	for id, r := range w.running { //det:ok the result is a map
		c := &r.counters
		s := Stats{
			State: Unassigned, Retrying: r.retrying.Load() || r.stalled.Load(), DeadLetters: c.skipped[skipDeadLetter].Load(), DeadLetterFailures: c.deadLetterFailures.Load(),
			Records: c.records.Load(), Retries: c.retries.Load(), Failures: c.failures.Load(),
		}
		for reason := range s.Skipped {
			s.Skipped[reason] = c.skipped[reason].Load()
		}
		if state := r.state.Load(); state != nil {
			s.State = *state
		}
		if o := r.lastObserver.Load(); o != nil {
			s.Gauges, s.Problems, s.Stalled = o.currentGauges(), len(o.currentProblems()), o.currentStall() != ""
			s.Retrying = s.Retrying || o.task.call.keepsRetrying()
		}
		out[id] = s
	}
	return out
}

// moved counts the records that the task has read from its source or delivered to its sink.
func (r *run) moved(records int) {
	if records > 0 {
		r.log.Debug("processed records", "records", records)
	}
	r.counters.records.Add(int64(records))
	r.Moved(r.id, records)
}
