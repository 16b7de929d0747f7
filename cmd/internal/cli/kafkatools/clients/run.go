package clients

import (
	"context"
	"errors"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/tool"
	"github.com/moldau/moldau/internal/base/sleep"
)

// Interruptible calls run with a context that SIGINT or SIGTERM cancels. After such a signal it
// returns the exit status of a JVM, unless run fails for another reason. Another signal ends the
// process if it comes a second later; timeout(1) sends two immediately. A write to a closed pipe returns an error instead of ending the process.
func Interruptible(run func(context.Context) error) error {
	ctx, cancel := context.WithCancelCause(context.Background())
	defer cancel(nil)
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, os.Interrupt, syscall.SIGTERM)
	signal.Ignore(syscall.SIGPIPE)
	go func() {
		defer signal.Stop(signals)
		select {
		case s := <-signals:
			cancel(tool.Exit(128 + int(s.(syscall.Signal))))
			time.Sleep(time.Second) // keeps catching the second signal that timeout(1) sends
		case <-ctx.Done():
		}
	}()
	err := run(ctx)
	if ctx.Err() != nil && (err == nil || errors.Is(err, context.Canceled)) {
		return context.Cause(ctx)
	}
	return err
}

// Throttle limits the average rate of a loop since its start. As in Kafka's tools, and unlike with
// package rate, a loop that has stalled may catch up.
type Throttle struct {
	start time.Time
	rate  float64
}

// NewThrottle returns a Throttle for a number of records per second. A negative rate is unlimited.
func NewThrottle(rate float64) Throttle { return Throttle{time.Now(), rate} }

// Wait pauses until the rate allows more than sent records, or until ctx is canceled.
func (t Throttle) Wait(ctx context.Context, sent int64) {
	if t.rate == 0 {
		<-ctx.Done()
	} else if t.rate > 0 {
		if ahead := time.Duration(float64(sent)/t.rate*float64(time.Second)) - time.Since(t.start); ahead >= time.Millisecond {
			_ = sleep.For(ctx, ahead)
		}
	}
}
