// Package timeout limits the duration of a context by an injected clock, so that services behave the
// same in production and in the simulator.
package timeout

import (
	"context"
	"errors"
	"time"

	"github.com/moldau/moldau/clock"
)

// Context is like context.WithTimeout, but measures the time on clk. The result reports no deadline.
func Context(parent context.Context, clk clock.Clock, d time.Duration) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancelCause(parent)
	go func() {
		if clk.Sleep(d, ctx.Done()) {
			cancel(context.DeadlineExceeded)
		}
	}()
	return limited{ctx}, func() { cancel(nil) }
}

type limited struct{ context.Context }

func (l limited) Err() error {
	if errors.Is(context.Cause(l.Context), context.DeadlineExceeded) {
		return context.DeadlineExceeded
	}
	return l.Context.Err()
}
