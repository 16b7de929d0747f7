package logdir

import (
	"errors"
	"io/fs"
	"math/rand/v2"
	"strings"
	"sync/atomic"
	"testing"

	"go.uber.org/goleak"

	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/disk/memfs"
	"github.com/moldau/moldau/disk/vfs"
)

// TestCutOfASegmentThatIsBeingClosed removes or reactivates a segment by truncation while the
// background lane is about to close it. Each side must release the file once.
func TestCutOfASegmentThatIsBeingClosed(t *testing.T) {
	defer goleak.VerifyNone(t)
	fsys := memfs.New()
	w := newWorld(t, fsys, nil)
	w.open()
	w.create(1, syncOptions())
	l := w.logs[0]
	hold, held := make(chan struct{}), make(chan struct{}, 1)
	fsys.OnCall(func(c memfs.Call) error {
		if c.Op == memfs.OpSync && strings.HasSuffix(c.Name, ".index") {
			select {
			case held <- struct{}{}:
				<-hold
			default:
			}
		}
		return nil
	})
	for len(l.p.segments()) < 3 {
		l.append(1, 150)
	}
	<-held // the first segment is being closed, and the second waits for it
	l.awaitDurable()
	first, second := l.p.segments()[0], l.p.segments()[1]
	l.truncate(l.history[1].first)
	close(hold)
	w.drain()
	h := w.d.handles
	if active, removed, open := h.Users(&first.handle), h.Users(&second.handle), h.Opened(); active != 1 || removed != 0 || open != 1 {
		t.Errorf("%d users of the active segment, %d of the removed one, %d open files", active, removed, open)
	}
	fsys.OnCall(nil)
	l.append(1, 150)
	l.awaitDurable()
	if err := l.verify(l.p, 0, l.log.Next(), l.history); err != nil {
		t.Fatal(err)
	}
	if err := w.d.Close(true, 0); err != nil {
		t.Fatal(err)
	}
}

// TestCutOvertakesASnapshot truncates a log before the background lane has written the producer
// snapshot of a removed segment. The snapshot describes truncated batches, so it must not remain.
func TestCutOvertakesASnapshot(t *testing.T) {
	fsys := memfs.New()
	w := newWorld(t, fsys, nil)
	w.open()
	w.create(1, syncOptions())
	l := w.logs[0]
	hold, held := make(chan struct{}), make(chan struct{})
	var first atomic.Bool
	fsys.OnCall(func(c memfs.Call) error {
		if strings.HasSuffix(c.Name, seglog.SnapshotSuffix) && first.CompareAndSwap(false, true) {
			close(held)
			<-hold
		}
		return nil
	})
	for len(l.p.segments()) < 2 {
		l.append(1, 10)
	}
	<-held // the snapshot is about to be created
	l.awaitDurable()
	name := l.p.path() + "/" + seglog.FileName(l.p.segments()[1].base, seglog.SnapshotSuffix)
	l.truncate(l.history[1].first) // within the first segment
	close(hold)
	w.drain()
	if _, err := vfs.ReadFile(fsys, name, 1<<20); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("reading %s: %v, want a missing file", name, err)
	}
	if err := w.d.Close(true, 0); err != nil {
		t.Fatal(err)
	}
}

// TestBareRollsInACommit checks that a roll without data, followed by an append in the same turn,
// leaves a journal that recovery can read.
func TestBareRollsInACommit(t *testing.T) {
	w, fsys := journaledWorld(t, 4)
	w.appendAll(1, 100)
	w.settle()
	var orders []Order
	for _, l := range w.logs {
		orders = append(orders, Order{P: l.p, Op: l.log.Roll(w.clk.Wall())}, l.appendOrder(1, 100))
	}
	w.d.Submit(orders)
	w.settle()
	if err := w.d.committer.call(func(*committer) error { return nil }); err != nil {
		t.Fatal(err)
	}
	w.appendAll(1, 100) // after the rolls, in the new segments
	w.settle()
	for seed := range uint64(20) {
		cfg := w.cfg
		cfg.FS = fsys.CrashClone(rand.New(rand.NewPCG(seed, 5)))
		d, err := Open(cfg)
		if err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
		for _, l := range w.logs {
			p, st, err := d.Adopt(l.id, l.opt)
			if err != nil || st.End != l.log.Next() || standing(st) != 0 {
				t.Errorf("seed %d: %s ends at %d, %s: %v", seed, l.topic, st.End, standing(st), err)
			} else if err := verifyLog(p, 0, st.End, l.history); err != nil {
				t.Error(err)
			}
		}
		if err := d.Close(false, 0); err != nil {
			t.Fatal(err)
		}
	}
	if err := w.d.Close(true, 0); err != nil {
		t.Fatal(err)
	}
}
