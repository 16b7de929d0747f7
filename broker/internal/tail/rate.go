package tail

import (
	"sync/atomic"
	"time"

	"github.com/moldau/moldau/clock"
)

// period is the time in which a partition must fill a chunk to have a tail.
const period = time.Second

// Rate detects that a partition is busy. The zero value is ready to use.
type Rate struct {
	since clock.Mono
	bytes int64
}

// Reaches adds an append, and reports whether the current period now has limit bytes. It then starts a new period.
func (r *Rate) Reaches(now clock.Mono, bytes int, limit int64) bool {
	if now.Sub(r.since) > period {
		*r = Rate{since: now}
	}
	r.bytes += int64(bytes)
	if r.bytes < limit {
		return false
	}
	*r = Rate{since: now}
	return true
}

// behindFor is how long a partition's chunks go through the page cache after a reader came too late for one.
const behindFor = time.Minute

// Readers records whether a partition has readers that need the page cache, because they are too far
// behind for the chunks. The zero value has none.
type Readers struct {
	behindUntil atomic.Int64
}

func (r *Readers) noteBehind(now clock.Mono) { r.behindUntil.Store(int64(now.Add(behindFor))) }

func (r *Readers) behind(now clock.Mono) bool {
	until := r.behindUntil.Load()
	return until != 0 && int64(now) < until
}
