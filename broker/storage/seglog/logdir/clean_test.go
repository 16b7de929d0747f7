package logdir

import (
	"fmt"
	"slices"
	"testing"

	"go.uber.org/goleak"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/broker/storage/buffer"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/broker/storage/seglog/compact"
	"github.com/moldau/moldau/disk/memfs"
)

// put appends a batch of records. An empty value is a tombstone.
func (l *testLog) put(keysAndValues ...string) {
	l.w.t.Helper()
	b := batch.NewBuilder(batch.BuilderOptions{})
	for i := 0; i < len(keysAndValues); i += 2 {
		r := batch.NewRecord{Timestamp: l.w.clk.Wall(), Key: []byte(keysAndValues[i])}
		if v := keysAndValues[i+1]; v != "" {
			r.Value = []byte(v)
		}
		if err := b.Append(r); err != nil {
			l.w.t.Fatal(err)
		}
	}
	raw, err := b.Build(nil)
	if err != nil {
		l.w.t.Fatal(err)
	}
	h, _, _, err := batch.Next(raw)
	if err != nil {
		l.w.t.Fatal(err)
	}
	op := l.log.Append(l.w.clk.Wall(), seglog.BatchOf(&h), 1, buffer.Own(raw))
	l.w.d.Submit([]Order{{P: l.p, Op: op}})
	l.ordered = l.log.Next()
}

func cleanConfig() *compact.Config {
	return &compact.Config{On: true, DeleteRetention: 1000, SegmentBytes: 2000, IndexBytes: 1 << 10, IndexInterval: 300}
}

// clean cleans all cleanable segments.
func (l *testLog) clean(hw int64) (CleanResult, error) { return l.cleanFrom(hw, -1) }

// cleanFrom cleans only the closed segment at tail, unless tail is -1.
func (l *testLog) cleanFrom(hw, tail int64) (CleanResult, error) {
	l.p.SetHighWatermark(hw)
	views, err := l.w.d.CleanViews([]*Partition{l.p})
	if err != nil {
		return CleanResult{}, err
	}
	v, c := views[0], cleanConfig()
	plan := compact.Make(c, &compact.Log{Segments: v.Segments, Start: v.Start, Stable: v.Stable}, l.w.clk.Wall())
	if tail >= 0 && !plan.Tail(v.Segments, tail) {
		l.w.t.Fatalf("the segment at %d may not be cleaned: %+v", tail, plan)
	}
	return v.Clean(&CleanJob{
		Config: c, Plan: plan, Tail: tail >= 0, Now: l.w.clk.Wall(), Keys: compact.NewKeys(1<<16, 0.9), Codecs: batch.NewCodecs(batch.Limits{}),
		Pace: func(int) error { return nil },
	})
}

// records reads the whole log and returns the key, value and offset of each record in order. The
// batches must be contiguous.
func records(t testing.TB, p *Partition, end int64) (list []string) {
	t.Helper()
	next := p.segments()[0].base
	for next < end {
		e, err := p.Read(unknownPlan(next, end, 1<<20, true))
		if err != nil || e == nil {
			t.Fatalf("read at %d: %v, %v", next, e, err)
		}
		b := make([]byte, e.Len)
		if _, err := e.File.ReadAt(b, e.Off); err != nil {
			t.Fatal(err)
		}
		e.Release()
		for len(b) > 0 {
			h, one, rest, err := batch.Next(b)
			if err != nil || batch.CheckCRC(one) != nil || !seglog.Follows(next, h.BaseOffset, h.LastOffset()) {
				t.Fatalf("%s where %d is next: %v", h.String(), next, err)
			}
			for it := batch.Records(h, one[batch.HeaderSize:]); ; {
				r, ok, err := it.Next()
				if err != nil {
					t.Fatal(err)
				}
				if !ok {
					break
				}
				list = append(list, fmt.Sprintf("%d %s=%.1s", r.Offset, r.Key, r.Value))
			}
			next, b = h.NextOffset(), rest
		}
	}
	return list
}

func TestClean(t *testing.T) {
	defer goleak.VerifyNone(t)
	w := newWorld(t, memfs.New(), nil)
	w.open()
	w.create(1, syncOptions())
	l := w.logs[0]
	long := func(v string) string { return fmt.Sprintf("%s%0200d", v, 0) }
	for round := range 20 {
		for k := range 3 {
			l.put(fmt.Sprint("k", k), long(string(rune('a'+round))))
		}
		l.put(fmt.Sprint("once", round), long("x"))
	}
	l.put("k0", "", "k1", long("z"))
	for range 8 {
		l.put("filler", long("f"))
	}
	l.awaitDurable()
	end := l.log.Next()
	before := len(records(t, l.p, end))
	r, err := l.clean(end)
	if err != nil {
		t.Fatal(err)
	}
	after := records(t, l.p, end)
	t.Logf("%d records, %d after; %+v\n%v\n%d segments", before, len(after), r, after, len(l.p.segments()))
	if err := w.d.Close(false, 0); err != nil {
		t.Fatal(err)
	}
	w.open()
	id := l.id
	p, st, err := w.d.Adopt(id, l.opt)
	if err != nil {
		t.Fatal(err)
	}
	again := records(t, p, end)
	if fmt.Sprint(again) != fmt.Sprint(after) || st.End != end || len(st.Segments) != len(l.p.segments()) {
		t.Errorf("after a restart: end %d of %d, %d segments\n%v\nwant\n%v", st.End, end, len(st.Segments), again, after)
	}
	if err := w.d.Close(true, 0); err != nil {
		t.Fatal(err)
	}
}

// roll closes the active segment and returns the base offset of the next segment.
func (l *testLog) roll() int64 {
	l.awaitWritten()
	l.w.d.Submit([]Order{{P: l.p, Op: l.log.Roll(l.w.clk.Wall())}})
	return l.log.Next()
}

// TestCleanTailWithTransactions cleans a single segment, so the cleaner sees no earlier markers or
// records. Committed records in the segment are retained, and earlier aborted records are still
// known to be aborted.
func TestCleanTailWithTransactions(t *testing.T) {
	for _, marked := range []bool{true, false} { // the aborted transaction ends before the segment, or in it
		w := newWorld(t, memfs.New(), nil)
		w.open()
		w.create(1, syncOptions())
		l := w.logs[0]
		l.transact(seglog.NoMarker, "k", "aborted")
		if marked {
			l.transact(seglog.MarkerAbort, "", "")
		}
		l.put("filler", fmt.Sprintf("%01500d", 0))
		tail := l.roll()
		if !marked {
			l.transact(seglog.MarkerAbort, "", "")
		}
		at := l.log.Next()
		l.transact(seglog.NoMarker, "k", "committed")
		l.transact(seglog.MarkerCommit, "", "")
		l.put("x", fmt.Sprintf("%0400d", 0))
		l.put("x", fmt.Sprintf("%0400d", 0))
		l.roll()
		l.put("last", "y")
		l.awaitDurable()
		end := l.log.Next()
		r, err := l.cleanFrom(end, tail)
		if err != nil || marked && r.Exchanges != 1 {
			t.Fatalf("%+v: %v", r, err)
		}
		if list := records(t, l.p, end); !slices.Contains(list, fmt.Sprintf("%d k=c", at)) {
			t.Errorf("ended below %t: the committed record at %d is gone: %v", marked, at, list)
		}
		if list, err := l.p.AbortedTransactions(0, end); err != nil || len(list) != 1 || list[0].FirstOffset != 0 {
			t.Errorf("ended below %t: aborted transactions are %v: %v", marked, list, err)
		}
		if err := w.d.Close(true, 0); err != nil {
			t.Fatal(err)
		}
	}
}

// TestCleanTailOfASmallLog checks that a segment cleaned on its own is not merged with the previous
// segment, however small both are.
func TestCleanTailOfASmallLog(t *testing.T) {
	w := newWorld(t, memfs.New(), nil)
	w.open()
	defer func() { _ = w.d.Close(false, 0) }()
	w.create(1, syncOptions())
	l := w.logs[0]
	l.put("k", "old")
	tail := l.roll()
	l.put("k", "")
	l.put("x", "1")
	l.put("x", "2")
	l.roll()
	l.put("last", "y")
	l.awaitDurable()
	end := l.log.Next()
	if r, err := l.cleanFrom(end, tail); err != nil || r.Exchanges != 1 {
		t.Errorf("%+v: %v", r, err)
	}
	if got, want := records(t, l.p, end), []string{"0 k=o", "1 k=", "3 x=2", "4 last=y"}; !slices.Equal(got, want) {
		t.Errorf("left are %v, want %v", got, want)
	}
}

// TestNewLogIsNotCleaned checks that a log's cleaned offset applies neither to a new log with the
// same name nor to records written after a truncation. Otherwise the cleaner would remove
// tombstones and keep the records that they delete.
func TestNewLogIsNotCleaned(t *testing.T) {
	defer goleak.VerifyNone(t)
	w := newWorld(t, memfs.New(), nil)
	w.open()
	w.create(1, syncOptions())
	fill := func(l *testLog) {
		for i := range 40 {
			l.put("k", fmt.Sprintf("%d%0200d", i, 0))
		}
		l.awaitDurable()
	}
	old := w.logs[0]
	fill(old)
	if r, err := old.clean(old.log.Next()); err != nil || r.End == 0 {
		t.Fatal(r.End, err)
	}
	if err := w.d.Close(true, 0); err != nil {
		t.Fatal(err)
	}
	w.open()
	p, _, err := w.d.Adopt(old.id, old.opt)
	if err != nil || p.cleaned.Load() == 0 {
		t.Fatalf("cleaned up to %d, %v", p.cleaned.Load(), err)
	}
	if err := w.d.Delete(p); err != nil {
		t.Fatal(err)
	}
	next := &testLog{w: w, key: uint64(len(w.logs)), topic: old.topic, id: kafka.TopicPartition{Topic: topicID(7)}, opt: old.opt, limit: -1}
	parts, err := w.d.Create([]Spec{{Topic: next.topic, ID: next.id, Options: next.opt}})
	if err != nil {
		t.Fatal(err)
	}
	next.p, next.log = parts[0], seglog.NewLog(testLogConfig(), EmptyState(w.clk.Wall()))
	w.mu.Lock()
	w.logs = append(w.logs, next)
	w.mu.Unlock()
	next.p.Bind(w, next.key)
	fill(next)
	if err := w.d.Close(true, 0); err != nil {
		t.Fatal(err)
	}
	w.open()
	if p, _, err = w.d.Adopt(next.id, next.opt); err != nil || p.cleaned.Load() != 0 {
		t.Errorf("a log that was never cleaned is taken for cleaned up to %d, %v", p.cleaned.Load(), err)
	}
	if err := w.d.Close(true, 0); err != nil {
		t.Fatal(err)
	}
}
