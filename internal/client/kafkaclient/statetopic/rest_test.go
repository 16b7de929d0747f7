package statetopic

import (
	"testing"
	"time"

	"github.com/moldau/moldau/clock"
)

// restClock reports the start of each rest, which lasts until it is interrupted.
type restClock struct {
	clock.Clock
	began chan struct{}
}

const endlessRest = 24 * time.Hour

func (c restClock) Sleep(d time.Duration, stop <-chan struct{}) bool {
	if d == endlessRest {
		c.began <- struct{}{}
	}
	return c.Clock.Sleep(d, stop)
}

func TestRestEndsForWaiters(t *testing.T) {
	began := make(chan struct{}, 100)
	f := newFixture(t, func(_ *fixture, c *Config) {
		c.Rest, c.Clock = endlessRest, restClock{c.Clock, began}
	})
	f.prepare()
	f.run()
	f.write(0, "a=1")
	select {
	case <-began:
	case <-f.ctx.Done():
		t.Fatal("the reader does not rest")
	}
	f.write(0, "b=2")
	last := f.write(0, "c=3")
	next, _ := f.Position(0)
	if next != 1 {
		t.Errorf("the resting reader is at offset %d, want 1", next)
	}
	f.must(f.Await(f.ctx, last))
	f.write(0, "d=4")
	last = f.write(0, "e=5")
	f.must(f.CatchUp(f.ctx, nil))
	next, _ = f.Position(0)
	if next != last[0] {
		t.Errorf("after CatchUp, the reader is at offset %d, want %d", next, last[0])
	}
}
