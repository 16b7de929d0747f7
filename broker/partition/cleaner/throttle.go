package cleaner

import (
	"time"

	"github.com/moldau/moldau/clock"
)

// take accounts for bytes that the worker has read or written, and returns when the worker may
// continue.
func (w *worker) take(bytes int) error {
	clk := w.c.cfg.Clock
	w.c.throttle.Wait(clk, w.c.stop, int64(bytes), func() float64 { return w.c.cfg.Settings().BytesPerSecond })
	select {
	case <-w.c.stop:
		return errStopped
	default:
	}
	if pause := w.yielder.pause(clk.Mono(), bytes, w.c.cfg.Appended()); pause > 0 {
		clk.Sleep(pause, w.c.stop)
		w.yielder.since = clk.Mono()
	}
	return nil
}

// yielder makes a worker yield the CPU to producers. A record passes through several goroutines,
// each of which may find all CPUs busy. A worker that never rests therefore multiplies the
// producers' p99 latency.
type yielder struct {
	since    clock.Mono // when the worker started or last rested
	cleaned  uint64     // bytes processed since the start
	began    uint64     // bytes that the broker had appended at the start
	appended uint64     // bytes that the broker had appended at the last rest
}

const (
	// restShare is the ratio of rest time to work time while producers append.
	restShare = 9
	restMin   = 200 * time.Microsecond // shorter rests are deferred because timers are imprecise
	restMax   = 100 * time.Millisecond
	// leadMin is how many bytes a worker must read or write for each byte that is appended. Below that it does not
	// rest, or dirty records would pile up. It handles each byte about five times: to find the newest records, to
	// copy them, and to copy the older part of the log.
	leadMin = 8
)

// begin resets the state for a new log.
func (c *yielder) begin(now clock.Mono, appended uint64) {
	*c = yielder{since: now, began: appended, appended: appended}
}

// pause returns how long to rest after the given number of additional bytes.
func (c *yielder) pause(now clock.Mono, bytes int, appended uint64) time.Duration {
	c.cleaned += uint64(bytes)
	rest := min(restShare*now.Sub(c.since), restMax)
	if rest < restMin {
		return 0
	}
	if appended == c.appended || c.cleaned < leadMin*(appended-c.began) {
		c.since, c.appended = now, appended
		return 0
	}
	c.appended = appended
	return rest
}
