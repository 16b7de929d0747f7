package logdir

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/broker/storage/buffer"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/broker/storage/seglog/logdir/durable"
	"github.com/moldau/moldau/broker/storage/seglog/logdir/journal"
	"github.com/moldau/moldau/disk/memfs"
	"github.com/moldau/moldau/disk/vfs"
)

// abort appends a transaction of one record and its abort marker.
func (l *testLog) abort() {
	l.transact(seglog.NoMarker, "", "v")
	l.transact(seglog.MarkerAbort, "", "")
}

// transact appends a batch of a transactional producer: either a record or a transaction marker.
func (l *testLog) transact(marker seglog.Marker, key, value string) {
	l.w.t.Helper()
	var b batch.Builder
	by := &batch.Producer{ID: 7, BaseSequence: int32(l.log.Next() / 2)}
	one := batch.NewRecord{Timestamp: l.w.clk.Wall(), Value: []byte(value)}
	if key != "" {
		one.Key = []byte(key)
	}
	commit := marker == seglog.MarkerCommit
	if marker != seglog.NoMarker {
		by.BaseSequence = -1
		one.Key, one.Value = []byte{0, 0, 0, 0}, binary.BigEndian.AppendUint32([]byte{0, 0}, 1)
		if commit {
			one.Key[3] = 1
		}
	}
	b.Reset(batch.BuilderOptions{Producer: by, Transactional: true, Control: marker != seglog.NoMarker})
	if err := b.Append(one); err != nil {
		l.w.t.Fatal(err)
	}
	data, err := b.Build(batch.NewCodecs(batch.Limits{}))
	if err != nil {
		l.w.t.Fatal(err)
	}
	data = slices.Clone(data)
	h, err := batch.ParseHeader(data)
	if err != nil {
		l.w.t.Fatal(err)
	}
	info := seglog.BatchOf(&h)
	if marker != seglog.NoMarker {
		info.EndsTransaction(commit, 1, 2)
	}
	l.w.d.Submit([]Order{{P: l.p, Op: l.log.Append(l.w.clk.Wall(), info, l.epoch, buffer.Own(data))}})
	l.awaitWritten()
}

// abortsLost simulates a power loss after the marks were written, skipping the syncs of one
// Promise. It describes the aborted transactions that are lost.
func abortsLost(t *testing.T, leave durable.Promise) string {
	const aborted = 5
	fsys := memfs.New()
	w := newWorld(t, fsys, func(c *Config) { c.leaveOut = func(p durable.Promise) bool { return p == leave } })
	w.open()
	if err := fsys.SyncDir("/"); err != nil {
		t.Fatal(err)
	}
	defer func() { _ = w.d.Close(false, 0) }()
	w.drain()
	w.create(1, syncOptions())
	l := w.logs[0]
	l.append(1, 50)
	l.awaitDurable()
	w.checkpoint(true) // the directory is synced before it has a transaction index
	for range aborted {
		l.abort()
	}
	l.awaitDurable()
	w.checkpoint(false)
	for seed := range uint64(10) {
		clone := fsys.CrashClone(rand.New(rand.NewPCG(seed, 9)))
		for start := range 2 { // the result of one recovery must survive the next
			cfg := w.cfg
			cfg.FS, cfg.Clock = clone, w.clk
			d, err := Open(cfg)
			if err != nil {
				t.Fatal(err)
			}
			p, _, err := d.Adopt(l.id, l.opt)
			if err != nil {
				t.Fatal(err)
			}
			list, err := p.AbortedTransactions(0, 3*aborted)
			if err := d.Close(false, 0); err != nil {
				t.Fatal(err)
			}
			if err != nil || len(list) != aborted {
				return fmt.Sprintf("seed %d, start %d: of %d aborted transactions %d are known: %v", seed, start, aborted, len(list), err)
			}
			clone = clone.CrashClone(rand.New(rand.NewPCG(seed, 10)))
		}
	}
	return ""
}

// TestPowerLossKeepsAbortedTransactions checks that the transaction index has every aborted
// transaction below the marks. Recovery reads no batches there, so consumers would otherwise read
// aborted records.
func TestPowerLossKeepsAbortedTransactions(t *testing.T) {
	if lost := abortsLost(t, durable.PromiseCount); lost != "" {
		t.Error(lost)
	}
}

// TestPowerLossLeavesNoAbortOfZeros loses power when a transaction index has its new length but not
// its bytes. Recovery finds the marker above the marks and rewrites the entry.
func TestPowerLossLeavesNoAbortOfZeros(t *testing.T) {
	w := newWorld(t, memfs.New(), nil)
	w.open()
	if err := w.fs.SyncDir("/"); err != nil {
		t.Fatal(err)
	}
	defer func() { _ = w.d.Close(false, 0) }()
	w.create(1, syncOptions())
	l := w.logs[0]
	l.append(1, 50)
	l.awaitDurable()
	w.checkpoint(true)
	l.abort()
	l.awaitDurable()
	want := []seglog.AbortedTxn{{ProducerID: 7, FirstOffset: 1, LastOffset: 2, LastStableOffset: 3}}
	for seed := range uint64(50) {
		if list, err := l.afterPowerLoss(seed); err != nil || !slices.Equal(list, want) {
			t.Errorf("seed %d: aborted transactions are %v, want %v: %v", seed, list, want, err)
		}
	}
}

// TestEndedTransactionsAreForgotten checks that the state kept for reopening a completed
// transaction is dropped once its marker is committed.
func TestEndedTransactionsAreForgotten(t *testing.T) {
	w := newWorld(t, memfs.New(), nil)
	w.open()
	defer func() { _ = w.d.Close(false, 0) }()
	w.drain()
	w.create(1, syncOptions())
	l := w.logs[0]
	for range 3 {
		l.abort()
		l.awaitDurable()
		l.p.SetHighWatermark(l.log.Next())
	}
	l.abort()
	first := int64(-1)
	if err := w.d.lane.call(func(*lane) { first = l.p.lane.producers.FirstUnstable() }); err != nil {
		t.Fatal(err)
	}
	if first != l.log.Next()-2 {
		t.Errorf("a transaction at offset %d is kept; the last one began at %d", first, l.log.Next()-2)
	}
}

// TestCutTakesAbortedTransactions checks that truncating a marker removes its index entry, across a
// restart too, and that later transactions at those offsets are listed correctly.
func TestCutTakesAbortedTransactions(t *testing.T) {
	for _, restart := range []bool{false, true} {
		testCutTakesAborted(t, restart)
	}
}

func testCutTakesAborted(t *testing.T, restart bool) {
	w := newWorld(t, memfs.New(), nil)
	w.open()
	w.drain()
	w.create(1, syncOptions())
	l := w.logs[0]
	for range 3 {
		l.abort()
	}
	l.awaitDurable()
	if restart {
		w.checkpoint(false)
		if err := w.d.Close(false, 0); err != nil {
			t.Fatal(err)
		}
		w, _ = reopen(t, w)
		l = w.logs[0]
	}
	l.truncate(5)
	l.append(1, 50)
	l.abort()
	l.awaitDurable()
	for range 2 {
		list, err := l.p.AbortedTransactions(0, 100)
		want := []seglog.AbortedTxn{
			{ProducerID: 7, FirstOffset: 0, LastOffset: 1, LastStableOffset: 2}, {ProducerID: 7, FirstOffset: 2, LastOffset: 3, LastStableOffset: 4},
			{ProducerID: 7, FirstOffset: 4, LastOffset: 7, LastStableOffset: 8},
		}
		if err != nil || !slices.Equal(list, want) {
			t.Errorf("aborted transactions are %v, want %v: %v", list, want, err)
		}
		if err := w.d.Close(true, 1); err != nil {
			t.Fatal(err)
		}
		w, _ = reopen(t, w)
		l = w.logs[0]
	}
}

// afterPowerLoss returns the aborted transactions that the log would know after a power loss now.
func (l *testLog) afterPowerLoss(seed uint64) ([]seglog.AbortedTxn, error) {
	l.w.t.Helper()
	cfg := l.w.cfg
	cfg.FS = l.w.fs.(*memfs.FS).CrashClone(rand.New(rand.NewPCG(seed, 11)))
	d, err := Open(cfg)
	if err != nil {
		l.w.t.Fatal(err)
	}
	defer func() { _ = d.Close(false, 0) }()
	p, st, err := d.Adopt(l.id, l.opt)
	if err != nil {
		l.w.t.Fatal(err)
	}
	return p.AbortedTransactions(0, st.End)
}

// TestCleanedSegmentKeepsAbortedTransactions covers marks that describe a segment as it was before
// cleaning. Recovery rereads the segment and keeps the transaction index that the cleaner wrote.
func TestCleanedSegmentKeepsAbortedTransactions(t *testing.T) {
	l := cleanedOnce(t).l
	want, err := l.p.AbortedTransactions(0, l.log.Next())
	if err != nil || len(want) != 1 {
		t.Fatalf("cleaned, aborted transactions are %v: %v", want, err)
	}
	for seed := range uint64(5) {
		if list, err := l.afterPowerLoss(seed); err != nil || !slices.Equal(list, want) {
			t.Errorf("seed %d: aborted transactions are %v, want %v: %v", seed, list, want, err)
		}
	}
}

// TestAbortsAreKnownDuringAnExchange covers the window in which the files of a merged segment are
// removed before readers see the new segment.
func TestAbortsAreKnownDuringAnExchange(t *testing.T) {
	var looked func()
	w := newWorld(t, memfs.New(), func(c *Config) {
		c.leaveOut = func(p durable.Promise) bool {
			if p == durable.PromiseSwapped {
				looked()
			}
			return false
		}
	})
	w.open()
	defer func() { _ = w.d.Close(false, 0) }()
	w.create(1, syncOptions())
	l := w.logs[0]
	l.epoch = 1
	l.abort()
	l.put("k", "old", "k", "new")
	second := l.roll()
	l.abort()
	l.put("k", "newest")
	l.roll()
	l.put("last", "v")
	l.awaitDurable()
	end, times := l.log.Next(), 0
	looked = func() {
		times++
		for _, from := range []int64{0, second} {
			want := 2
			if from > 0 {
				want = 1
			}
			if list, err := l.p.AbortedTransactions(from, end); err != nil || len(list) != want {
				t.Errorf("from %d on, aborted transactions are %v: %v", from, list, err)
			}
		}
		if list := records(t, l.p, end); !slices.Contains(list, fmt.Sprintf("%d =v", second)) {
			t.Errorf("the aborted record at %d cannot be read any more: %v", second, list)
		}
	}
	if r, err := l.clean(end); err != nil || r.Exchanges != 1 || times != 1 {
		t.Fatalf("%+v, looked %d times: %v", r, times, err)
	}
	if list, err := l.p.AbortedTransactions(0, end); err != nil || len(list) != 2 {
		t.Errorf("cleaned, aborted transactions are %v: %v", list, err)
	}
}

// TestAbortsOfADeletedSegment checks that a reader of a concurrently deleted segment does not get
// an empty list of aborted transactions.
func TestAbortsOfADeletedSegment(t *testing.T) {
	w := newWorld(t, memfs.New(), nil)
	w.open()
	defer func() { _ = w.d.Close(false, 0) }()
	w.create(1, syncOptions())
	l := w.logs[0]
	l.abort()
	second := l.roll()
	l.put("last", "v")
	l.awaitDurable()
	if err := w.d.lane.call(func(lane *lane) { lane.deleteSegments(l.p, []int64{0}) }); err != nil {
		t.Fatal(err)
	}
	if list, err := l.p.AbortedTransactions(0, second); !errors.Is(err, ErrOutOfRange) {
		t.Errorf("aborted transactions are %v: %v", list, err)
	}
}

// TestLostMarkerStaysForgotten covers a power loss that removes an abort marker but leaves its
// index entry. A second power loss must not restore the entry, which would now apply to other
// records.
func TestLostMarkerStaysForgotten(t *testing.T) {
	w := newWorld(t, memfs.New(), nil)
	w.open()
	if err := w.fs.SyncDir("/"); err != nil {
		t.Fatal(err)
	}
	w.create(1, syncOptions())
	l := w.logs[0]
	l.abort()
	l.awaitDurable()
	w.checkpoint(true) // recovery starts here and finds no marker
	end := l.log.Next()
	want, err := l.p.AbortedTransactions(0, end)
	if err != nil || len(want) != 1 {
		t.Fatalf("aborted transactions are %v: %v", want, err)
	}
	lost := seglog.AbortedTxn{ProducerID: 7, FirstOffset: end, LastOffset: end + 1, LastStableOffset: end + 2}
	if err := w.d.appendTxnIndex(l.p.segments()[0], []seglog.AbortedTxn{lost}); err != nil {
		t.Fatal(err)
	}
	if err := w.d.disk.SyncNamed(l.p.segments()[0].Name(seglog.TxnIndexSuffix), durable.PromiseAborts); err != nil {
		t.Fatal(err)
	}
	if err := w.d.Close(false, 0); err != nil {
		t.Fatal(err)
	}
	w, _ = reopen(t, w)
	l = w.logs[0]
	l.transact(seglog.NoMarker, "", "v")
	l.transact(seglog.MarkerCommit, "", "")
	l.awaitDurable()
	w.checkpoint(false) // recovery no longer reads anything below this point
	for seed := range uint64(10) {
		if list, err := l.afterPowerLoss(seed); err != nil || !slices.Equal(list, want) {
			t.Errorf("seed %d: aborted transactions are %v, want %v: %v", seed, list, want, err)
		}
	}
}

// TestTruncatedMarkerStaysForgottenAfterAKill truncates an abort marker and kills the process before it
// syncs the transaction index. The transaction then commits. A later power loss must not restore the
// index entry, which would hide the committed record.
func TestTruncatedMarkerStaysForgottenAfterAKill(t *testing.T) {
	s := newSequence(t, 0)
	s.l.abort()
	s.w.settle()
	s.w.checkpoint(true)
	s.l.truncate(1)
	w, _ := reopenClone(t, s.w)
	l := w.logs[0]
	l.transact(seglog.MarkerCommit, "", "")
	w.settle()
	w.checkpoint(true) // recovery no longer reads the marker
	for seed := range uint64(20) {
		if list, err := l.afterPowerLoss(seed); err != nil || len(list) > 0 {
			t.Fatalf("seed %d: aborted transactions are %v, want none: %v", seed, list, err)
		}
	}
}

// TestOldAbortsAreRebuilt covers earlier releases, which left the index entries of truncated
// markers. The first startup after them rebuilds the indexes of all segments. A log with a corrupt
// closed segment is left unchanged.
func TestOldAbortsAreRebuilt(t *testing.T) {
	for _, rotten := range []bool{false, true} {
		testOldAborts(t, rotten)
	}
}

func testOldAborts(t *testing.T, rotten bool) {
	w := newWorld(t, memfs.New(), nil)
	w.open()
	w.create(1, syncOptions())
	l := w.logs[0]
	l.abort()
	l.abort()
	l.roll()
	l.append(1, 50)
	l.abort()
	l.awaitDurable()
	want, err := l.p.AbortedTransactions(0, l.log.Next())
	if err != nil || len(want) != 3 {
		t.Fatalf("aborted transactions are %v: %v", want, err)
	}
	again := seglog.AbortedTxn{ProducerID: 7, FirstOffset: 2, LastOffset: 3, LastStableOffset: 4}
	if err := w.d.appendTxnIndex(l.p.segments()[0], []seglog.AbortedTxn{again}); err != nil {
		t.Fatal(err)
	}
	w.checkpoint(true)
	if err := w.d.Close(true, 0); err != nil {
		t.Fatal(err)
	}
	change := func(name string, how func(b []byte)) {
		b, err := vfs.ReadFile(w.fs, name, durable.SmallFileMax)
		if err != nil {
			t.Fatal(err)
		}
		how(b)
		f, err := w.fs.Open(name)
		if err == nil {
			_, err = f.WriteAt(b, 0)
		}
		if err != nil || f.Close() != nil {
			t.Fatal(err)
		}
	}
	change(testRoot+"/"+journal.MarksFile, func(b []byte) {
		b[5] = 3 // the version
		binary.BigEndian.PutUint32(b[len(b)-4:], journal.Castagnoli(b[:len(b)-4]))
	})
	if rotten {
		change(l.p.segments()[0].Name(seglog.LogSuffix), func(b []byte) { b[len(b)-1] ^= 1 })
	}
	end := l.log.Next()
	w, _ = reopen(t, w)
	l = w.logs[0]
	list, err := l.p.AbortedTransactions(0, end)
	if !rotten && (err != nil || !slices.Equal(list, want)) {
		t.Errorf("aborted transactions are %v, want %v: %v", list, want, err)
	}
	if l.log.Next() != end || len(l.p.segments()) != 2 || rotten != errors.Is(err, ErrCorrupt) {
		t.Errorf("rotten %t: the log ends at %d of %d, with %d segments: %v", rotten, l.log.Next(), end, len(l.p.segments()), err)
	}
	change(testRoot+"/"+journal.MarksFile, func(b []byte) {
		if journal.CutsLeaveAborts(b) {
			t.Error("the next start does it again")
		}
	})
}
