package logdir

import (
	"errors"
	"testing"
	"time"
)

// TestUnreadablePosition checks that reads of an unreadable position are rejected with a backoff
// that grows once per failure, however many readers hit it together. Other records are still
// served.
func TestUnreadablePosition(t *testing.T) {
	w, l := filledLog(t)
	end, errSector := l.log.Next(), errors.New("bad sector")
	read := func(offset int64) (*Extent, error) { return l.p.Read(unknownPlan(offset, end, 1, true)) }
	bad, other := l.history[0].first, l.history[1].first
	for _, pause := range []time.Duration{unreadPauseMin, 2 * unreadPauseMin, 4 * unreadPauseMin} {
		e, err := read(bad)
		if err != nil {
			t.Fatalf("it is not tried again: %v", err)
		}
		for range 10 {
			e.Unread(e.Off, errSector)
		}
		e.Release()
		w.clk.Advance(pause - 1)
		if _, err := read(bad); !errors.Is(err, errSector) {
			t.Errorf("after less than %s: %v, want %v", pause, err, errSector)
		}
		if e, err := read(other); err != nil {
			t.Errorf("the next batch: %v", err)
		} else {
			e.Release()
		}
		w.clk.Advance(1)
	}
	if err := w.d.Close(false, 0); err != nil {
		t.Fatal(err)
	}
}
