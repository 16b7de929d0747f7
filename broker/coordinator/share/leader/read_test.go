package leader

import (
	"strings"
	"testing"

	"github.com/moldau/moldau/broker/coordinator/share/window"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/storage/buffer"
)

// memory is a Memory. If it is scarce, it has a small allowance and grows only in Await.
type memory struct {
	scarce      bool
	held, waits int
}

func (m *memory) Allowance() int {
	if m.scarce {
		return 64 << 10
	}
	return 8 << 20
}

func (m *memory) Hold(bytes int) bool {
	if m.scarce && bytes > m.held {
		return false
	}
	m.held = bytes
	return true
}

func (m *memory) Await(bytes int) bool {
	m.held = bytes
	m.waits++
	return true
}

// TestFetchShrinksWhileResponsesAreUnsent checks that slow consumers cannot use unlimited memory, and
// that the others still receive records.
func TestFetchShrinksWhileResponsesAreUnsent(t *testing.T) {
	run(t, nil, func(w *world) {
		for range 4 {
			w.produce(strings.Repeat("x", 40<<10))
		}
		ss, m := w.open("a"), &memory{scarce: true}
		scarce := func(r *Fetch) { r.Memory = m }
		if got := w.fetch(ss, scarce); got != "0-0#1" || m.waits != 1 || m.held < 40<<10 {
			t.Errorf("acquired %q after %d waits, and holds %d bytes", got, m.waits, m.held)
		}
		w.wantFetch(ss, "1-3#1")
		if got := w.fetch(ss, scarce); got != "" || m.held != 0 {
			t.Errorf("a fetch without records acquired %q, and holds %d bytes", got, m.held)
		}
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
