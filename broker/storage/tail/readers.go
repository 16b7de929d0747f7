package tail

import (
	"sync/atomic"
	"time"

	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/simhook/bound"
	"github.com/moldau/moldau/internal/simhook/mark"
)

const (
	// rememberFor is how long a reader affects a partition's tails.
	rememberFor = time.Minute
	// keepBriefly replaces keepFor if all readers are current, as followers usually are. The memory of kept
	// chunks is this time multiplied by the throughput.
	keepBriefly = 3 * tick
)

// distance is how far a reader is from the end of a log.
type distance uint8

const (
	readerCurrent distance = iota // it reads bytes that are unwritten, or were written within a tick
	readerLagging                 // it reads an older chunk
	readerBehind                  // it has come too late for a chunk, and needs the page cache
)

// Readers records whether a partition has readers, and how far they are from its end. The zero value has none.
type Readers struct {
	presentUntil, laggingUntil, behindUntil atomic.Int64 // 0 for never
}

func (r *Readers) note(now clock.Mono, d distance) {
	until := int64(now.Add(rememberFor)) | 1
	r.presentUntil.Store(until)
	if d >= readerLagging {
		r.laggingUntil.Store(until)
	}
	if d == readerBehind {
		mark.Hit("log.reader-behind-tail")
		r.behindUntil.Store(int64(now.Add(bound.Of("log.reader-behind-time", rememberFor, time.Millisecond, time.Second))) | 1)
	}
}

// needChunksFor returns how long a written chunk should stay readable.
func (r *Readers) needChunksFor(now clock.Mono) time.Duration {
	switch {
	case before(now, r.laggingUntil.Load()):
		return keepFor
	case before(now, r.presentUntil.Load()):
		return keepBriefly
	}
	return 0
}

func (r *Readers) behind(now clock.Mono) bool { return before(now, r.behindUntil.Load()) }

func before(now clock.Mono, until int64) bool { return until != 0 && int64(now) < until }
