package logmodel

import (
	"sync/atomic"
	"time"

	"github.com/moldau/moldau/clock"
)

// speed is the factor by which the time of an episode runs faster than the time of the run.
const speed = 40

// fastClock is a clock that runs speed times faster than its source.
type fastClock struct {
	source clock.Clock
	origin clock.Mono
	wall   int64
	frozen *atomic.Int64 // the total time for which the process was frozen, in nanoseconds
}

func (c fastClock) Mono() clock.Mono {
	return 1 + (c.source.Mono()-c.origin)*speed + clock.Mono(c.frozen.Load())
}

func (c fastClock) Wall() int64 { return c.wall + time.Duration(c.Mono()).Milliseconds() }

func (c fastClock) NewTimer(d time.Duration) clock.Timer {
	return fastTimer{c.source.NewTimer(shorten(d))}
}

func (c fastClock) Sleep(d time.Duration, stop <-chan struct{}) bool {
	return c.source.Sleep(shorten(d), stop)
}

type fastTimer struct{ clock.Timer }

func (t fastTimer) Reset(d time.Duration) { t.Timer.Reset(shorten(d)) }

// shorten rounds up, because a timer must not fire early.
func shorten(d time.Duration) time.Duration { return (d + speed - 1) / speed }
