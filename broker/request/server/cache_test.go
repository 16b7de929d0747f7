package server

import (
	"testing"

	"github.com/moldau/moldau/broker/event"
	"github.com/moldau/moldau/broker/storage/buffer"
	"github.com/moldau/moldau/clock/manual"
)

// The janitor frees cached memory that no frame reuses.
func TestJanitorTrims(t *testing.T) {
	clk := manual.New()
	b := NewBudget(clk, 64<<20)
	b.TakeBack(b.buffer(&arrival{declared: 4 << 20}, 4<<20))
	srv := New(Config{Clock: clk, Events: event.Discard{}, Budget: b, MaxFrameBytes: 1 << 20})
	defer func() {
		if err := srv.Close(); err != nil {
			t.Error(err)
		}
	}()
	kept := func() int64 {
		clk.AwaitPending(1) // the janitor has finished its round
		b.mu.Lock()
		defer b.mu.Unlock()
		return b.cache.Size()
	}
	if kept() != 4<<20 {
		t.Fatalf("%d bytes are kept", kept())
	}
	for range 2 * buffer.TrimEvery / janitorEvery {
		clk.Advance(janitorEvery)
		clk.AwaitPending(1)
	}
	if kept() != 0 {
		t.Errorf("%d unused bytes are still cached", kept())
	}
}

// Frames that fill the budget and are released together are all reused.
func TestWholeBudgetIsCached(t *testing.T) {
	const size, count = 1 << 20, 16
	b := NewBudget(manual.New(), count*size+size/2) // with the reserve for tiny frames
	var frames [][]byte
	for range count {
		frames = append(frames, b.buffer(&arrival{declared: size}, size))
	}
	for _, frame := range frames {
		b.TakeBack(frame)
	}
	if got := b.cache.Size(); got != count*size {
		t.Errorf("%d of %d bytes are cached", got, count*size)
	}
}
