package logdir

import (
	"errors"
	"fmt"
	"testing"

	"github.com/moldau/moldau/broker/batch"
	"github.com/moldau/moldau/broker/seglog/compact"
	"github.com/moldau/moldau/disk/memfs"
)

// TestCleaningARemovedLogIsNoFailure checks that the cleaner has nothing to report if the segments are
// removed after it has chosen the log. A failure would stop compaction until the broker restarts.
func TestCleaningARemovedLogIsNoFailure(t *testing.T) {
	for name, remove := range map[string]func(*testLog){
		"deleted":   func(l *testLog) { l.w.delete(l) },
		"restarted": func(l *testLog) { l.restartAt(0) },
	} {
		t.Run(name, func(t *testing.T) { cleanAfter(t, remove) })
	}
}

func cleanAfter(t *testing.T, remove func(*testLog)) {
	w := newWorld(t, memfs.New(), nil)
	l := w.openWith(0, 0, 0)
	defer func() { _ = w.d.Close(false, 0) }()
	for i := range 40 {
		l.put("k", fmt.Sprintf("%d%0200d", i, 0))
	}
	w.settle()
	w.drain() // unpins the closed segments
	l.p.SetHighWatermark(l.log.Next())
	views, err := w.d.CleanViews([]*Partition{l.p})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := views[0].Aborted(0, l.log.Next()); err != nil { // the segments remember that they have none
		t.Fatal(err)
	}
	remove(l)
	v, c, now := views[0], cleanConfig(), w.clk.Wall()
	_, err = v.Clean(&CleanJob{
		Config: c, Plan: compact.Make(c, &compact.Log{Segments: v.Segments, Start: v.Start, Stable: v.Stable}, now), Now: now,
		Keys: compact.NewKeys(1<<16, 0.9), Codecs: batch.NewCodecs(batch.Limits{}), Pace: func(int) error { return nil },
	})
	if !errors.Is(err, ErrChanged) {
		t.Errorf("got %v, want ErrChanged", err)
	}
}
