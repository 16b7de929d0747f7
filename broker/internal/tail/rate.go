package tail

import (
	"sync/atomic"
	"time"

	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/simhook/bound"
	"github.com/moldau/moldau/internal/simhook/mark"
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
