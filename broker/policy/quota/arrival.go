package quota

import (
	"time"

	"github.com/moldau/moldau/clock"
)

// Arrival detects that a follower is about to join the ISR. The high watermark waits for such a
// follower (ADR 0026), so a throttle on the follower would delay producers. The zero value is a
// follower that has received nothing.
type Arrival struct {
	latest, target watermark
	caughtUp       watermark // the latest watermark that the follower has reached
}

// watermark is the high watermark of one fetch response.
type watermark struct {
	offset int64
	at     clock.Mono
	known  bool
}

// Responded records the high watermark of a fetch response.
func (a *Arrival) Responded(highWatermark int64, now clock.Mono) {
	a.latest = watermark{highWatermark, now, true}
	if !a.target.known {
		a.target = a.latest
	}
}

// Near reports whether a follower that fetches from offset has reached an offset that was the high
// watermark less than within ago.
func (a *Arrival) Near(offset int64, now clock.Mono, within time.Duration) bool {
	switch {
	case a.latest.known && offset >= a.latest.offset:
		a.caughtUp, a.target = a.latest, watermark{}
	case a.target.known && offset >= a.target.offset:
		a.caughtUp, a.target = a.target, a.latest
	}
	return a.caughtUp.known && now.Sub(a.caughtUp.at) < within
}
