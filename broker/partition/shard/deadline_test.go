package shard

import (
	"testing"
	"time"

	"github.com/moldau/moldau/broker/event"
	"github.com/moldau/moldau/clock/manual"
)

// late is a request that never completes.
type late struct{ timedOut bool }

func (l *late) over() bool     { return l.timedOut }
func (l *late) timeOut(*Shard) { l.timedOut = true }

// busy is a slow message that always queues another one.
type busy struct {
	clock *manual.Clock
	late  *late
	left  int
}

func (b *busy) on(s *Shard) {
	b.clock.Advance(tickEvery / 2)
	if b.left--; b.left == 0 || b.late.timedOut {
		s.in.Close()
		return
	}
	s.in.Offer(b)
}

// TestBusyShardChecksDeadlines checks that requests time out even if the shard's inbox is never
// empty.
func TestBusyShardChecksDeadlines(t *testing.T) {
	clk := manual.New()
	s := newShard(0, &Config{Clock: clk, Events: event.Discard{}})
	l := &late{}
	s.waitAtMost(time.Second, l, new(deadline))
	s.in.Put(&busy{clock: clk, late: l, left: 100})
	s.run()
	if at := time.Duration(clk.Mono()); !l.timedOut || at < time.Second {
		t.Errorf("after %s: timed out %t", at, l.timedOut)
	}
}
