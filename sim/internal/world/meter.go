package world

import (
	"sync/atomic"
	"time"

	"github.com/moldau/moldau/internal/simhook/simcore"
)

// Meter is a Timebase that wraps another and counts clock reads and timers. The counts detect a run
// that does not terminate.
type Meter struct {
	Base simcore.Timebase
	// ReadsMax and EventsMax limit the two counts. Zero means no limit. Every read or event beyond
	// a limit calls Over, which must end the run.
	ReadsMax, EventsMax int64
	Over                func(what string, count int64)

	reads, events atomic.Int64
}

// Now implements simcore.Timebase.
func (m *Meter) Now() time.Time {
	if n := m.reads.Add(1); m.ReadsMax > 0 && n > m.ReadsMax {
		m.Over("clock reads", n)
	}
	return m.Base.Now()
}

// AfterFunc implements simcore.Timebase.
func (m *Meter) AfterFunc(d time.Duration, f func()) simcore.Alarm {
	m.Event()
	return m.Base.AfterFunc(d, f)
}

// Event counts one event: a timer or a trace line.
func (m *Meter) Event() {
	if n := m.events.Add(1); m.EventsMax > 0 && n > m.EventsMax {
		m.Over("events", n)
	}
}

// Reads returns the number of clock reads so far.
func (m *Meter) Reads() int64 { return m.reads.Load() }

// Events returns the number of events so far.
func (m *Meter) Events() int64 { return m.events.Load() }
