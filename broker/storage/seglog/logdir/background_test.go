package logdir

import (
	"testing"

	"github.com/moldau/moldau/disk/memfs"
)

// TestBusyBackgroundLaneWritesMarks checks that the periodic work runs although each job is followed by another.
// Deleted segments keep their files until the marks are written.
func TestBusyBackgroundLaneWritesMarks(t *testing.T) {
	w := newWorld(t, memfs.New(), nil)
	w.open()
	w.create(1, syncOptions())
	w.drain()
	w.appendAll(1, 50)
	w.logs[0].awaitDurable()
	b, written := w.d.background, make(chan uint64, 1)
	var slowJob func(left int, before uint64) job
	slowJob = func(left int, before uint64) job {
		return job{kind: jobCall, result: make(chan error, 1), call: func() error {
			if left == 0 {
				written <- w.d.counters.marksWritten.Load() - before
				return nil
			}
			w.clk.Advance(w.d.cfg.MarksInterval)
			b.put(slowJob(left-1, before))
			return nil
		}}
	}
	b.put(slowJob(3, w.d.counters.marksWritten.Load()))
	if <-written == 0 {
		t.Error("the marks were not written in three of their intervals")
	}
	err := w.d.Close(true, 0)
	if err != nil {
		t.Fatal(err)
	}
}
