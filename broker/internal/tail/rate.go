package tail

import (
	"sync/atomic"
	"time"

	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/simhook/bound"
	"github.com/moldau/moldau/internal/simhook/mark"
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

// rememberFor is how long a reader affects a partition's tails.
const rememberFor = time.Minute

// Readers records whether a partition has readers, and whether some of them need the page cache because
// they are too far behind for the chunks. The zero value has none.
type Readers struct {
	presentUntil, behindUntil atomic.Int64 // 0 for never
}

func (r *Readers) note(now clock.Mono, behind bool) {
	until := int64(now.Add(rememberFor)) | 1
	r.presentUntil.Store(until)
	if behind {
		mark.Hit("log.reader-behind-tail")
		r.behindUntil.Store(int64(now.Add(bound.Of("log.reader-behind-time", rememberFor, time.Millisecond, time.Second))) | 1)
	}
}

func (r *Readers) present(now clock.Mono) bool { return before(now, r.presentUntil.Load()) }

func (r *Readers) behind(now clock.Mono) bool { return before(now, r.behindUntil.Load()) }

func before(now clock.Mono, until int64) bool { return until != 0 && int64(now) < until }
