package logdir

import (
	"bytes"
	"encoding/binary"
	"errors"
	"sync"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/broker/storage/seglog/logdir/durable"
	"github.com/moldau/moldau/disk/faultfs"
	"github.com/moldau/moldau/disk/memfs"
	"github.com/moldau/moldau/disk/vfs"
)

func unknownPlan(from, upTo int64, maxBytes int, one bool) seglog.ReadPlan {
	return seglog.ReadPlan{From: from, UpTo: upTo, MaxBytes: maxBytes, AtLeastOne: one, Start: seglog.Unknown(), End: seglog.Unknown()}
}

// filledLog returns an open log directory with one partition of several segments.
func filledLog(t *testing.T) (*world, *testLog) {
	w := newWorld(t, memfs.New(), nil)
	w.open()
	w.create(1, syncOptions())
	l := w.logs[0]
	for i := range 80 {
		l.append(1+i%3, 20+13*(i%7))
	}
	l.awaitDurable()
	w.drain() // the background lane writes the indexes of closed segments
	return w, l
}

// TestReadPlans compares every plan with the history.
func TestReadPlans(t *testing.T) {
	defer goleak.VerifyNone(t)
	w, l := filledLog(t)
	end := l.log.Next()
	for i, first := range l.history {
		for _, offset := range []int64{first.first, first.last} {
			for _, upTo := range []int64{first.first, first.last, first.last + 1, first.last + 9, end} {
				for _, maxBytes := range []int{1, len(first.data), len(first.data) + 150, 700, 1 << 20} {
					checkPlan(t, l, i, unknownPlan(offset, upTo, maxBytes, maxBytes%2 == 1))
				}
			}
		}
	}
	if _, err := l.p.Read(unknownPlan(-5, 3, 10, false)); !errors.Is(err, ErrOutOfRange) {
		t.Error(err)
	}
	if err := w.d.Close(false, 0); err != nil {
		t.Fatal(err)
	}
}

// TestReadsGoOn checks that a sequential reader searches the index once, and again after a
// truncation, which may invalidate the position where its last read ended.
func TestReadsGoOn(t *testing.T) {
	defer goleak.VerifyNone(t)
	w, l := filledLog(t)
	end := l.log.Next()
	ends := func(from, cuts int64) seglog.Position {
		segs := l.p.segments()
		return l.p.ends.find(segs[segmentAt(segs, from)], from, cuts)
	}
	var got []byte
	for from, known := int64(0), false; from < end; known = true {
		at := ends(from, l.p.cuts.Load())
		e, err := l.p.Read(unknownPlan(from, end, 400, true))
		if err != nil || e == nil {
			t.Fatalf("from %d: %v, %v", from, e, err)
		}
		if known && e.Off > 0 && at != (seglog.Position{Segment: e.s.base, Byte: e.Off}) {
			t.Errorf("from %d: found at %d+%d, the read before ended at %v", from, e.s.base, e.Off, at)
		}
		b := make([]byte, e.Len)
		if _, err := e.File.ReadAt(b, e.Off); err != nil {
			t.Fatal(err)
		}
		got, from = append(got, b...), e.Next
		e.Release()
	}
	var want []byte
	for _, h := range l.history {
		want = append(want, h.data...)
	}
	if !bytes.Equal(got, want) {
		t.Errorf("%d bytes, want %d", len(got), len(want))
	}
	cuts := l.p.cuts.Load()
	if now, cut := ends(end, cuts), ends(end, cuts+1); now == seglog.Unknown() || cut != seglog.Unknown() {
		t.Errorf("the last read ended at %v, and after a truncation at %v", now, cut)
	}
	if err := w.d.Close(false, 0); err != nil {
		t.Fatal(err)
	}
}

// A reader that uses only the first batch of an extent continues without a search.
func TestReadGoesOnWithinAnExtent(t *testing.T) {
	w, l := filledLog(t)
	size, next := int64(len(l.history[0].data)), l.history[0].last+1
	limit := len(l.history[0].data) + len(l.history[1].data) + len(l.history[2].data) + len(l.history[3].data)
	e, err := l.p.Read(unknownPlan(0, l.log.Next(), limit, true))
	if err != nil {
		t.Fatal(err)
	}
	e.StopsAt(size, next)
	if at := l.p.ends.find(e.s, next, e.cuts); size == e.Len || at != (seglog.Position{Byte: size}) {
		t.Errorf("offset %d is expected at %v, after %d of %d bytes", next, at, size, e.Len)
	}
	rest, err := l.p.Read(unknownPlan(next, l.log.Next(), limit, true))
	if err != nil {
		t.Fatal(err)
	}
	if rest.Off != size || rest.Len != e.Len-size || rest.Next != e.Next {
		t.Errorf("the next read has %d bytes at %d, up to offset %d", rest.Len, rest.Off, rest.Next)
	}
	rest.Release()
	e.Release()
	if err := w.d.Close(false, 0); err != nil {
		t.Fatal(err)
	}
}

// TestReadOfAWrongHeader checks that a batch with a corrupt offset beyond the readable range is
// reported as corruption, not as the end of the log. The same holds for a length beyond the
// segment. No checksum covers either field.
func TestReadOfAWrongHeader(t *testing.T) {
	defer goleak.VerifyNone(t)
	for _, wrong := range []struct {
		at    int64
		bytes []byte
	}{
		{0, []byte{0, 0, 1}}, // the batch at 0 claims offset 2^40
		{8, []byte{1}},       // it claims more than 2^24 bytes
		{12, []byte{0, 4}},   // it claims leader epoch 2^18
	} {
		w := newWorld(t, memfs.New(), nil)
		l := w.openWith(3, 2, 50)
		f, err := w.fs.Open(testRoot + "/t0-0/" + seglog.FileName(0, seglog.LogSuffix))
		if err != nil {
			t.Fatal(err)
		}
		defer f.Close()
		if _, err := f.WriteAt(wrong.bytes, wrong.at); err != nil {
			t.Fatal(err)
		}
		plan := unknownPlan(0, 2, 60, true)
		plan.Epochs = 10
		for range 2 {
			if e, err := l.p.Read(plan); !errors.Is(err, ErrCorrupt) || !l.p.Isolate(err) {
				t.Errorf("byte %d, %+v: %+v, %v, want %v", wrong.at, plan, e, err, ErrCorrupt)
			}
			// If the plan has the positions, the read does not follow the headers.
			plan.Start, plan.End = seglog.Position{}, seglog.Position{Byte: l.p.segments()[0].size.Load()}
		}
		if err := w.d.Close(false, 0); err != nil {
			t.Fatal(err)
		}
	}
}

// checkPlan checks the result of plan, whose From is in batch i.
func checkPlan(t *testing.T, l *testLog, i int, plan seglog.ReadPlan) {
	t.Helper()
	var want []byte
	segs := l.p.segments()
	base := segs[segmentAt(segs, l.history[i].first)].base
	for k := i; k < len(l.history); k++ {
		b := l.history[k]
		fits := len(want)+len(b.data) <= plan.MaxBytes || k == i && plan.AtLeastOne
		if b.last >= plan.UpTo || !fits || segs[segmentAt(segs, b.first)].base != base {
			break
		}
		want = append(want, b.data...)
	}
	e, err := l.p.Read(plan)
	if err != nil {
		t.Fatalf("%+v: %v", plan, err)
	}
	var got []byte
	if e != nil {
		got = make([]byte, e.Len)
		if _, err := e.File.ReadAt(got, e.Off); err != nil {
			t.Fatal(err)
		}
		if n := int64(0); e.Next >= 0 {
			for rest := got; len(rest) > 0; {
				h, _, after, err := batch.Next(rest)
				if err != nil {
					t.Fatal(err)
				}
				n, rest = h.NextOffset(), after
			}
			if e.Next < n || e.Next > plan.UpTo && e.Next != n {
				t.Fatalf("%+v: next is %d, the batches end at %d", plan, e.Next, n)
			}
		}
		e.Release()
	}
	if !bytes.Equal(got, want) {
		t.Fatalf("%+v: %d bytes, want %d", plan, len(got), len(want))
	}
}

// TestReadOfADeletedSegment checks that an extent stays readable after its segment is deleted.
func TestReadOfADeletedSegment(t *testing.T) {
	defer goleak.VerifyNone(t)
	w, l := filledLog(t)
	first := l.history[0]
	e, err := l.p.Read(unknownPlan(0, l.log.Next(), 1, true))
	if err != nil {
		t.Fatal(err)
	}
	bases := []int64{l.p.segments()[0].base}
	l.log.SetLogStart(l.p.segments()[1].base)
	w.d.Submit([]Order{{P: l.p, Op: l.log.Delete(bases)}})
	w.d.Submit([]Order{{P: l.p, Op: seglog.Op{Kind: seglog.OpSync}}})
	l.append(1, 10)
	l.awaitDurable()
	w.drain()
	for range 5 {
		w.clk.Advance(time.Second)
		w.drain()
	}
	got := make([]byte, e.Len)
	if _, err := e.File.ReadAt(got, e.Off); err != nil || !bytes.Equal(got, first.data) || !e.Valid() {
		t.Errorf("%v, valid %t", err, e.Valid())
	}
	e.Release()
	if _, err := l.p.Read(unknownPlan(0, l.log.Next(), 1, true)); !errors.Is(err, ErrOutOfRange) {
		t.Error(err)
	}
	for range 5 {
		w.clk.Advance(time.Second)
		w.drain()
	}
	list, err := w.fs.List(testRoot + "/t0-0")
	if err != nil {
		t.Fatal(err)
	}
	for _, i := range list {
		if base, _, ok := seglog.ParseFileName(i.Name); ok && base == bases[0] {
			t.Errorf("%s is still there", i.Name)
		}
	}
	if err := w.d.Close(true, 0); err != nil {
		t.Fatal(err)
	}
}

// TestReadsRaceTruncation runs readers while the log is truncated and rewritten. The bytes of an
// extent that is still valid must match the log.
func TestReadsRaceTruncation(t *testing.T) {
	defer goleak.VerifyNone(t)
	w, l := filledLog(t)
	stop := make(chan struct{})
	var wg sync.WaitGroup
	versions := map[string]bool{}
	var mu sync.Mutex
	for _, b := range l.history {
		versions[string(b.data)] = true
	}
	w.onBatch = func(_ *testLog, _ int64, data []byte) {
		mu.Lock()
		versions[string(data)] = true
		mu.Unlock()
	}
	for r := range 4 {
		wg.Add(1)
		go func() {
			defer wg.Done()
			for from := int64(r); ; from = (from + 7) % 100 {
				select {
				case <-stop:
					return
				default:
				}
				e, err := l.p.Read(unknownPlan(from, 1<<40, 1, true))
				if err != nil || e == nil {
					continue // beyond the end, or truncated concurrently
				}
				got := make([]byte, e.Len)
				_, err = e.File.ReadAt(got, e.Off)
				mu.Lock()
				known := versions[string(got)]
				mu.Unlock()
				if e.Valid() && (err != nil || !known) {
					t.Errorf("at %d: %v, %d bytes that were never written", from, err, len(got))
				}
				e.Release()
			}
		}()
	}
	for i := range 30 {
		l.truncate(l.history[len(l.history)-1-i%9].first)
		for range 6 {
			l.append(1+i%2, 30+i)
		}
		l.awaitDurable()
	}
	close(stop)
	wg.Wait()
	if err := w.d.Close(true, 0); err != nil {
		t.Fatal(err)
	}
}

func TestTimestamps(t *testing.T) {
	w, l := filledLog(t)
	now := w.clk.Wall()
	end := l.log.Next()
	for _, b := range l.history { // every record of the batch at first has the timestamp now+first
		got, err := l.p.OffsetForTimestamp(now+b.first, 0, end)
		if err != nil || got.Offset != b.first || got.Timestamp != now+b.first {
			t.Fatalf("batch at %d: %+v %v", b.first, got, err)
		}
		if got, _ = l.p.OffsetForTimestamp(now+b.first, 0, b.first); got.Offset != -1 {
			t.Fatalf("found %+v above the bound %d", got, b.first)
		}
	}
	for _, b := range l.history {
		for _, from := range []int64{b.first, b.last} {
			if got, err := l.p.FirstRecord(from, end); err != nil || got.Offset != from || got.Timestamp != now+b.first {
				t.Fatalf("first record from %d on: %+v %v", from, got, err)
			}
		}
	}
	if got, err := l.p.FirstRecord(end, end); err != nil || got.Offset != -1 {
		t.Errorf("first record at the end: %+v %v", got, err)
	}
	last := l.history[len(l.history)-1]
	got, err := l.p.MaxTimestampOffset(0, end)
	if err != nil || got.Offset != last.first || got.Timestamp != now+last.first {
		t.Errorf("%+v %v", got, err)
	}
	if got, err = l.p.OffsetForTimestamp(now+end+5, 0, end); err != nil || got.Offset != -1 {
		t.Errorf("%+v %v", got, err)
	}
	if err := w.d.Close(false, 0); err != nil {
		t.Fatal(err)
	}
}

// TestReadWithAWrongIndex checks that reads find the right batches whichever bit of an index
// position is corrupt.
func TestReadWithAWrongIndex(t *testing.T) {
	w, l := filledLog(t)
	end, wrong := l.log.Next(), 0
	segs := l.p.segments()
	for k := range segs[:len(segs)-1] {
		name := l.p.path() + "/" + seglog.FileName(segs[k].base, seglog.IndexSuffix)
		raw, err := vfs.ReadFile(w.fs, name, 1<<20)
		if err != nil {
			t.Fatal(err)
		}
		f, err := w.fs.Open(name)
		if err != nil {
			t.Fatal(err)
		}
		for at := 4; at < len(raw); at += seglog.IndexEntryLen {
			for bit := range 32 {
				entry := binary.BigEndian.Uint32(raw[at:]) ^ 1<<bit
				if _, err := f.WriteAt(binary.BigEndian.AppendUint32(nil, entry), int64(at)); err != nil {
					t.Fatal(err)
				}
				wrong++
				for i := len(l.history) - 1; i >= 0; i-- { // backwards, so that no read continues where another ended
					if b := l.history[i]; b.first >= segs[k].base && b.first < segs[k+1].base {
						checkPlan(t, l, i, unknownPlan(b.first, end, 200, true))
						checkPlan(t, l, i, unknownPlan(b.first, b.last+1, 1<<20, true))
					}
				}
			}
			if _, err := f.WriteAt(raw[at:at+4], int64(at)); err != nil {
				t.Fatal(err)
			}
		}
		if err := f.Close(); err != nil {
			t.Fatal(err)
		}
	}
	if wrong == 0 {
		t.Error("no segment has an index")
	}
	if err := w.d.Close(false, 0); err != nil {
		t.Fatal(err)
	}
}

// TestSearchReadsLittle checks that a timestamp search that starts at the last segment reads no
// other segment.
func TestSearchReadsLittle(t *testing.T) {
	w := newWorld(t, memfs.New(), nil)
	disk := faultfs.New(w.fs, w.clk)
	w.cfg.FS = disk
	l := w.openWith(0, 0, 0)
	for range 200 { // segments, each with its largest timestamp in the first batch
		w.clk.JumpWall(2 * time.Second)
		l.append(1, 1000)
		w.clk.JumpWall(-time.Second)
		l.append(1, 500)
	}
	l.awaitDurable()
	w.drain()
	segs := l.log.Segments()
	last := segs[len(segs)-1]
	if len(segs) != 200 || last.MaxTimestampOffset != last.Base {
		t.Fatalf("%d segments, the last one %+v", len(segs), last)
	}
	disk.Add(faultfs.Rule{Ops: []faultfs.Op{faultfs.OpOpen, faultfs.OpRead}, Nth: 10, Err: errDisk})
	found, err := l.p.OffsetForTimestamp(last.MaxTimestamp, last.Base, l.log.Next())
	if err != nil || found.Offset != last.Base {
		t.Errorf("%+v, want offset %d, %v", found, last.Base, err)
	}
	if err := w.d.Close(false, 0); err != nil {
		t.Fatal(err)
	}
}

// TestTimestampsOverAWrongOffset checks that a timestamp search reports corruption when it reaches
// a batch with a corrupt offset. It must never return a wrong offset or stop before an existing
// match.
func TestTimestampsOverAWrongOffset(t *testing.T) {
	w, l := filledLog(t)
	now, end := w.clk.Wall(), l.log.Next()
	latest, err := l.p.MaxTimestampOffset(0, end)
	if err != nil {
		t.Fatal(err)
	}
	position, segment := int64(0), int64(0)
	for _, b := range l.history {
		segs := l.p.segments()
		if base := segs[segmentAt(segs, b.first)].base; base != segment {
			position, segment = 0, base
		}
		f, err := w.fs.Open(l.p.path() + "/" + seglog.FileName(segment, seglog.LogSuffix))
		if err != nil {
			t.Fatal(err)
		}
		write := func(offset int64) {
			if _, err := f.WriteAt(binary.BigEndian.AppendUint64(nil, uint64(offset)), position); err != nil {
				t.Fatal(err)
			}
		}
		for _, wrong := range []int64{b.first + 1, b.first - 1, b.first ^ 1<<40} {
			write(wrong)
			found, err := l.p.OffsetForTimestamp(now+b.first, 0, end)
			if !errors.Is(err, ErrCorrupt) || !l.p.Isolate(err) {
				t.Errorf("batch at %d claims %d: found %+v, %v", b.first, wrong, found, err)
			}
			if found, err := l.p.MaxTimestampOffset(0, end); err == nil && found != latest || err != nil && !errors.Is(err, ErrCorrupt) {
				t.Errorf("batch at %d claims %d: the latest is %+v, %v", b.first, wrong, found, err)
			}
			for _, other := range l.history {
				found, err := l.p.OffsetForTimestamp(now+other.first, 0, end)
				if err == nil && found.Offset != other.first {
					t.Errorf("batch at %d claims %d: the first record since %d is found at %d", b.first, wrong, other.first, found.Offset)
				}
			}
		}
		write(b.first)
		if l.p.IsolateAt(b.first) {
			t.Errorf("batch at %d is right again, but remains a hole", b.first)
		}
		if err := f.Close(); err != nil {
			t.Fatal(err)
		}
		position += int64(len(b.data))
	}
	if _, err := l.p.MaxTimestampOffset(0, end); err != nil {
		t.Errorf("all offsets are right again: %v", err)
	}
	if err := w.d.Close(false, 0); err != nil {
		t.Fatal(err)
	}
}

// TestLatestWithinRange checks that only the records within the range count for a batch that is
// partly outside it.
func TestLatestWithinRange(t *testing.T) {
	w := newWorld(t, memfs.New(), nil)
	l := w.openWith(2, 3, 50)
	for start, end := int64(0), l.log.Next(); start < end; start++ {
		for upTo := start + 1; upTo <= end; upTo++ {
			if found, err := l.p.MaxTimestampOffset(start, upTo); err != nil || found.Offset != max(start, (upTo-1)/3*3) { // the three records of a batch have the same timestamp
				t.Errorf("from %d to %d: %+v, %v", start, upTo, found, err)
			}
		}
	}
	if err := w.d.Close(true, 0); err != nil {
		t.Fatal(err)
	}
}

// TestSearchAbovePendingLogStart checks that a timestamp search honors a log start offset that is
// not yet durable, and finds the first record at or above it.
func TestSearchAbovePendingLogStart(t *testing.T) {
	w := newWorld(t, memfs.New(), nil)
	l := w.openWith(5, 3, 50)
	if found, err := l.p.OffsetForTimestamp(0, 7, l.log.Next()); err != nil || found.Offset != 7 {
		t.Errorf("from 7 on: offset %d, %v", found.Offset, err)
	}
	if found, err := l.p.MaxTimestampOffset(7, l.log.Next()); err != nil || found.Offset < 7 {
		t.Errorf("the latest from 7 on: offset %d, %v", found.Offset, err)
	}
	if err := w.d.Close(true, 0); err != nil {
		t.Fatal(err)
	}
}

// TestReadDuringACut checks that a read between the start of a truncation and the truncation of the
// files is invalid afterwards.
func TestReadDuringACut(t *testing.T) {
	defer goleak.VerifyNone(t)
	var l *testLog
	var during *Extent
	w := newWorld(t, memfs.New(), func(c *Config) {
		c.leaveOut = func(p durable.Promise) bool {
			if p == durable.PromiseCutCommit {
				var err error
				if during, err = l.p.Read(unknownPlan(0, 6, 1<<20, true)); err != nil {
					t.Error(err)
				}
			}
			return false
		}
	})
	l = w.openWith(10, 1, 50)
	l.truncate(3)
	if during == nil || during.Valid() {
		t.Fatalf("the read counts: %+v", during)
	}
	during.Release()
	for range 7 {
		l.append(1, 77)
	}
	l.awaitDurable()
	if err := l.verify(l.p, 0, l.log.Next(), l.history); err != nil {
		t.Error(err)
	}
	if err := w.d.Close(true, 0); err != nil {
		t.Fatal(err)
	}
}
