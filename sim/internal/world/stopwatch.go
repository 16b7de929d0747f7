package world

import (
	"sync/atomic"
	"time"

	"github.com/moldau/moldau/internal/simhook/simcore"
)

// Stopwatch is a Timebase that wraps another and retains the latest reading. In a guest, every
// reading advances the clock. Code that must not change a run calls Latest instead of Now.
type Stopwatch struct {
	simcore.Timebase

	latestNs atomic.Int64
}

// Now implements simcore.Timebase.
func (s *Stopwatch) Now() time.Time {
	now := s.Timebase.Now()
	s.latestNs.Store(now.UnixNano())
	return now
}

// Latest returns the latest result of Now, without its monotonic reading.
func (s *Stopwatch) Latest() time.Time { return time.Unix(0, s.latestNs.Load()) }
