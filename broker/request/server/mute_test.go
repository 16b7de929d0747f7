package server

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/clock/manual"
)

// muted mutes the connection after each request and reports when the request was served.
type muted struct {
	clk    *manual.Clock
	lifted atomic.Bool
	served chan clock.Mono
}

func (h *muted) Serve(r *Request) (Body, bool, error) {
	r.Conn.Mute(time.Minute, h.lifted.Load)
	h.served <- h.clk.Mono()
	return raw("x"), false, nil
}
func (h *muted) LimitsConcurrency(int16) bool { return false }
func (h *muted) Gone(*Conn)                   {}

// A muted connection is not read until the mute expires or is lifted.
func TestMute(t *testing.T) {
	h := &muted{served: make(chan clock.Mono, 8)}
	clk, c := idleServer(t, h, nil, nil)
	h.clk = clk
	for i := range int32(3) {
		if _, err := c.Write(frame(3, 1, i, "")); err != nil {
			t.Fatal(err)
		}
	}
	next := func() clock.Mono {
		for {
			select {
			case at := <-h.served:
				return at
			default:
				clk.AdvanceToNext()
			}
		}
	}
	first := next()
	second := next()
	if waited := second.Sub(first); waited < time.Minute {
		t.Errorf("the second request waited %s, not a minute", waited)
	}
	h.lifted.Store(true)
	if waited := next().Sub(second); waited >= time.Minute {
		t.Errorf("the third request waited %s, though it need not", waited)
	}
}
