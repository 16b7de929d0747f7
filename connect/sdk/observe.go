package sdk

// Gauge identifies a measurement that a task reports to the worker's metrics.
type Gauge string

// The gauges that a task can report.
const (
	// SourceLag is the time in seconds between a change in the source system and the moment at
	// which the task read the change. A source that is caught up reports 0.
	SourceLag Gauge = "source_lag_seconds"
	// SourceLagBytes is the number of bytes in the source system that the task has not read yet.
	SourceLagBytes Gauge = "source_lag_bytes"
	// RetainedWAL is the number of bytes of write-ahead log that the database retains for the
	// task's replication slot.
	RetainedWAL Gauge = "retained_wal_bytes"
)

// Observer receives the measurements and events of a task. The worker implements it. Its methods
// are safe for concurrent use.
type Observer interface {
	// SetGauge sets the current value of a gauge.
	SetGauge(g Gauge, value float64)
	// Skipped counts and logs a record that the task did not deliver.
	Skipped(r Record, reason string)
	// Retried counts and logs an operation that the task repeats after a transient error.
	Retried(cause error)
}

// SetGauge reports the current value of a gauge. The worker exports the value until the task stops.
// Any goroutine may call SetGauge.
func (t *Task) SetGauge(g Gauge, value float64) {
	if t.Observer != nil {
		t.Observer.SetGauge(g, value)
	}
}

// Skip reports a record that the task drops on purpose, for example because the configuration
// ignores tombstones. The worker counts and logs the record, and commits its offset. The reason
// should name the property that applies, and must not contain the record's data.
//
// Use Task.Reject for a record that the task cannot write. Every record that a sink receives must
// be written, rejected or skipped.
func (t *Task) Skip(r Record, reason string) {
	if t.Observer != nil {
		t.Observer.Skipped(r, reason)
	}
}

// Retrying reports that the task repeats an operation in a retry loop of its own. The worker
// already counts the retries of errors that are marked with Retriable.
func (t *Task) Retrying(cause error) {
	if t.Observer != nil {
		t.Observer.Retried(cause)
	}
}

// ProblemObserver is an optional interface for an Observer. The worker implements it.
type ProblemObserver interface {
	// SetProblem sets the text of a named problem. An empty text clears the problem.
	SetProblem(name, text string)
}

// ReportProblem reports that the task keeps running but does not do all of its work, for example
// because it cannot capture one table. The worker logs the text, shows it in the task's status and
// counts it in a metric, until ClearProblem is called or the task stops. A task that restarts must
// therefore report its problems again.
//
// The name identifies the problem within the task, and is not shown. A second call with the same name
// replaces the text. The text should name the object and the cause, such as "table shop.orders is not
// captured: the user lacks the SELECT privilege". Any goroutine may call ReportProblem. It does not
// block, and repeating a call costs little.
func (t *Task) ReportProblem(name, text string) {
	if o, ok := t.Observer.(ProblemObserver); ok {
		o.SetProblem(name, text)
	}
}

// ClearProblem withdraws a problem. It does nothing if the problem has not been reported.
func (t *Task) ClearProblem(name string) { t.ReportProblem(name, "") }
