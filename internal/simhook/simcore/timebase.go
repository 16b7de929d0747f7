package simcore

import "time"

// Timebase is the true time that all simulated components share, and from which the nodes' clocks
// deviate. In the simulator it is the virtual time of the process. In tests it is the time of a
// synctest bubble.
type Timebase interface {
	// Now returns the current time. Its monotonic reading never decreases.
	Now() time.Time
	// AfterFunc calls f on its own goroutine after d.
	AfterFunc(d time.Duration, f func()) Alarm
}

// Alarm is a scheduled call. *time.Timer implements it.
type Alarm interface {
	// Reset schedules the call for d from now, and reports whether it was scheduled before.
	Reset(d time.Duration) bool
	// Stop cancels the call and reports whether it was scheduled. A call that has started
	// continues.
	Stop() bool
}

// ProcessTime is the Timebase of the process itself.
type ProcessTime struct{}

// Now implements Timebase.
func (ProcessTime) Now() time.Time { return time.Now() }

// AfterFunc implements Timebase.
func (ProcessTime) AfterFunc(d time.Duration, f func()) Alarm { return time.AfterFunc(d, f) }
