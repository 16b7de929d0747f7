package logdir

import (
	"testing"

	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/disk/memfs"
)

func TestFirstRecordIsNotAborted(t *testing.T) {
	w := newWorld(t, memfs.New(), nil)
	w.open()
	defer func() { _ = w.d.Close(false, 0) }()
	w.create(1, syncOptions())
	l := w.logs[0]
	for _, marker := range []seglog.Marker{seglog.MarkerAbort, seglog.MarkerCommit, seglog.MarkerAbort} {
		l.transact(seglog.NoMarker, "", "v")
		l.transact(marker, "", "")
	}
	l.awaitDurable()
	for from, want := range []int64{2, 2, 2, -1, -1, -1} {
		if got, err := l.p.FirstRecord(int64(from), 6); err != nil || got.Offset != want {
			t.Errorf("from offset %d: got %+v %v, want offset %d", from, got, err, want)
		}
	}
}

// TestFirstRecordIsNoMarker checks that a consumer with only a transaction marker left has no
// record to read.
func TestFirstRecordIsNoMarker(t *testing.T) {
	w := newWorld(t, memfs.New(), nil)
	w.open()
	defer func() { _ = w.d.Close(false, 0) }()
	w.create(1, syncOptions())
	l := w.logs[0]
	l.transact(seglog.NoMarker, "", "v")
	l.transact(seglog.MarkerCommit, "", "")
	l.awaitDurable()
	if got, err := l.p.FirstRecord(1, 2); err != nil || got.Offset != -1 {
		t.Errorf("from the marker on: %+v %v", got, err)
	}
	l.append(1, 50)
	l.awaitDurable()
	if got, err := l.p.FirstRecord(1, 3); err != nil || got.Offset != 2 || got.Timestamp <= 0 {
		t.Errorf("with a record behind the marker: %+v %v", got, err)
	}
}
