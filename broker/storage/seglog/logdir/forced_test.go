package logdir

import (
	"strings"
	"testing"

	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/disk/memfs"
)

// TestForcedDuringBackgroundSync checks that an OpSync during a background sync of the same data
// completes only after a sync has finished.
func TestForcedDuringBackgroundSync(t *testing.T) {
	fsys := memfs.New()
	w := newWorld(t, fsys, nil)
	w.open()
	w.create(1, cachedOptions())
	l := w.logs[0]
	l.append(1, 100)
	next := l.log.Next()

	syncs, goOn := 0, make(chan struct{})
	fsys.OnCall(func(c memfs.Call) error {
		if c.Op != memfs.OpSync || !strings.HasSuffix(c.Name, seglog.LogSuffix) {
			return nil
		}
		w.mu.Lock()
		syncs++
		w.cond.Broadcast()
		w.mu.Unlock()
		<-goOn
		return nil
	})
	ended := w.checkpointing()
	w.await(func() bool { return syncs == 1 })
	w.d.Submit([]Order{{P: l.p, Op: seglog.Op{Kind: seglog.OpSync}}})
	w.await(func() bool { return syncs == 2 || l.durable >= next })
	w.mu.Lock()
	if l.durable >= next {
		t.Error("durable before any sync is over")
	}
	w.mu.Unlock()
	close(goOn)
	l.awaitDurable()
	<-ended
	fsys.OnCall(nil)
	if err := w.d.Close(true, 0); err != nil {
		t.Error(err)
	}
}

// TestForcedDuringADeletion checks that an OpSync does not fail on a deleted segment whose file was
// just renamed.
func TestForcedDuringADeletion(t *testing.T) {
	fsys := memfs.New()
	w := newWorld(t, fsys, func(c *Config) { c.HandlesMax = 1 })
	w.open()
	w.create(1, cachedOptions())
	l := w.logs[0]
	for len(l.p.segments()) < 4 {
		l.append(1, 100)
	}
	l.deleteClosed()
	renames, goOn := make(chan struct{}), make(chan struct{})
	fsys.OnCall(func(c memfs.Call) error {
		if c.Op == memfs.OpRename && strings.HasSuffix(c.NewName, seglog.IndexSuffix+seglog.DeletedSuffix) {
			renames <- struct{}{}
			<-goOn
		}
		return nil
	})
	ended := w.checkpointing()
	<-renames
	fsys.OnCall(nil)
	w.d.Submit([]Order{l.appendOrder(1, 100), {P: l.p, Op: seglog.Op{Kind: seglog.OpSync}}})
	l.awaitDurable()
	close(goOn)
	<-ended
	if err := w.d.Err(); err != nil {
		t.Error(err)
	}
	if err := w.d.Close(false, 0); err != nil {
		t.Error(err)
	}
}

// checkpointing starts a checkpoint that the disk delays, and returns a channel that signals its
// end.
func (w *world) checkpointing() <-chan struct{} {
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		w.checkpoint(false)
	}()
	return ended
}
