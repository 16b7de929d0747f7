package tail

import (
	"time"

	"github.com/moldau/moldau/clock"
)

// period is the time over which the appends of a partition are counted.
const period = time.Second

// usage counts the appends of a period.
type usage struct {
	bytes   int64
	appends int
}

// Rate detects that a partition needs a tail, or a larger one. The zero value is ready to use.
type Rate struct {
	since   clock.Mono
	usage   usage
	offered bool // Add has returned Small in this period
}

// Add adds an append. It returns a size once in each period that reaches it, and None otherwise.
func (r *Rate) Add(a *Arena, now clock.Mono, bytes int) Size {
	if now.Sub(r.since) > period {
		*r = Rate{since: now}
	}
	r.usage.bytes += int64(bytes)
	r.usage.appends++
	switch {
	case a.justifies(Large, r.usage):
		*r = Rate{since: now}
		return Large
	case !r.offered && a.justifies(Small, r.usage):
		r.offered = true
		return Small
	}
	return None
}
