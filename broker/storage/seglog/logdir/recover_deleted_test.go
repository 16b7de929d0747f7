package logdir

import (
	"errors"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/broker/storage/buffer"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/broker/storage/seglog/logdir/durable"
	"github.com/moldau/moldau/broker/storage/seglog/logdir/journal"
	"github.com/moldau/moldau/disk/memfs"
	"github.com/moldau/moldau/disk/vfs"
)

// fewSegments returns a log of three segments, of which all but the last are deleted. moldau.marks
// covers only the first batch.
func fewSegments(t *testing.T, fsys *memfs.FS, journal bool) (*world, *testLog) {
	w := newWorld(t, fsys, func(c *Config) {
		c.DirectFilesMax = 100
		if journal {
			c.DirectFilesMax, c.lazyJournal = -1, false
		}
	})
	w.open()
	if err := fsys.SyncDir("/"); err != nil {
		t.Fatal(err)
	}
	w.drain()
	w.create(1, syncOptions())
	l := w.logs[0]
	l.append(1, 100)
	l.awaitDurable()
	w.checkpoint(false)
	for len(l.p.segments()) < 3 {
		l.append(1, 100)
	}
	l.append(1, 100)
	w.settle()
	return w, l
}

// deleteClosed advances the log start offset to the active segment.
func (l *testLog) deleteClosed() {
	segments := l.log.Segments()
	start := segments[len(segments)-1].Base
	l.log.SetLogStart(start)
	l.w.d.Submit([]Order{
		{P: l.p, Op: seglog.Op{Kind: seglog.OpLogStart, Offset: start}},
		{P: l.p, Op: l.log.Delete(l.log.BelowStart().Bases)},
	})
	l.w.await(func() bool { return l.startDone >= start || l.failed != nil })
	l.w.drain()
}

// logFiles returns the names of the .log files in the partition directory.
func (l *testLog) logFiles(fsys vfs.FS) (names []string) {
	l.w.t.Helper()
	list, err := fsys.List(l.p.path())
	if err != nil {
		l.w.t.Fatal(err)
	}
	for _, info := range list {
		if strings.HasSuffix(info.Name, seglog.LogSuffix) {
			names = append(names, info.Name)
		}
	}
	return names
}

// TestProducersOfDeletedSegments loses power right after the log start offset has moved past whole
// segments, and again during the following recovery. Their producers must stay known, or a late
// retry would be appended twice.
func TestProducersOfDeletedSegments(t *testing.T) {
	for name, journal := range map[string]bool{"files": false, "journal": true} {
		t.Run(name, func(t *testing.T) {
			fsys := memfs.New()
			w, l := fewSegments(t, fsys, journal)
			l.deleteClosed()
			pr := w.guarantees()[0]
			for seed := range uint64(20) {
				rng := rand.New(rand.NewPCG(seed, 9))
				clone := fsys.CrashClone(rng)
				for range 3 {
					cfg := w.cfg
					cfg.FS = clone
					d, err := Open(cfg)
					if err != nil {
						t.Fatal(err)
					}
					st := d.Recovered()[0].State
					if err := pr.producersKnown(st.Producers); err != nil || standing(st) != seglog.Intact {
						t.Fatalf("seed %d: %s, %v", seed, standing(st), err)
					}
					again := clone.CrashClone(rng)
					if _, _, err := d.Adopt(l.id, l.opt); err != nil {
						t.Fatal(err)
					}
					if err := d.Close(false, 0); err != nil {
						t.Fatal(err)
					}
					clone = again
				}
			}
			if err := w.d.Close(false, 0); err != nil {
				t.Fatal(err)
			}
		})
	}
}

// TestDeletedSegmentsWaitForTheMarks checks that deleted segments are removed once the marks list
// their producers, including at a clean shutdown, or without marks if the disk has no space for
// them. At startup, recovery passes the segments below the log start offset to the worker.
func TestDeletedSegmentsWaitForTheMarks(t *testing.T) {
	for _, what := range []string{"marks", "no space", "clean stop", "kill"} {
		t.Run(what, func(t *testing.T) {
			fsys := memfs.New()
			w, l := fewSegments(t, fsys, false)
			l.deleteClosed()
			if have := l.logFiles(fsys); len(have) != 3 {
				t.Fatalf("before: %v", have)
			}
			switch what {
			case "no space":
				fsys.OnCall(func(c memfs.Call) error {
					if strings.Contains(c.Name, journal.MarksFile) {
						return vfs.ErrNoSpace
					}
					return nil
				})
				w.checkpoint(false)
				fsys.OnCall(nil)
			case "marks":
				w.checkpoint(false)
			case "kill":
				if err := w.d.Close(false, 0); err != nil {
					t.Fatal(err)
				}
				n, _ := reopen(t, w)
				n.checkpoint(false)
				w = n
			}
			if err := w.d.Close(what == "clean stop", 0); err != nil {
				t.Fatal(err)
			}
			if have := l.logFiles(fsys); len(have) != 1 {
				t.Errorf("afterwards: %v", have)
			}
		})
	}
}

// TestRestartReusesDeletedSegmentName restarts a log at the base offset of a deleted segment whose
// file still exists. The new file must not be removed.
func TestRestartReusesDeletedSegmentName(t *testing.T) {
	fsys := memfs.New()
	w, l := fewSegments(t, fsys, false)
	old := l.p.segments()[1]
	base := old.base
	l.deleteClosed()
	op := l.log.RestartAt(w.clk.Wall(), base, nil)
	if !l.cut(op, 0) {
		t.Fatal(l.failed)
	}
	for l.log.Next() <= old.end {
		l.append(1, 10)
	}
	w.settle()
	w.checkpoint(false)
	if have, want := l.logFiles(fsys)[0], seglog.FileName(base, seglog.LogSuffix); have != want {
		t.Errorf("%s is the first, want %s", have, want)
	}
	if err := l.verify(l.p, base, l.log.Next(), l.history); err != nil {
		t.Error(err)
	}
	if err := w.d.Close(false, 0); err != nil {
		t.Fatal(err)
	}
}

// TestProducersAfterACutAboveDeletedSegments checks that a truncation voids the marks that covered
// deleted segments, but not their producer state.
func TestProducersAfterACutAboveDeletedSegments(t *testing.T) {
	fsys := memfs.New()
	w, l := fewSegments(t, fsys, false)
	pr := w.guarantees()[0]
	l.append(1, 100)
	w.settle()
	l.deleteClosed()
	w.checkpoint(false)
	if have := l.logFiles(fsys); len(have) != 1 {
		t.Fatalf("%v are there", have)
	}
	l.truncate(pr.durable)
	for seed := range uint64(20) {
		cfg := w.cfg
		cfg.FS = fsys.CrashClone(rand.New(rand.NewPCG(seed, 9)))
		d, err := Open(cfg)
		if err != nil {
			t.Fatal(err)
		}
		if err := pr.producersKnown(d.Recovered()[0].State.Producers); err != nil {
			t.Errorf("seed %d: %v", seed, err)
		}
		if err := d.Close(false, 0); err != nil {
			t.Fatal(err)
		}
	}
	if err := w.d.Close(false, 0); err != nil {
		t.Fatal(err)
	}
}

// TestEpochOfDeletedRecords checks that a log whose records are all deleted reports the leader
// epoch of its last record after any shutdown and any number of kills. Elections compare logs by
// that epoch first.
func TestEpochOfDeletedRecords(t *testing.T) {
	for _, what := range []string{"marks", "kill", "clean stop"} {
		t.Run(what, func(t *testing.T) {
			w, l := fewSegments(t, memfs.New(), false)
			l.epoch = 5
			l.append(1, 100)
			w.d.Submit([]Order{{P: l.p, Op: l.log.Roll(w.clk.Wall())}})
			l.deleteClosed()
			if what == "marks" {
				w.checkpoint(true)
			}
			if err := w.d.Close(what == "clean stop", 0); err != nil {
				t.Fatal(err)
			}
			for start := range 3 {
				next, states := reopen(t, w)
				w = next
				if st := states[l.id]; st.LogStart != l.log.Next() || st.End != st.LogStart || st.Evidence.LastEpoch != 5 {
					t.Errorf("start %d: log from %d to %d, want %d; evidence %+v", start+1, st.LogStart, st.End, l.log.Next(), st.Evidence)
				}
				w.checkpoint(true)
				if err := w.d.Close(false, 0); err != nil {
					t.Fatal(err)
				}
			}
		})
	}
}

// TestEpochOfDeletedRecordsWithAnOldEpochFile covers a leader epoch file that lacks the epoch of the last
// deleted records. The file is not synced, so a power loss may leave it in that state.
func TestEpochOfDeletedRecordsWithAnOldEpochFile(t *testing.T) {
	t.Run("segments", func(t *testing.T) { oldEpochFile(t, false) })
	t.Run("marks of an empty log", func(t *testing.T) { oldEpochFile(t, true) })
}

// oldEpochFile deletes all records and restores an old leader epoch file. If marked is set, the marks are
// written after the log start offset has moved, but before the roll.
func oldEpochFile(t *testing.T, marked bool) {
	fsys := memfs.New()
	w, l := fewSegments(t, fsys, false)
	old := l.log.Epochs().Entries()
	l.epoch = 5
	l.append(1, 100)
	if end := l.log.Next(); marked {
		w.settle()
		l.log.SetLogStart(end)
		w.d.Submit([]Order{{P: l.p, Op: seglog.Op{Kind: seglog.OpLogStart, Offset: end}}})
		w.await(func() bool { return l.startDone >= end })
		w.checkpoint(true)
	}
	l.roll()
	l.deleteClosed()
	files := durable.Files{FS: fsys}
	if err := errors.Join(w.d.Close(false, 0), files.ReplaceEpochs(l.p.path(), old)); err != nil {
		t.Fatal(err)
	}
	for start := range 3 {
		next, states := reopen(t, w)
		w = next
		if st := states[l.id]; st.End != st.LogStart || st.Evidence.LastEpoch != 5 {
			t.Errorf("start %d: log from %d to %d; evidence %+v", start+1, st.LogStart, st.End, st.Evidence)
		}
		w.checkpoint(true)
		if err := w.d.Close(false, 0); err != nil {
			t.Fatal(err)
		}
	}
}

// TestJournalDoesNotRecreateADeletedSegment loses power after all records were deleted. The file of the
// empty segment is lost, and the journal still has the last batch of the removed segment, but not its first.
func TestJournalDoesNotRecreateADeletedSegment(t *testing.T) {
	fsys := memfs.New()
	w, l := fewSegments(t, fsys, true)
	defer func() { _ = w.d.Close(false, 0) }()
	l.roll()
	l.append(1, 100)
	w.settle()
	w.checkpoint(true)
	l.epoch = 5
	l.append(1, 100)
	w.settle()
	w.checkpoint(false)
	end := l.roll()
	l.deleteClosed()
	w.drain()
	clone := fsys.Clone()
	for _, name := range l.logFiles(clone) {
		if err := clone.Remove(l.p.path() + "/" + name); err != nil {
			t.Fatal(err)
		}
	}
	cfg := w.cfg
	cfg.FS = clone
	for start := range 2 {
		d, err := Open(cfg)
		if err != nil {
			t.Fatal(err)
		}
		st := d.Recovered()[0].State
		if len(st.Segments) != 1 || st.Segments[0].Base != end || st.End != end || st.Evidence.LastEpoch != 5 || standing(st) != seglog.Intact {
			t.Errorf("start %d: want an empty log at offset %d after epoch 5, got %+v", start+1, end, st)
		}
		if err := errors.Join(w.guarantees()[0].producersKnown(st.Producers), d.Close(false, 0)); err != nil {
			t.Error(err)
		}
	}
}

// TestRestoredSegmentDoesNotHideLaterProducers covers a power loss that restores only the first of the
// deleted segments, after a truncation has made the marks' resume point invalid.
func TestRestoredSegmentDoesNotHideLaterProducers(t *testing.T) {
	fsys := memfs.New()
	w, l := fewSegments(t, fsys, false)
	defer func() { _ = w.d.Close(false, 0) }()
	for len(l.p.segments()) < 5 {
		l.append(1, 100)
	}
	l.append(1, 100)
	w.settle()
	first := l.p.segments()[0].Name(seglog.LogSuffix)
	data, err := vfs.ReadFile(fsys, first, 1<<20)
	if err != nil {
		t.Fatal(err)
	}
	l.deleteClosed()
	w.checkpoint(true)
	w.drain()
	l.truncate(l.log.Next() - 1)
	cfg := w.cfg
	clone := fsys.Clone()
	for _, name := range l.logFiles(clone) { // the power loss also removes the unsynced snapshots
		_ = clone.Remove(l.p.path() + "/" + strings.TrimSuffix(name, seglog.LogSuffix) + seglog.SnapshotSuffix)
	}
	if cfg.FS = clone; len(l.logFiles(clone)) != 1 {
		t.Fatalf("the log has the files %v", l.logFiles(clone))
	}
	if err := durable.AppendTo(clone, first, data, 0, true); err != nil {
		t.Fatal(err)
	}
	d, err := Open(cfg)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = d.Close(false, 0) }()
	if got, want := len(d.Recovered()[0].State.Producers), len(l.log.Producers().Entries()); got != want {
		t.Errorf("recovery finds %d of %d producers", got, want)
	}
}

// TestTruncatedProducerAfterAGapInDeletedSegments truncates all batches of a producer that the marks list.
// Only the last deleted segment has its earlier batch, and the segment before that one is missing.
func TestTruncatedProducerAfterAGapInDeletedSegments(t *testing.T) {
	fsys := memfs.New()
	w, l := fewSegments(t, fsys, false)
	defer func() { _ = w.d.Close(false, 0) }()
	for producerAt(l.log.Next()-2) == producerAt(l.log.Next()-1) {
		l.append(1, 100)
	}
	missing := l.p.segments()[1].Name(seglog.LogSuffix)
	base := l.roll()
	for producerAt(l.log.Next()) == producerAt(base) {
		l.append(1, 100)
	}
	w.settle()
	w.checkpoint(true)
	w.drain()
	l.truncate(base)
	l.deleteClosed()
	clone := fsys.Clone()
	if err := clone.Remove(missing); err != nil {
		t.Fatal(err)
	}
	_, states := reopenOn(t, w, clone)
	got := states[l.id].Producers
	if e := entryOf(got, producerAt(base)); e == nil || e.LastOffset != base-1 || entryOf(got, producerAt(0)) == nil {
		t.Errorf("recovery finds the producers %+v below offset %d", got, base)
	}
}

// The scan after a gap starts from a snapshot, if there is one, which has only a producer's last batch.
func TestProducerWithinAGapInDeletedSegments(t *testing.T) {
	const id = 7
	for _, truncated := range []bool{false, true} {
		fsys := memfs.New()
		w, l := fewSegments(t, fsys, false)
		write := func(from, to int32) {
			for sequence := from; sequence < to; sequence++ {
				var b batch.Builder
				b.Reset(batch.BuilderOptions{Producer: &batch.Producer{ID: id, BaseSequence: sequence}})
				_ = b.Append(batch.NewRecord{Timestamp: w.clk.Wall()})
				data, _ := b.Build(batch.NewCodecs(batch.Limits{}))
				h, _ := batch.ParseHeader(data)
				w.d.Submit([]Order{{P: l.p, Op: l.log.Append(w.clk.Wall(), seglog.BatchOf(&h), l.epoch, buffer.Own(data))}})
				l.awaitWritten()
			}
		}
		missing := []string{seglog.FileName(l.roll(), seglog.LogSuffix)}
		write(0, 3)
		afterGap := l.roll()
		l.append(1, 100)
		end := l.roll()
		l.append(1, 100)
		if truncated { // the marks lose all of the producer's batches
			end++
			write(3, 10)
			missing = append(missing, seglog.FileName(afterGap, seglog.SnapshotSuffix))
		}
		w.settle()
		w.checkpoint(true)
		w.drain()
		l.truncate(end)
		l.deleteClosed()
		clone := fsys.Clone()
		for _, name := range missing {
			if err := clone.Remove(l.p.path() + "/" + name); err != nil {
				t.Fatal(err)
			}
		}
		_, states := reopenOn(t, w, clone)
		if e := entryOf(states[l.id].Producers, id); e == nil || e.LastOffset != afterGap-1 || !truncated && len(e.Earlier) != 2 {
			t.Errorf("truncated %t: recovery finds the producer %+v", truncated, e)
		}
		_ = w.d.Close(false, 0)
	}
}

// TestCoordinatorEpochOfADeletedMarker loses power after a truncation has voided the resume point. The
// first segment has no snapshot, so only the marks know the coordinator that wrote the deleted marker.
func TestCoordinatorEpochOfADeletedMarker(t *testing.T) {
	t.Run("in the first segment", func(t *testing.T) { checkCoordinatorEpoch(t, false) })
	t.Run("after a deleted segment that still has its file", func(t *testing.T) { checkCoordinatorEpoch(t, true) })
}

func checkCoordinatorEpoch(t *testing.T, deleteLater bool) {
	fsys := memfs.New()
	w := newWorld(t, fsys, nil)
	l := w.openWith(0, 0, 0)
	defer func() { _ = w.d.Close(false, 0) }()
	l.transact(seglog.MarkerAbort, "", "")
	base := l.roll()
	bases := []int64{base}
	w.settle()
	l.deleteClosed()
	if deleteLater {
		l.append(1, 50)
		base = l.roll()
		bases = append(bases, base)
	}
	l.transact(seglog.NoMarker, "", "open")
	l.append(1, 50)
	w.settle()
	w.checkpoint(true)
	w.drain()
	l.truncate(base + 1)
	if deleteLater {
		l.deleteClosed()
		w.settle()
	}
	for _, b := range bases {
		_ = fsys.Remove(l.p.path() + "/" + seglog.FileName(b, seglog.SnapshotSuffix)) // a deletion may have removed it
	}
	if err := errors.Join(fsys.SyncDir(l.p.path()), fsys.SyncDir("/")); err != nil {
		t.Fatal(err)
	}
	cfg := w.cfg
	cfg.FS = fsys.CrashClone(rand.New(rand.NewPCG(1, 9)))
	d, err := Open(cfg)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = d.Close(false, 0) }()
	got := d.Recovered()[0].State.Producers
	if i := slices.IndexFunc(got, func(e seglog.ProducerEntry) bool { return e.FirstTxnOffset == base }); i < 0 || got[i].CoordinatorEpoch != 1 {
		t.Errorf("the producers are %+v, want an open transaction with coordinator epoch 1", got)
	}
}
