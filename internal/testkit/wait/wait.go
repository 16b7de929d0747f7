package wait

import (
	"context"
	"errors"
	"fmt"
	"time"
)

const (
	// The pause between two checks is a tenth of the time waited so far, within these limits. A short
	// wait ends promptly, and a long wait leaves the CPU to the process that it waits for.
	pauseMin, pauseMax = 5 * time.Millisecond, 250 * time.Millisecond
)

// Until calls check until it returns nil. When ctx ends, Until returns the last error.
func Until(ctx context.Context, check func() error) error {
	return poll(ctx, pauseMin, pauseMax, check)
}

// Every is like Until, with a timeout and a constant pause. It is for measurements and for expensive checks.
func Every(timeout, pause time.Duration, check func() error) error {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	return poll(ctx, pause, pause, check)
}

// Abort wraps an error that more waiting cannot fix. A check returns it to end the wait immediately.
func Abort(err error) error { return aborted{err} }

type aborted struct{ error }

func poll(ctx context.Context, shortest, longest time.Duration, check func() error) error {
	began := time.Now()
	for {
		err := check()
		if err == nil {
			return nil
		}
		if abort, ok := errors.AsType[aborted](err); ok {
			return abort.error
		}
		select {
		case <-ctx.Done():
		case <-time.After(min(max(time.Since(began)/10, shortest), longest)):
		}
		if ctx.Err() != nil {
			return fmt.Errorf("after %s: %w", time.Since(began).Round(time.Millisecond), err)
		}
	}
}
