package middle

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/moldau/moldau/clock"
)

const (
	// movesMs is the minimum change of the median that is stored. Updates arrive many times per
	// second, and relevant skews are much larger.
	movesMs = 1000
	// lasts is how long a skew, or its end, must persist before it is reported. Few clocks are
	// known when a cluster starts, and a host corrects its clock after a pause.
	lasts = time.Second
)

// Watch compares one node's wall clock with the cluster's median. It stores the median relative to
// the node's monotonic clock, so a jump of the wall clock is detected at the next read instead of
// the next update. All methods may be called concurrently.
type Watch struct {
	differenceMaxMs int64
	median          atomic.Pointer[Clocks] // relative to the monotonic clock; nil if unknown

	mu       sync.Mutex // guards the fields below, and serializes stores to median
	reported int64      // the reported skew in ms, or 0
	changed  clock.Mono // when an unreported change started
	since    clock.Mono // when the reported state started
}

// NewWatch returns a Watch that detects a skew above differenceMax. Zero disables it.
func NewWatch(differenceMax time.Duration) *Watch {
	return &Watch{differenceMaxMs: differenceMax.Milliseconds()}
}

// Hear records the median at a monotonic reading.
func (w *Watch) Hear(c Clocks, at clock.Mono) {
	c = c.From(at)
	w.mu.Lock()
	defer w.mu.Unlock()
	if old := w.median.Load(); old == nil || apart(old.Low, c.Low) >= movesMs || apart(old.High, c.High) >= movesMs {
		w.median.Store(&c)
	}
}

func apart(a, b int64) int64 { return max(a-b, b-a) }

// Ahead returns how far the wall clock is ahead of the median, or 0 if the skew is within the limit
// in both directions.
func (w *Watch) Ahead(wall int64, now clock.Mono) int64 {
	heard := w.median.Load()
	if heard == nil || w.differenceMaxMs == 0 {
		return 0
	}
	if ahead := heard.At(now).Ahead(wall); apart(ahead, 0) > w.differenceMaxMs {
		return ahead
	}
	return 0
}

// Time returns the time that the node should use. That is its wall clock, unless it is skewed and
// the median is unambiguous; then it is the median. astray reports a skew. In that case no data may
// be deleted because of its age, since the majority could be the wrong one.
func (w *Watch) Time(wall int64, now clock.Mono) (ms int64, astray bool) {
	if w.Ahead(wall, now) == 0 {
		return wall, false
	}
	if middle := w.median.Load().At(now); middle.High-middle.Low <= w.differenceMaxMs {
		return middle.Low, true
	}
	return wall, true
}

// News returns Ahead, and reports whether the caller should log it. That is true once for each
// start or end of a skew, after it has persisted.
func (w *Watch) News(wall int64, now clock.Mono) (ahead int64, news bool) {
	ahead = w.Ahead(wall, now)
	w.mu.Lock()
	defer w.mu.Unlock()
	if (ahead == 0) == (w.reported == 0) {
		w.changed = now
		return ahead, false
	}
	if now.Sub(w.changed) < lasts {
		return ahead, false
	}
	w.reported, w.since = ahead, w.changed
	return ahead, true
}

// Clock is a clock whose wall time comes from Watch.Time.
type Clock struct {
	clock.Clock
	Watch *Watch
}

// Wall implements clock.Clock.
func (c Clock) Wall() int64 {
	ms, _ := c.Watch.Time(c.Clock.Wall(), c.Mono())
	return ms
}

// Told returns the last reported skew and the time when it started.
func (w *Watch) Told() (ahead int64, since clock.Mono) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.reported, w.since
}
