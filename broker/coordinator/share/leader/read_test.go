package leader

import (
	"strings"
	"testing"

	"github.com/moldau/moldau/broker/coordinator/share/window"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/storage/buffer"
)

// TestFetchShrinksWhileResponsesAreUnsent checks that slow consumers cannot use unlimited memory, and
// that the others still receive records.
func TestFetchShrinksWhileResponsesAreUnsent(t *testing.T) {
	run(t, nil, func(w *world) {
		for range 4 {
			w.produce(strings.Repeat("x", 40<<10))
		}
		ss, unsent := w.open("a"), w.s.unsent.Borrow(64<<20)
		w.wantFetch(ss, "0-0#1")
		w.s.unsent.Return(unsent)
		w.wantFetch(ss, "1-3#1")
	})
}

func TestIdleResponseMemoryIsFreed(t *testing.T) {
	for name, free := range map[string]func(*world, *Session){
		"with the last session": func(w *world, ss *Session) { w.s.End(ss) },
		"by empty fetches": func(w *world, ss *Session) {
			for range 2 {
				w.pass(buffer.TrimEvery)
				w.wantFetch(ss, "")
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			run(t, nil, func(w *world) {
				w.produce(strings.Repeat("x", 40<<10))
				ss := w.open("a")
				w.wantFetch(ss, "0-0#1")
				w.wantAck(ss, acks(0, window.Accept), kafka.ErrNone)
				if _, idle := w.s.unsent.Size(); idle == 0 {
					t.Fatal("no buffer is kept for the next response")
				}
				free(w, ss)
				if _, idle := w.s.unsent.Size(); idle != 0 {
					t.Errorf("%d bytes are still kept", idle)
				}
			})
		})
	}
}
