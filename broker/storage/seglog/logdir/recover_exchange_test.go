package logdir

import (
	"slices"
	"testing"

	"github.com/moldau/moldau/broker/storage/seglog"
)

// cleanedOnce returns a log whose first segment has an aborted transaction and was just exchanged.
func cleanedOnce(t *testing.T) *sequence {
	t.Helper()
	s := newSequence(t, 0)
	l := s.l
	l.abort()
	l.put("k", "old", "k", "new")
	l.roll()
	l.put("last", "v")
	l.awaitDurable()
	if r, err := l.clean(l.log.Next()); err != nil || r.Exchanges != 1 {
		t.Fatalf("%+v: %v", r, err)
	}
	return s
}

// TestPowerLossInTheNextCleaning loses power while the cleaner writes the transaction index of a segment
// for the second time. Recovery must not finish the first exchange with that empty file.
func TestPowerLossInTheNextCleaning(t *testing.T) {
	s := cleanedOnce(t)
	l := s.l
	want, err := l.p.AbortedTransactions(0, l.log.Next())
	if err != nil || len(want) != 1 {
		t.Fatalf("the aborted transactions are %v: %v", want, err)
	}
	v, err := l.p.View()
	if err != nil {
		t.Fatal(err)
	}
	next, err := v.Create(0, 300)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := next.finish(); err != nil {
		t.Fatal(err)
	}
	for seed := range uint64(32) {
		if got, err := l.afterPowerLoss(seed); err != nil || !slices.Equal(got, want) {
			t.Fatalf("seed %d: the aborted transactions are %v, want %v: %v", seed, got, want, err)
		}
	}
}

// TestIndexIsRebuiltTwice recovers an exchanged segment with an incomplete time index. The active segment
// is missing, so recovery then scans the whole log.
func TestIndexIsRebuiltTwice(t *testing.T) {
	s := cleanedOnce(t)
	l, clone := s.l, s.fs.Clone()
	f, err := clone.Open(l.p.segments()[0].Name(seglog.TimeIndexSuffix))
	if err != nil || f.Truncate(1) != nil || f.Close() != nil {
		t.Fatalf("cannot truncate the time index: %v", err)
	}
	s.removeFiles(clone, l.logFiles(clone)[1:])
	if _, states := reopenOn(t, s.w, clone); standing(states[l.id]) != seglog.Damaged {
		t.Errorf("the log is recovered as %+v", states[l.id])
	}
}
