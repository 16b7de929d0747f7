package logdir

import (
	"math"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/broker/storage/buffer"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/broker/storage/seglog/logdir/durable"
	"github.com/moldau/moldau/broker/storage/seglog/logdir/journal"
	"github.com/moldau/moldau/disk/memfs"
	"github.com/moldau/moldau/disk/vfs"
	"github.com/moldau/moldau/internal/protocol/mirrorapi"
)

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// write appends a batch or a marker of a producer, and returns its description. Producers with an odd
// id are transactional.
func (l *testLog) write(by batch.Producer, marker seglog.Marker) seglog.Batch {
	l.w.t.Helper()
	one := batch.NewRecord{Timestamp: l.log.Next(), Key: []byte("key"), Value: make([]byte, 100)}
	if marker != seglog.NoMarker {
		by.BaseSequence = -1
		one.Key, one.Value = []byte{0, 0, 0, byte(marker - seglog.MarkerAbort)}, []byte{0, 0, 0, 0, 0, byte(by.Epoch)}
	}
	b := batch.NewBuilder(batch.BuilderOptions{Producer: &by, Transactional: by.ID%2 == 1, Control: marker != seglog.NoMarker})
	must(l.w.t, b.Append(one))
	raw, err := b.Build(nil)
	must(l.w.t, err)
	h, _, _, err := batch.Next(raw)
	must(l.w.t, err)
	info, err := seglog.ReadBatch(&h, raw)
	must(l.w.t, err)
	info.BaseOffset = l.log.Next()
	l.w.d.Submit([]Order{{P: l.p, Op: l.log.Append(l.w.clk.Wall(), info, l.epoch, buffer.Own(raw))}})
	l.awaitWritten()
	return info
}

// commitAll moves the high watermark to the end of the log.
func (l *testLog) commitAll() {
	l.p.SetHighWatermark(l.log.Next())
	l.log.Producers().HighWatermark(l.log.Next())
}

// lastBatches reduces entries to the state that a producer snapshot has.
func lastBatches(entries []seglog.ProducerEntry) []seglog.ProducerEntry {
	for i := range entries {
		e := &entries[i]
		e.Earlier, e.Reopens, e.Marker, e.Timestamp = nil, nil, 0, 0
	}
	return entries
}

// checkProducers compares the producer state of the state machine and of the disk worker with the result
// of appending the batches.
func (l *testLog) checkProducers(batches []seglog.Batch) {
	l.w.t.Helper()
	table := seglog.NewProducerTable(0, nil)
	for i := range batches {
		table.Append(&batches[i])
	}
	want := lastBatches(table.Entries())
	v, err := l.p.View()
	must(l.w.t, err)
	worker, err := v.Producers()
	must(l.w.t, err)
	for _, got := range [][]seglog.ProducerEntry{l.log.Producers().Entries(), worker} {
		if !reflect.DeepEqual(lastBatches(got), want) {
			l.w.t.Fatalf("at offset %d the producers are\n%+v, want\n%+v", l.log.Next(), got, want)
		}
	}
}

// TestTruncationRestoresProducers truncates random logs anywhere, also below the high watermark and after a
// restart.
func TestTruncationRestoresProducers(t *testing.T) {
	for seed := range uint64(40) {
		rng := rand.New(rand.NewPCG(seed, 0))
		w := newWorld(t, memfs.New(), nil)
		l := w.openWith(0, 0, 0)
		var batches []seglog.Batch
		for range 4 {
			for range 1 + rng.IntN(40) {
				batches = append(batches, l.writeRandom(rng))
			}
			if rng.IntN(3) == 0 {
				l.awaitDurable()
				must(t, w.d.Close(rng.IntN(2) == 0, 0))
				w, _ = reopen(t, w)
				l = w.logs[0]
			}
			batches = batches[:1+rng.IntN(len(batches))]
			l.truncate(int64(len(batches)))
			l.checkProducers(batches)
		}
		_, states := reopenClone(t, w)
		got, want := lastBatches(states[l.id].Producers), lastBatches(l.log.Producers().Entries())
		if len(got)+len(want) > 0 && !reflect.DeepEqual(got, want) {
			t.Fatalf("seed %d: the recovered producers are\n%+v, want\n%+v", seed, got, want)
		}
		must(t, w.d.Close(false, 0))
	}
}

// writeRandom appends a valid batch or marker of one of four producers.
func (l *testLog) writeRandom(rng *rand.Rand) seglog.Batch {
	if rng.IntN(100) == 0 {
		return l.write(batch.Producer{ID: mirrorapi.ResetProducerID}, seglog.MarkerAbort)
	}
	by, marker := batch.Producer{ID: rng.Int64N(4)}, seglog.NoMarker
	e := entryOf(l.log.Producers().Entries(), by.ID)
	if e != nil {
		by.Epoch, by.BaseSequence = e.Epoch, e.LastSequence+1
	}
	if by.ID%2 == 1 && rng.IntN(3) == 0 {
		marker = seglog.MarkerAbort + seglog.Marker(rng.IntN(2))
	}
	if (by.ID%2 == 0 || marker != seglog.NoMarker) && rng.IntN(4) == 0 {
		by.Epoch, by.BaseSequence = by.Epoch+1, 0
	}
	if rng.IntN(8) == 0 {
		l.commitAll()
	}
	return l.write(by, marker)
}

// withAbort returns a log with a committed abort marker of producer 7 at offset 2. Its transaction begins at
// offset 1.
func withAbort(t *testing.T) *testLog {
	l := newWorld(t, memfs.New(), nil).openWith(0, 0, 0)
	t.Cleanup(func() { _ = l.w.d.Close(false, 0) }) // in case the test has not closed it
	l.write(batch.Producer{ID: 2}, seglog.NoMarker)
	l.write(batch.Producer{ID: 7}, seglog.NoMarker)
	l.write(batch.Producer{ID: 7, Epoch: 1}, seglog.MarkerAbort)
	l.commitAll()
	return l
}

// checkReopened truncates the marker of withAbort, and checks that its transaction is open until the next
// marker aborts it again.
func (l *testLog) checkReopened() {
	t := l.w.t
	t.Helper()
	l.truncate(2)
	first := l.log.Producers().FirstUnstable()
	if first != 1 {
		t.Fatalf("the first unstable offset is %d, want 1", first)
	}
	l.write(batch.Producer{ID: 7, Epoch: 1}, seglog.MarkerAbort)
	aborted, err := l.p.AbortedTransactions(0, 3)
	if err != nil || len(aborted) != 1 || aborted[0].FirstOffset != 1 {
		t.Errorf("the aborted transactions are %+v: %v", aborted, err)
	}
}

func TestTruncationReopensATransactionOfAnExpiredProducer(t *testing.T) {
	l := withAbort(t)
	l.log.Producers().Expire(math.MaxInt64, 3)
	l.w.d.Submit([]Order{{P: l.p, Op: seglog.Op{Kind: seglog.OpExpire, Wall: math.MaxInt64, Offset: 3}}})
	must(t, l.w.d.Close(true, 0))
	w, _ := reopen(t, l.w)
	w.logs[0].checkReopened()
	if n := w.logs[0].log.Producers().Len(); n != 1 {
		t.Errorf("the log has %d producers, although one has expired", n)
	}
}

func TestTruncationReopensAnAbortedTransactionOfACorruptLog(t *testing.T) {
	l := withAbort(t)
	f, err := l.w.fs.Open(l.p.segments()[0].Name(seglog.LogSuffix))
	must(t, err)
	_, err = f.WriteAt([]byte{0xff}, 100)
	must(t, err)
	must(t, f.Close())
	l.checkReopened()
}

// TestTruncationOfACorruptLogRecognizesARetry truncates all cached batches of a producer. Its batch at
// offset 1 stays, and a hole precedes or hides it.
func TestTruncationOfACorruptLogRecognizesARetry(t *testing.T) {
	for corrupt, want := range []seglog.Verdict{seglog.Duplicate, seglog.OutOfOrder} {
		l := newWorld(t, memfs.New(), nil).openWith(0, 0, 0)
		var last seglog.Batch
		for sequence := range int32(8) {
			last = l.write(batch.Producer{ID: 2, BaseSequence: sequence}, seglog.NoMarker)
		}
		l.awaitDurable()
		f, err := l.w.fs.Open(l.p.segments()[0].Name(seglog.LogSuffix))
		must(t, err)
		_, err = f.WriteAt([]byte{0xff}, int64(corrupt)*last.Size+100)
		must(t, err)
		must(t, f.Close())
		l.truncate(2)
		retry := l.log.Producers().Check(&seglog.Batch{ProducerID: 2, BaseSequence: 1}, true)
		next := l.log.Producers().Check(&seglog.Batch{ProducerID: 2, BaseSequence: 2}, true)
		if retry.Verdict != want || next.Verdict != seglog.Accept {
			t.Errorf("with a hole at offset %d, the retry gets %+v and the next batch gets %+v", corrupt, retry, next)
		}
		must(t, l.w.d.Close(false, 0))
	}
}

// TestTruncationOfANewEpochInACorruptLogRepeatsNoBatch truncates the first batch of a producer's new epoch. The
// last batch of its old epoch is at offset 2, and a hole precedes or hides it.
func TestTruncationOfANewEpochInACorruptLogRepeatsNoBatch(t *testing.T) {
	for _, hole := range []int64{0, 2} {
		l := newWorld(t, memfs.New(), nil).openWith(0, 0, 0)
		for sequence := range int32(3) {
			l.write(batch.Producer{ID: 2, BaseSequence: sequence}, seglog.NoMarker)
		}
		last := l.write(batch.Producer{ID: 2, Epoch: 1}, seglog.NoMarker)
		l.awaitDurable()
		f, err := l.w.fs.Open(l.p.segments()[0].Name(seglog.LogSuffix))
		must(t, err)
		_, err = f.WriteAt([]byte{0xff}, hole*last.Size+100)
		must(t, err)
		must(t, f.Close())
		l.truncate(3)
		retry := l.log.Producers().Check(&seglog.Batch{ProducerID: 2, BaseSequence: 2}, true)
		next := l.log.Producers().Check(&seglog.Batch{ProducerID: 2, ProducerEpoch: 1}, true)
		if retry.Verdict == seglog.Accept || (retry.Verdict == seglog.Duplicate) != (hole == 0) || next.Verdict != seglog.Accept {
			t.Errorf("with a hole at offset %d, the retry gets %+v and the next batch gets %+v", hole, retry, next)
		}
		must(t, l.w.d.Close(false, 0))
	}
}

// TestReplayIgnoresATransactionThatWasCleaned starts a replay at a snapshot with an open transaction whose
// records and marker the cleaner has removed.
func TestReplayIgnoresATransactionThatWasCleaned(t *testing.T) {
	w := newWorld(t, memfs.New(), nil)
	l := w.openWith(0, 0, 0)
	defer w.d.Close(false, 0)
	l.write(batch.Producer{ID: 7}, seglog.NoMarker)
	for i := range 3 { // the cleaner does not merge the segments
		l.epoch = 1
		l.put(strings.Repeat("k", i+1), strings.Repeat("v", 1200))
		if i == 1 {
			l.write(batch.Producer{ID: 7}, seglog.MarkerAbort)
			l.write(batch.Producer{ID: 2}, seglog.NoMarker)
			l.write(batch.Producer{ID: 7, BaseSequence: 1}, seglog.NoMarker)
			l.write(batch.Producer{ID: 7}, seglog.MarkerCommit)
		}
	}
	l.awaitDurable()
	for range 3 {
		_, err := l.clean(l.log.Next())
		must(t, err)
		w.clk.Advance(2e9)
	}
	if !l.cut(seglog.Op{Kind: seglog.OpTruncate, Offset: 5}, 5) {
		t.Fatal(l.failed.Err)
	}
	if x := l.last.Producers; l.last.UpTo != 5 || slices.ContainsFunc(x.Entries, func(e seglog.ProducerEntry) bool { return e.FirstTxnOffset >= 0 }) {
		t.Errorf("the truncation to %d restores %+v", l.last.UpTo, x)
	}
}

// slowSnapshots blocks the search for a producer snapshot until resume is closed.
type slowSnapshots struct {
	vfs.FS
	reading, resume chan struct{}
}

func (f *slowSnapshots) Stat(name string) (vfs.Info, error) {
	if strings.Contains(name, seglog.RestartProducersPrefix) {
		f.reading <- struct{}{}
		<-f.resume
	}
	return f.FS.Stat(name)
}

// TestReplayDoesNotBlockOtherLogs appends to another log while a replay waits for the disk.
func TestReplayDoesNotBlockOtherLogs(t *testing.T) {
	fsys := &slowSnapshots{FS: memfs.New(), reading: make(chan struct{}, 1), resume: make(chan struct{})}
	w := newWorld(t, fsys, nil)
	l := w.openWith(1, 1, 10)
	defer w.d.Close(false, 0)
	w.create(1, syncOptions())
	l.roll()
	l.write(batch.Producer{ID: 7}, seglog.NoMarker)
	l.write(batch.Producer{ID: 7}, seglog.MarkerAbort)
	l.commitAll()
	var other sync.WaitGroup
	other.Go(func() {
		<-fsys.reading
		w.logs[1].append(1, 10)
		w.logs[1].awaitDurable()
		close(fsys.resume)
	})
	l.truncate(2)
	other.Wait()
	if first := l.log.Producers().FirstUnstable(); first != 1 {
		t.Errorf("the first unstable offset is %d, want 1", first)
	}
}

// TestRestartOnAFullDiskKeepsTheProducers restarts a log while there is no space for its producer
// state. The restart must free the old log's space, and complete only when the state is durable.
func TestRestartOnAFullDiskKeepsTheProducers(t *testing.T) {
	w, fsys := onFullDisk(t, 1)
	defer w.d.Close(false, 0)
	l := w.logs[0]
	var removed atomic.Bool
	var failuresLeft atomic.Int32
	failuresLeft.Store(6) // other writers take the freed space at first
	fsys.SetCapacity(1 << 30)
	fsys.OnCall(func(c memfs.Call) error {
		switch {
		case c.Op == memfs.OpRemove && strings.HasSuffix(c.Name, seglog.LogSuffix):
			removed.Store(true)
		case c.Op != memfs.OpCreate:
		case strings.Contains(c.Name, journal.MarksFile):
			return vfs.ErrNoSpace
		case strings.Contains(c.Name, seglog.RestartProducersPrefix) && (!removed.Load() || failuresLeft.Add(-1) >= 0):
			return vfs.ErrNoSpace
		}
		return nil
	})
	producers := seglog.NewProducerTable(0, nil)
	producers.Append(&seglog.Batch{ProducerID: 7, BaseOffset: 99})
	ticked := w.tick()
	completed := l.cut(l.log.RestartAt(w.clk.Wall(), 100, producers.Entries()), 0)
	ticked()
	if !completed {
		t.Fatal(l.failed.Err)
	}
	_, states := reopenOn(t, w, fsys.Clone())
	if st := states[l.id]; st.End != 100 || len(st.Producers) != 1 || st.Producers[0].ProducerID != 7 {
		t.Errorf("after a kill the log ends at %d with the producers %+v, want 100 and producer 7", st.End, st.Producers)
	}
}

// TestElectableRestartWaitsForSpace checks that an electable replica keeps its old log while there is
// no space for its producer state.
func TestElectableRestartWaitsForSpace(t *testing.T) {
	const failures = 6
	w, fsys := onFullDisk(t, 1)
	defer w.d.Close(false, 0)
	l := w.logs[0]
	var attempts atomic.Int32
	fsys.SetCapacity(1 << 30)
	fsys.OnCall(func(c memfs.Call) error {
		switch {
		case c.Op == memfs.OpCreate && strings.Contains(c.Name, seglog.RestartProducersPrefix) && attempts.Add(1) <= failures:
			return vfs.ErrNoSpace
		case c.Op == memfs.OpRemove && strings.HasSuffix(c.Name, seglog.LogSuffix) && attempts.Load() <= failures:
			t.Errorf("%s is removed before the producer state is written", c.Name)
		}
		return nil
	})
	producers := seglog.NewProducerTable(0, nil)
	producers.Append(&seglog.Batch{ProducerID: 7, BaseOffset: 99})
	op := l.log.RestartAt(w.clk.Wall(), 100, producers.Entries())
	op.Electable = true
	defer w.tick()()
	if !l.cut(op, 0) {
		t.Fatal(l.failed.Err)
	}
}

// fullUntil leaves no space for moldau.marks, and none for a producer file until freed accepts a call.
func fullUntil(fsys *memfs.FS, freed func(memfs.Call) bool) (attempts chan struct{}) {
	var hasSpace atomic.Bool
	attempts = make(chan struct{}, 1)
	fsys.OnCall(func(c memfs.Call) error {
		switch {
		case freed(c):
			hasSpace.Store(true)
		case c.Op != memfs.OpCreate:
		case strings.Contains(c.Name, journal.MarksFile):
			return vfs.ErrNoSpace
		case strings.Contains(c.Name, seglog.RestartProducersPrefix) && !hasSpace.Load():
			select {
			case attempts <- struct{}{}:
			default:
			}
			return vfs.ErrNoSpace
		}
		return nil
	})
	return attempts
}

func emptiesIndex(c memfs.Call) bool {
	return c.Op == memfs.OpTruncate && strings.HasSuffix(c.Name, seglog.TimeIndexSuffix)
}

// TestElectableRestartEndsItsWait restarts a log whose own files have the only space that can be freed.
func TestElectableRestartEndsItsWait(t *testing.T) {
	removesLog := func(c memfs.Call) bool { return c.Op == memfs.OpRemove && strings.HasSuffix(c.Name, seglog.LogSuffix) }
	for _, how := range []string{"indexes", "leaves the ISR"} {
		t.Run(how, func(t *testing.T) {
			fsys := memfs.New()
			w, l := fewSegments(t, fsys, false)
			defer w.d.Close(false, 0)
			w.drain()
			if how == "indexes" {
				fullUntil(fsys, emptiesIndex)
			} else {
				attempts := fullUntil(fsys, removesLog)
				go func() {
					<-attempts
					l.p.SetElectable(false)
				}()
			}
			producers := seglog.NewProducerTable(0, nil)
			producers.Append(&seglog.Batch{ProducerID: 7, BaseOffset: 999})
			op := l.log.RestartAt(w.clk.Wall(), 1000, producers.Entries())
			op.Electable = true
			defer w.tick()()
			if !l.cut(op, 0) {
				t.Fatal(l.failed.Err)
			}
		})
	}
}

// TestDeletionFromAFullDiskKeepsTheProducers loses power after a full disk has removed deleted segments
// without new marks. The log start offset then moves past one more segment.
func TestDeletionFromAFullDiskKeepsTheProducers(t *testing.T) {
	fsys := memfs.New()
	w, l := fewSegments(t, fsys, false)
	defer w.d.Close(false, 0)
	l.write(batch.Producer{ID: 1 << 40}, seglog.NoMarker)
	l.roll()
	l.append(1, 100)
	w.settle()
	fullUntil(fsys, func(memfs.Call) bool { return false })
	l.deleteClosed()
	w.checkpoint(false)
	if have := l.logFiles(fsys); len(have) != 4 {
		t.Errorf("without any space, the log has the files %v", have)
	}
	fullUntil(fsys, func(c memfs.Call) bool { return strings.Contains(c.Name, seglog.RestartProducersPrefix) })
	w.checkpoint(false)
	if have := l.logFiles(fsys); len(have) != 1 {
		t.Errorf("with space for the producers, the log has the files %v", have)
	}
	for range 2 {
		image := fsys.Clone()
		for _, s := range l.log.Segments() { // snapshots are not synced
			must(t, durable.IgnoreMissing(image.Remove(l.p.path()+"/"+seglog.FileName(s.Base, seglog.SnapshotSuffix))))
		}
		cfg := w.cfg
		cfg.FS = image
		d, err := Open(cfg)
		must(t, err)
		if st := d.Recovered()[0].State; entryOf(st.Producers, 1<<40) == nil {
			t.Errorf("the log from offset %d has the producers %+v", st.LogStart, st.Producers)
		}
		must(t, d.Close(false, 0))
		l.roll()
		l.append(1, 100)
		w.settle()
		l.deleteClosed()
	}
}
