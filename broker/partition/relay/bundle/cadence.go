package bundle

import (
	"time"

	"github.com/moldau/moldau/clock"
)

// gatherShare divides the interval to give the least time for which a bundle collects records.
const gatherShare = 10

// Cadence decides how long the bundles of one broker stay open, unless they become full.
//
// It spaces their uploads, and does not give each bundle the whole interval. A producer has few requests in flight, and
// sends its backlog when a bundle has acknowledged them. If the backlog then waited for the whole interval, all of its
// requests would share one bundle again, and the producer would stall in every round.
type Cadence struct {
	// Interval is the least time between two uploads, and the longest time for which a bundle is open.
	Interval time.Duration

	next clock.Mono // the earliest time of the next upload
}

// Open returns the time for which a new bundle collects records.
func (c *Cadence) Open(now clock.Mono) time.Duration {
	wait := min(max(c.next.Sub(now), c.Interval/gatherShare), c.Interval)
	c.next = now.Add(wait + c.Interval)
	return wait
}
