package fakes

import (
	"context"
	"sync/atomic"
	"time"
)

// Clock is a clock that a fake shares with a connector, so that the latencies and request budgets of
// a service cost no real time. It shows the real time plus all sleeps. The zero value is ready to use.
type Clock struct{ slept atomic.Int64 }

// Now returns the current time.
func (c *Clock) Now() time.Time { return time.Now().Add(c.Slept()) }

// Slept returns the total duration of all sleeps.
func (c *Clock) Slept() time.Duration { return time.Duration(c.slept.Load()) }

// Advance moves the clock forward.
func (c *Clock) Advance(d time.Duration) { c.slept.Add(int64(d)) }

// Sleep advances the clock and returns immediately. It has the signature of sdk.Task.Sleep.
func (c *Clock) Sleep(ctx context.Context, d time.Duration) bool {
	c.Advance(d)
	return ctx.Err() == nil
}
