package services

import (
	"context"
	"time"

	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/service"
)

// shutdownTimeout returns how long the shutdown of this process may take. A child gets no more time
// than its node would give it, so that it can log the cause.
func (p *Process) shutdownTimeout(settings *service.Settings) time.Duration {
	if p.IsChild() {
		return min(settings.StopTimeout(), stopTimeout)
	}
	return settings.StopTimeout()
}

// watchShutdown calls expired if the returned function is not called within timeout of the end of ctx.
// A shutdown can otherwise wait indefinitely: an idempotent producer cannot abandon a write that it has
// sent, and retries it for as long as the brokers are down.
func watchShutdown(ctx context.Context, clk clock.Clock, timeout time.Duration, expired func(time.Duration)) func() {
	completed := make(chan struct{})
	stop := context.AfterFunc(ctx, func() {
		if clk.Sleep(timeout, completed) {
			expired(timeout)
		}
	})
	return func() {
		stop()
		close(completed)
	}
}
