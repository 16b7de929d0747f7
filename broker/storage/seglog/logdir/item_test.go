package logdir

import (
	"testing"

	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/disk/memfs"
)

// TestSpareItemsAreBounded checks that the number of spare items is limited, even if the committer
// retires more items than the lane allocated.
func TestSpareItemsAreBounded(t *testing.T) {
	w := newWorld(t, memfs.New(), nil)
	w.open()
	c := w.d.committer
	err := w.d.lane.call(func(l *lane) {
		c.mu.Lock()
		defer c.mu.Unlock()
		for range 3 {
			for range spareItemsMax - 1 {
				c.retire(&item{})
			}
			c.handOverLocked(l)
		}
		if n := len(l.spare); n != spareItemsMax {
			t.Errorf("%d items are kept, want %d", n, spareItemsMax)
		}
	})
	if err != nil {
		t.Fatal(err)
	}
	if err := w.d.Close(false, 0); err != nil {
		t.Fatal(err)
	}
}

// TestLogStartIsReportedAfterAPendingAppend submits a log start offset while an append of the same log
// waits for the committer. Both operations must complete.
func TestLogStartIsReportedAfterAPendingAppend(t *testing.T) {
	w := newWorld(t, memfs.New(), nil)
	l := w.openWith(2, 1, 50)
	defer func() { _ = w.d.Close(false, 0) }()
	w.drain()
	err := w.d.committer.call(func(*committer) error { // the committer is busy during the call
		for _, o := range []Order{l.appendOrder(1, 50), {P: l.p, Op: seglog.Op{Kind: seglog.OpLogStart, Offset: 1}}} {
			w.d.Submit([]Order{o})
			if err := w.d.lane.call(func(*lane) {}); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	l.awaitDurable()
	w.mu.Lock()
	defer w.mu.Unlock()
	if l.startDone != 1 {
		t.Errorf("the reported log start offset is %d, want 1", l.startDone)
	}
}
