package logdir

import (
	"slices"
	"testing"

	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/disk/memfs"
)

// TestCleaningKeepsTheAbortsOfAnUncleanableSegment cleans a log that has no dirty segment, as the
// cleaner does when tombstones expire. The log starts inside a segment that has an open transaction.
// Consumers must still skip the aborted records of that segment, and a later pass must index its keys.
func TestCleaningKeepsTheAbortsOfAnUncleanableSegment(t *testing.T) {
	w := newWorld(t, memfs.New(), nil)
	l := w.openWith(0, 0, 0)
	defer func() { _ = w.d.Close(false, 0) }()
	l.epoch = 1
	l.put("k", "deleted")
	l.put("k", "")
	l.abort()
	l.transact(seglog.NoMarker, "k", "open")
	l.roll()
	l.put("last", "v")
	l.awaitDurable()
	l.setStart(2)
	if _, err := l.clean(l.log.Next()); err != nil {
		t.Fatal(err)
	}
	if cleaned := l.p.cleaned.Load(); cleaned > 2 {
		t.Errorf("the unchanged segment counts as compacted up to offset %d", cleaned)
	}
	want := []seglog.AbortedTxn{{ProducerID: 7, FirstOffset: 2, LastOffset: 3, LastStableOffset: 4}}
	if got, err := l.p.AbortedTransactions(2, l.log.Next()); err != nil || !slices.Equal(got, want) {
		t.Errorf("aborted transactions are %v, want %v: %v", got, want, err)
	}
}
