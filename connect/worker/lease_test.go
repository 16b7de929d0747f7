package worker

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/moldau/moldau/clock/sysclock"
	"github.com/moldau/moldau/connect/sdk"
)

// A write of ten minutes is interrupted before another task can own its partitions, and only then.
func TestLease(t *testing.T) {
	for name, c := range map[string]struct {
		heartbeat func(context.Context) error
		rebalance bool
		want      error
		within    time.Duration
	}{
		"slow":      {func(context.Context) error { return nil }, false, nil, 0},
		"rebalance": {func(context.Context) error { return nil }, true, errTooSlow, pollInterval/2 + heartbeatTime},
		"evicted":   {func(context.Context) error { return errEvicted }, false, errEvicted, heartbeatTime},
		"refused":   {func(context.Context) error { return sdk.Retriable(errors.New("refused")) }, false, errEvicted, sessionTimeout - 1},
		"silent":    {func(ctx context.Context) error { <-ctx.Done(); return ctx.Err() }, false, errEvicted, sessionTimeout},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				ctx, interrupt := context.WithCancelCause(t.Context())
				defer interrupt(nil)
				l := &lease{clock: sysclock.New(), session: sessionTimeout, rebalance: pollInterval, interrupt: interrupt, heartbeat: func(context.Context) error { return nil }}
				if err := l.prepare(ctx); err != nil {
					t.Fatal(err)
				}
				l.heartbeat = c.heartbeat
				l.addWriters(1)
				l.setBlocked(c.rebalance)
				go l.watch(ctx)
				began := time.Now()
				l.clock.Sleep(10*time.Minute, ctx.Done())
				if err := context.Cause(ctx); !errors.Is(err, c.want) || err != nil && time.Since(began) > c.within {
					t.Errorf("interrupted after %s with %v", time.Since(began), err)
				}
			})
		})
	}
}

// A task that was paused or idle asks the coordinator before it writes.
func TestLeaseAfterPause(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var result error
		l := &lease{clock: sysclock.New(), session: sessionTimeout, heartbeat: func(context.Context) error { return result }}
		first := l.prepare(t.Context())
		result = errEvicted
		second := l.prepare(t.Context())
		time.Sleep(sessionTimeout) // virtual time
		if third := l.prepare(t.Context()); first != nil || second != nil || !errors.Is(third, errEvicted) {
			t.Error(first, second, third)
		}
	})
}

// The size of a batch settles at what the sink can write in the intended time.
func TestBatchLimit(t *testing.T) {
	b := batchLimit{pollRecordsUsual, pollRecordsMax, 30 * time.Second}
	for _, c := range []struct {
		fixed, each time.Duration
		want        int
	}{{0, 0, pollRecordsUsual}, {0, 250 * time.Millisecond, 120}, {20 * time.Second, 0, pollRecordsUsual},
		{90 * time.Millisecond, 10 * time.Microsecond, pollRecordsMax}, {0, time.Hour, 1}} {
		size := b.first()
		for range 12 {
			size = b.after(size, size, c.fixed+time.Duration(size)*c.each)
		}
		if size != c.want {
			t.Errorf("%+v: got %d", c, size)
		}
	}
	if got := b.after(pollRecordsMax, 1, time.Millisecond); got != pollRecordsMax {
		t.Errorf("a small poll lowered the limit to %d", got)
	}
}
