package worker

import (
	"context"
	"log/slog"
	"maps"
	"sync"
	"time"

	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/connect/sdk"
)

const (
	// skipLogInterval is the period for which the limits on log lines about skipped records apply.
	skipLogInterval = time.Minute
	// errorLinesMax is the number of failed records that are logged individually in each period.
	// Records that a transform or the connector drops on purpose get one line.
	errorLinesMax = 100
)

// observer counts and logs the events of one run of a task. It implements sdk.Observer.
type observer struct {
	task *task

	mu     sync.Mutex
	gauges map[sdk.Gauge]float64
	logs   [skipReasons]skipLog

	problems map[string]string // texts by name
	stall    string            // the reason why the task makes no progress
	queued   bool              // a goroutine is about to publish the problems
	closed   bool              // the task has stopped
}

// skipLog limits the log lines about the records that are skipped for one reason.
type skipLog struct {
	since   clock.Mono // the start of the period
	lines   int        // the number of lines in the period
	omitted int        // the number of records without a line of their own
}

// SetGauge implements sdk.Observer.
func (o *observer) SetGauge(g sdk.Gauge, value float64) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.gauges[g] = value
}

func (o *observer) currentGauges() map[sdk.Gauge]float64 {
	o.mu.Lock()
	defer o.mu.Unlock()
	return maps.Clone(o.gauges)
}

// Skipped implements sdk.Observer.
func (o *observer) Skipped(r sdk.Record, reason string) {
	if o.task.plan.Connector.Kind == sdk.Source {
		o.skip(SkipConnector, r.Topic, "TASK_POLL", reason)
	} else {
		o.skip(SkipConnector, describe(r.From, r.Offset), "TASK_PUT", reason)
	}
}

// Retried implements sdk.Observer.
func (o *observer) Retried(cause error) {
	o.task.counters.retries.Add(1)
	o.task.call.markRetried(o.task.Clock.Mono())
	o.task.log.Warn("retrying after a transient error", "error", o.task.hide(cause.Error()))
}

// skip counts and logs a record that does not reach its destination.
func (o *observer) skip(reason SkipReason, where, stage, cause string) {
	t := o.task
	t.counters.skipped[reason].Add(1)
	failed := reason == SkipError || reason == skipDeadLetter
	level, linesMax := slog.LevelInfo, 1
	if failed {
		level, linesMax = slog.LevelWarn, errorLinesMax
	}
	if failed && t.plan.Common.Bool("errors.log.enable") {
		level = slog.LevelError
	} else if !o.admit(reason, linesMax) {
		if level = slog.LevelDebug; !t.log.Enabled(context.Background(), level) {
			return
		}
	}
	t.log.Log(context.Background(), level, "skipping a record", "reason", reason.String(), "stage", stage, "record", where, "error", shorten(t.hide(cause)))
}

// admit reports whether a skipped record may have its own log line.
func (o *observer) admit(reason SkipReason, linesMax int) bool {
	o.logOmitted(skipLogInterval)
	now := o.task.Clock.Mono()
	o.mu.Lock()
	defer o.mu.Unlock()
	l := &o.logs[reason]
	if l.lines == 0 {
		l.since = now
	}
	if l.lines >= linesMax {
		l.omitted++
		return false
	}
	l.lines++
	return true
}

// logOmitted ends the periods that have lasted for at least age. It logs the number of records that
// had no line of their own.
func (o *observer) logOmitted(age time.Duration) {
	var omitted [skipReasons]int
	now := o.task.Clock.Mono()
	o.mu.Lock()
	for reason := range o.logs {
		if l := &o.logs[reason]; now.Sub(l.since) >= age {
			omitted[reason], *l = l.omitted, skipLog{}
		}
	}
	o.mu.Unlock()
	for reason, records := range omitted {
		if records > 0 {
			o.task.log.Info("skipped more records", "reason", SkipReason(reason).String(), "records", records)
		}
	}
}
