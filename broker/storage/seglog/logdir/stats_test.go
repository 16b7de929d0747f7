package logdir

import (
	"errors"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/moldau/moldau/disk/memfs"
)

// A hung write counts as a stall, like a hung sync, because nothing reaches a sync while the append
// lane waits.
func TestHungWriteIsAStall(t *testing.T) {
	fs := memfs.New()
	w := newWorld(t, fs, nil)
	w.open()
	w.create(1, syncOptions())
	w.appendAll(1, 100)
	w.logs[0].awaitDurable()
	if s := w.d.Stats(); s.StalledMs != 0 {
		t.Errorf("at rest: stalled for %d ms", s.StalledMs)
	}
	hangs, goesOn := make(chan struct{}), make(chan struct{})
	var once sync.Once
	fs.OnCall(func(c memfs.Call) error {
		if c.Op == memfs.OpWrite && strings.HasSuffix(c.Name, ".log") {
			once.Do(func() { close(hangs) })
			<-goesOn
		}
		return nil
	})
	w.appendAll(1, 100)
	<-hangs
	w.d.Stats() // as each heartbeat does
	w.clk.Advance(3*time.Second + time.Millisecond)
	if s := w.d.Stats(); s.StalledMs != 3000 {
		t.Errorf("a write hangs for 3 s and more: stalled for %d ms", s.StalledMs)
	}
	fs.OnCall(nil)
	close(goesOn)
	w.logs[0].awaitDurable()
	if err := w.d.Close(true, 0); err != nil {
		t.Fatal(err)
	}
}

// The append lane waits for a deletion, so a disk that hangs during one is stalled.
func TestHungDeletionIsAStall(t *testing.T) {
	fs := memfs.New()
	w := newWorld(t, fs, nil)
	w.open()
	w.create(1, syncOptions())
	w.appendAll(1, 100)
	w.logs[0].awaitDurable()
	hangs, goesOn, deleted := make(chan struct{}), make(chan struct{}), make(chan error)
	var once sync.Once
	fs.OnCall(func(c memfs.Call) error {
		if c.Op == memfs.OpRename {
			once.Do(func() { close(hangs) })
			<-goesOn
		}
		return nil
	})
	go func() { deleted <- w.d.Delete(w.logs[0].p) }()
	<-hangs
	w.d.Stats() // as each heartbeat does
	w.clk.Advance(3*time.Second + time.Millisecond)
	if s := w.d.Stats(); s.StalledMs < 3000 {
		t.Errorf("a deletion hangs for 3 s: stalled for %d ms", s.StalledMs)
	}
	fs.OnCall(nil)
	close(goesOn)
	if err := errors.Join(<-deleted, w.d.Close(true, 0)); err != nil {
		t.Fatal(err)
	}
}
