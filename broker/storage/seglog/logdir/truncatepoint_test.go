package logdir

import (
	"cmp"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/disk/faultfs"
	"github.com/moldau/moldau/disk/memfs"
)

// TestCutReadsLittle checks that truncating the last batch reads only a few headers, however large
// the segment is.
func TestCutReadsLittle(t *testing.T) {
	w := newWorld(t, memfs.New(), nil)
	disk := faultfs.New(w.fs, w.clk)
	w.cfg.FS = disk
	l := w.openWith(0, 0, 0)
	l.log = seglog.NewLog(seglog.DefaultConfig(), EmptyState(w.clk.Wall()))
	for range 300 {
		l.append(1, 2000)
	}
	l.awaitDurable()
	disk.Add(faultfs.Rule{Ops: []faultfs.Op{faultfs.OpRead}, Pattern: "*" + seglog.LogSuffix, Nth: 10, Err: errDisk})
	l.truncate(l.log.Next() - 1)
	if l.failed != nil {
		t.Fatalf("ten reads and more: %v", l.failed.Err)
	}
	if err := w.d.Close(false, 0); err != nil {
		t.Fatal(err)
	}
}

// TestIndexSummaryMatchesHeaders checks that for any truncation point and any timestamps, the
// indexes plus the headers after their last entries give the same summary as all headers.
func TestIndexSummaryMatchesHeaders(t *testing.T) {
	indexed := 0
	for seed := range uint64(20) {
		rng := rand.New(rand.NewPCG(seed, 0))
		w := newWorld(t, memfs.New(), nil)
		l := w.openWith(0, 0, 0)
		cfg := testLogConfig()
		cfg.SegmentBytes = 1 << 20
		l.log = seglog.NewLog(cfg, EmptyState(w.clk.Wall()))
		for range 3 {
			for range 40 {
				w.clk.JumpWall(time.Duration(rng.IntN(61)-30) * time.Millisecond)
				l.append(1+rng.IntN(3), rng.IntN(200))
			}
			if rng.IntN(2) == 0 {
				if err := l.p.segments()[0].flushIndexes(w.fs, false); err != nil {
					t.Fatal(err)
				}
			}
			indexed += checkSummaries(t, l)
			l.truncate(l.history[20+rng.IntN(20)].first)
		}
		if err := w.d.Close(false, 0); err != nil {
			t.Fatal(err)
		}
	}
	if indexed == 0 {
		t.Error("all headers were read each time")
	}
}

// checkSummaries compares both methods at each batch of the log's only segment. It returns the
// number of batches for which the indexes were used.
func checkSummaries(t *testing.T, l *testLog) (indexed int) {
	t.Helper()
	s := l.p.segments()[0]
	f, err := s.acquire(l.w.d.files)
	if err != nil {
		t.Fatal(err)
	}
	defer s.release()
	size, now := int64(0), l.w.clk.Wall()
	want := seglog.EmptySegment(s.base, now)
	for _, b := range l.history {
		head := make([]byte, batch.HeaderSize)
		_, err := f.ReadAt(head, size)
		h, bad := batch.ParseHeader(head)
		if err := cmp.Or(err, bad); err != nil {
			t.Fatal(err)
		}
		want.AddBatch(&h)
		size += int64(len(b.data))
		r := s.reader(l.w.d.files, f, size)
		if part, err := r.IndexedPart(now); err != nil {
			t.Errorf("up to position %d: %v", size, err)
		} else if part.Size > 0 {
			indexed++
		}
		r = s.reader(l.w.d.files, f, size)
		got, next, err := r.Summarize(now)
		if err != nil {
			t.Fatal(err)
		}
		// The headers have no information about index entries.
		want.IndexEntries, want.TimeEntries, want.SinceIndex, want.IndexedTimestamp = got.IndexEntries, got.TimeEntries, got.SinceIndex, got.IndexedTimestamp
		if got != want || next != b.last+1 {
			t.Errorf("up to position %d, offset %d: %+v up to %d, want %+v", size, b.last, got, next, want)
		}
	}
	return indexed
}

// TestIndexSummaryAfterAKill checks that the largest timestamp has its time index entry even if a
// kill lost the entry from memory or came between the writes of the two indexes.
func TestIndexSummaryAfterAKill(t *testing.T) {
	for _, between := range []bool{false, true} {
		w := newWorld(t, memfs.New(), nil)
		disk := faultfs.New(w.fs, w.clk)
		w.cfg.FS = disk
		l := w.openWith(0, 0, 0)
		cfg := testLogConfig()
		cfg.SegmentBytes = 1 << 20
		l.log = seglog.NewLog(cfg, EmptyState(w.clk.Wall()))
		add := func(later time.Duration) {
			w.clk.JumpWall(later)
			for range 4 {
				l.append(1, 3000)
			}
			w.clk.JumpWall(-later)
		}
		add(0)
		s := l.p.segments()[0]
		if err := s.flushIndexes(disk, false); err != nil {
			t.Fatal(err)
		}
		add(time.Hour)
		if between {
			add(0)
			add(2 * time.Hour)
			disk.Add(faultfs.Rule{Ops: []faultfs.Op{faultfs.OpWrite}, Pattern: "*" + seglog.TimeIndexSuffix, Err: errDisk})
			if err := s.flushIndexes(disk, false); err == nil {
				t.Fatal("the time index was written")
			}
		}
		w.checkpoint(false)
		add(0)
		l.awaitDurable()
		if err := w.d.Close(false, 0); err != nil {
			t.Fatal(err)
		}
		w.cfg.FS = w.fs
		n, _ := reopen(t, w)
		if checkSummaries(t, n.logs[0]) == 0 {
			t.Error("all headers were read each time")
		}
		if err := n.d.Close(false, 0); err != nil {
			t.Fatal(err)
		}
	}
}
