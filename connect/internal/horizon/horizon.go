package horizon

import (
	"time"

	"github.com/moldau/moldau/connect/sdk"
)

const (
	// key is the field of a horizon's source partition. It sorts after the main partition, which scripts expect first.
	key = "write_horizon"
	// intervalMax is the longest pause that combines the changes of a source into one batch. The pause
	// limits the rate of writes to the offsets topic.
	intervalMax = 100 * time.Millisecond
	// lagMax is the age of a change from which a source does not pause.
	lagMax = 2 * time.Second
)

// Source is an optional interface for source tasks.
type Source interface {
	// Horizon returns the task's horizon. The worker calls it after each Poll that returns records.
	Horizon() *Horizon
}

// Horizon passes the horizon from a task to the worker.
type Horizon struct {
	// OnPause, if it is set, learns that the worker does not poll for a while.
	OnPause func(time.Duration)

	task      *sdk.Task
	partition map[string]any
	interval  time.Duration
	next      *Update
}

// Update is a horizon that the worker must store.
type Update struct {
	// Record has only an offset.
	Record sdk.Record
	// pause is the minimum time until the next Poll.
	pause time.Duration
}

// New returns the horizon of the source partition that name identifies.
func New(t *sdk.Task, name any, pollInterval time.Duration) *Horizon {
	return &Horizon{task: t, partition: map[string]any{key: name}, interval: min(pollInterval, intervalMax)}
}

// IsPartition reports whether a source partition is that of a horizon.
func IsPartition(partition map[string]any) bool { return len(partition) == 1 && partition[key] != nil }

// Stored returns the stored horizon, or nil.
func (h *Horizon) Stored() map[string]any { return h.task.Offset(h.partition) }

// Set replaces the horizon. A nil offset deletes it.
func (h *Horizon) Set(offset map[string]any) {
	h.next = &Update{Record: sdk.Record{SourcePartition: h.partition, SourceOffset: offset}}
}

// Advance is like Set for a change from the log. more reports whether the source has further work.
func (h *Horizon) Advance(offset map[string]any, committed time.Time, more bool) {
	h.Set(offset)
	if !more && h.task.Now().Sub(committed) < lagMax {
		h.next.pause = h.interval
	}
}

// Pause announces the pause of an update, and returns its duration.
func (h *Horizon) Pause(u *Update) time.Duration {
	if h.OnPause != nil && u.pause > 0 {
		h.OnPause(u.pause)
	}
	return u.pause
}

// Take returns the update since the previous call, or nil.
func (h *Horizon) Take() *Update {
	next := h.next
	h.next = nil
	return next
}
