package compact

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/broker/storage/seglog"
)

// written is an in-memory test log.
type written struct {
	t         testing.TB
	batches   [][]byte
	next      int64
	epoch     int32
	producers *seglog.ProducerTable
	aborted   []seglog.AbortedTxn
	codecs    *batch.Codecs
	tail      bool // the filter does not see the start of the log
	away      bool // a replica is offline
	keepFrom  int64
	retention int64
}

func newWritten(t testing.TB) *written {
	return &written{t: t, producers: seglog.NewProducerTable(0, nil), codecs: batch.NewCodecs(batch.Limits{}), retention: 50}
}

func (w *written) add(b *batch.Builder) {
	raw, err := b.Build(w.codecs)
	if err != nil {
		w.t.Fatal(err)
	}
	w.take(raw)
}

func (w *written) take(raw []byte) {
	h, _, _, err := batch.Next(raw)
	if err != nil {
		w.t.Fatal(err)
	}
	d, err := seglog.ReadBatch(&h, raw)
	if err != nil {
		w.t.Fatal(err)
	}
	if x, ok := w.producers.Append(&d); ok {
		w.aborted = append(w.aborted, x)
	}
	w.batches, w.next = append(w.batches, raw), h.NextOffset()
}

// put writes a batch of "key=value" records; "key=" is a tombstone.
func (w *written) put(o batch.BuilderOptions, records ...string) {
	o.BaseOffset, o.LeaderEpoch = w.next, w.epoch
	b := batch.NewBuilder(o)
	for i, r := range records {
		key, value, _ := strings.Cut(r, "=")
		n := batch.NewRecord{Timestamp: 100 + int64(i), Key: []byte(key), Headers: []batch.RecordHeader{{Key: []byte("h")}}}
		if value != "" {
			n.Value = []byte(value)
		}
		if err := b.Append(n); err != nil {
			w.t.Fatal(err)
		}
	}
	w.add(b)
}

func (w *written) marker(producer int64, kind byte) {
	b := batch.NewBuilder(batch.BuilderOptions{
		BaseOffset: w.next, LeaderEpoch: w.epoch, Transactional: true, Control: true,
		Producer: &batch.Producer{ID: producer, BaseSequence: batch.NoSequence},
	})
	if err := b.Append(batch.NewRecord{Timestamp: 100, Key: []byte{0, 0, 0, kind}, Value: make([]byte, 6)}); err != nil {
		w.t.Fatal(err)
	}
	w.add(b)
}

// clean returns the log after a full cleaning at the time now. It checks the invariants of a
// cleaned log.
func (w *written) clean(now int64) *written {
	w.t.Helper()
	keys := NewKeys(1<<16, 0.9)
	x := NewIndex(keys, w.codecs, 0, w.aborted)
	for _, b := range w.batches {
		if err := x.Batch(header(w.t, b), b); err != nil {
			w.t.Fatal(err)
		}
	}
	f := NewFilter(Rules{
		Keys: keys, End: x.End(), Now: now, DeleteRetention: w.retention, Producers: w.producers.Entries(), Limit: w.next, Aborted: w.aborted, Tail: w.tail, Away: w.away,
		KeepFrom: w.keepFrom,
	}, w.codecs)
	f.Begin(0)
	var out []byte
	var listed []seglog.AbortedTxn
	for i, b := range w.batches {
		if err := f.Batch(header(w.t, b), b); err != nil {
			w.t.Fatal(err)
		}
		if i%3 == 0 {
			part, l := f.Take(false)
			out, listed = append(out, part...), append(listed, l...)
		}
	}
	part, l := f.Take(true)
	out, listed = append(out, part...), append(listed, l...)
	c := newWritten(w.t)
	next := int64(0)
	for len(out) > 0 {
		h, b, rest, err := batch.Next(out)
		if err != nil || batch.CheckCRC(b) != nil || !seglog.Follows(next, h.BaseOffset, h.LastOffset()) {
			w.t.Fatalf("%s where %d is next: %v, %v", h.String(), next, err, batch.CheckCRC(b))
		}
		c.take(slices.Clone(b))
		next, out = h.NextOffset(), rest
	}
	if next != w.next {
		w.t.Fatalf("the cleaned log ends at %d, not %d", next, w.next)
	}
	if !f.Changed() && !slices.EqualFunc(c.batches, w.batches, func(a, b []byte) bool { return string(a) == string(b) }) {
		w.t.Fatal("the log differs, and is said to be as it was")
	}
	c.aborted, c.retention = listed, w.retention
	return c
}

func header(t testing.TB, b []byte) batch.Header {
	h, _, _, err := batch.Next(b)
	if err != nil {
		t.Fatal(err)
	}
	return h
}

// String returns one line per batch with its offsets, kind and records.
func (w *written) String() string {
	var s strings.Builder
	for _, b := range w.batches {
		h := header(w.t, b)
		fmt.Fprintf(&s, "%d-%d", h.BaseOffset, h.LastOffset())
		if h.HasProducer() {
			fmt.Fprintf(&s, " p%d:%d", h.ProducerID, h.LastSequence())
		}
		if h.IsControl() {
			s.WriteString(" marker")
		}
		if horizon, ok := h.DeleteHorizon(); ok {
			fmt.Fprintf(&s, " until %d", horizon)
		}
		body, err := w.codecs.Body(h, b)
		if err != nil {
			w.t.Fatal(err)
		}
		for it := batch.Records(h, body); ; {
			r, ok, err := it.Next()
			if err != nil {
				w.t.Fatal(err)
			}
			if !ok {
				break
			}
			if !h.IsControl() {
				fmt.Fprintf(&s, " %d:%s=%s@%d", r.Offset, r.Key, r.Value, r.Timestamp)
			}
		}
		s.WriteString("\n")
	}
	return s.String()
}

func (w *written) expect(what, want string) {
	w.t.Helper()
	if got := w.String(); got != strings.TrimLeft(want, "\n") {
		w.t.Errorf("%s:\n%swant:%s", what, got, want)
	}
}

func TestNewestRecordsStay(t *testing.T) {
	w := newWritten(t)
	w.put(batch.BuilderOptions{}, "a=1", "b=1")
	w.put(batch.BuilderOptions{}, "a=2")
	w.put(batch.BuilderOptions{Compression: batch.Compression{Codec: batch.CodecZstd}}, "c=1", "a=3", "d=1")
	w.put(batch.BuilderOptions{}, "c=2")
	w.epoch = 1
	w.put(batch.BuilderOptions{}, "c=3")
	w.put(batch.BuilderOptions{}, "c=4", "d=")
	c := w.clean(1000)
	c.expect("cleaned", `
0-2 1:b=1@101
3-6 4:a=3@101
7-7
8-9 until 1050 8:c=4@100 9:d=@101
`)
	c = c.clean(1049)
	c.expect("again, in the tombstone's time", `
0-2 1:b=1@101
3-6 4:a=3@101
7-7
8-9 until 1050 8:c=4@100 9:d=@101
`)
	c.clean(1050).expect("after it", `
0-2 1:b=1@101
3-6 4:a=3@101
7-7
8-9 until 1050 8:c=4@100
`)
}

func TestProducersStay(t *testing.T) {
	w := newWritten(t)
	p := func(id int64, sequence int32) batch.BuilderOptions {
		return batch.BuilderOptions{Producer: &batch.Producer{ID: id, BaseSequence: sequence}}
	}
	w.put(p(1, 0), "a=1", "b=1")
	w.put(p(1, 2), "a=2")
	w.put(p(2, 0), "a=3")
	w.put(p(2, 1), "b=2")
	w.put(batch.BuilderOptions{}, "a=4", "b=3")
	c := w.clean(0)
	c.expect("cleaned", `
0-1 p1:1
2-2 p1:2
3-3 p2:0
4-4 p2:1
5-6 5:a=4@100 6:b=3@101
`)
	for _, e := range c.producers.Entries() {
		if was := w.producers.Entries()[e.ProducerID-1]; e.LastSequence != was.LastSequence || e.LastOffset != was.LastOffset {
			t.Errorf("producer %d is at %d, offset %d; was at %d, %d", e.ProducerID, e.LastSequence, e.LastOffset, was.LastSequence, was.LastOffset)
		}
	}
}

// A replica that copies the cleaned log recognizes each batch that a producer can have in flight.
func TestRetriesAreDuplicatesInTheCleanedLog(t *testing.T) {
	const batches = 7
	w := newWritten(t)
	for sequence := range int32(batches) {
		w.put(batch.BuilderOptions{Producer: &batch.Producer{ID: 1, BaseSequence: sequence}}, "a=1")
		w.put(batch.BuilderOptions{}, "a=2")
	}
	c := w.clean(0)
	for sequence := range int32(batches) {
		checked := c.producers.Check(&seglog.Batch{ProducerID: 1, BaseSequence: sequence}, true)
		inFlight := sequence >= batches-1-seglog.ProducerEarlierMax
		if inFlight != (checked.Verdict == seglog.Duplicate && checked.BaseOffset == 2*int64(sequence)) {
			t.Errorf("sequence %d: %+v", sequence, checked)
		}
	}
}

func TestTransactionsStayWhole(t *testing.T) {
	w := newWritten(t)
	p := func(id int64, sequence int32) batch.BuilderOptions {
		return batch.BuilderOptions{Transactional: true, Producer: &batch.Producer{ID: id, BaseSequence: sequence}}
	}
	w.put(batch.BuilderOptions{}, "a=0")
	w.put(p(1, 0), "a=aborted")
	w.put(p(2, 0), "b=1")
	w.marker(1, 0)
	w.marker(2, 1)
	w.put(p(2, 1), "b=2")
	w.marker(2, 1)
	w.put(p(1, 1), "c=1")
	w.marker(1, 1)
	c := w.clean(1000)
	c.expect("cleaned", `
0-2 0:a=0@100
3-3 p1:-1 marker
4-4 p2:-1 marker
5-5 p2:1 5:b=2@100
6-6 p2:-1 marker
7-7 p1:1 7:c=1@100
8-8 p1:-1 marker
`)
	if len(c.aborted) != 1 || c.aborted[0].FirstOffset != 1 {
		t.Errorf("aborted are %+v", c.aborted)
	}
	c = c.clean(1000)
	c.expect("again: nothing is left of two transactions", `
0-2 0:a=0@100
3-3 p1:-1 marker until 1050
4-4 p2:-1 marker until 1050
5-5 p2:1 5:b=2@100
6-6 p2:-1 marker
7-7 p1:1 7:c=1@100
8-8 p1:-1 marker
`)
	c.clean(1050).expect("their markers go", `
0-4 0:a=0@100
5-5 p2:1 5:b=2@100
6-6 p2:-1 marker
7-7 p1:1 7:c=1@100
8-8 p1:-1 marker
`)
}

// TestTailKeepsDeletions cleans a single segment without knowledge of earlier segments.
func TestTailKeepsDeletions(t *testing.T) {
	w := newWritten(t)
	w.put(batch.BuilderOptions{}, "k=")
	w.marker(7, 1)
	again := w.clean(100) // sets the delete horizon of both to 150
	for name, log := range map[string]*written{"never cleaned": w, "its horizons have passed": again} {
		log.tail = true
		if after := log.clean(1000); !slices.EqualFunc(after.batches, log.batches, bytes.Equal) {
			t.Errorf("%s: cleaned without what is below, of\n%s\nis left\n%s", name, log, after)
		}
	}
	again.tail = false
	if after := again.clean(1000); slices.EqualFunc(after.batches, again.batches, bytes.Equal) {
		t.Errorf("tombstone and marker survive a full cleaning:\n%s", after)
	}
}

// TestNothingExpiresWhileReplicaIsOffline checks that tombstones and markers are retained for an
// offline replica, which would otherwise never receive them.
func TestNothingExpiresWhileReplicaIsOffline(t *testing.T) {
	w := newWritten(t)
	w.put(batch.BuilderOptions{}, "k=")
	w.marker(7, 1)
	w.put(batch.BuilderOptions{Producer: &batch.Producer{ID: 7}}, "l=1") // the marker is not the producer's last batch
	w = w.clean(100)
	w.away = true
	if after := w.clean(1000); !slices.EqualFunc(after.batches, w.batches, bytes.Equal) {
		t.Errorf("of\n%s\nis left\n%s", w, after)
	}
	w.away = false
	w.clean(1000).expect("when it is back", `
0-1
2-2 p7:0 2:l=1@100
`)
}

// A replica that has not compacted an offset may still have the records that it deletes or aborts.
func TestNothingExpiresAboveAnotherReplicasCleaning(t *testing.T) {
	w := newWritten(t)
	w.put(batch.BuilderOptions{}, "a=1")
	w.put(batch.BuilderOptions{}, "k=")
	w.marker(7, 0)
	w.put(batch.BuilderOptions{Producer: &batch.Producer{ID: 7}}, "l=1") // the marker is not the producer's last batch
	w = w.clean(100)
	for keepFrom, want := range map[int64]int32{1: 4, 2: 3, 3: 2} {
		w.keepFrom = keepFrom
		after, records := w.clean(1000), int32(0)
		for _, b := range after.batches {
			records += header(t, b).Count
		}
		if records != want {
			t.Errorf("the others are cleaned up to offset %d, and the log is\n%s", keepFrom, after)
		}
	}
}

// TestAnyLog repeatedly cleans a growing random log. The newest record of every key must keep its
// offset, and no new records may appear.
func TestAnyLog(t *testing.T) {
	for seed := range uint64(200) {
		rng := rand.New(rand.NewPCG(seed, 0))
		w := newWritten(t)
		newest, sequences := map[string]string{}, map[int64]int32{}
		for range 4 {
			for range rng.IntN(20) {
				var records []string
				for range 1 + rng.IntN(4) {
					k := fmt.Sprintf("k%d", rng.IntN(10))
					v := fmt.Sprintf("%d", w.next+int64(len(records)))
					newest[k] = fmt.Sprintf("%s:%s=%s@%d", v, k, v, 100+len(records))
					records = append(records, k+"="+v)
				}
				o := batch.BuilderOptions{Compression: batch.Compression{Codec: batch.Codec(rng.IntN(5))}}
				if id := int64(rng.IntN(4)); id > 0 {
					o.Producer = &batch.Producer{ID: id, BaseSequence: sequences[id]}
					sequences[id] += int32(len(records))
				}
				if rng.IntN(6) == 0 {
					w.epoch++
				}
				w.put(o, records...)
			}
			if len(w.batches) == 0 {
				continue
			}
			epoch, known := w.epoch, w.producers.Entries()
			w = w.clean(0)
			w.epoch = epoch
			text := w.String()
			for k, r := range newest {
				if !strings.Contains(text, r) || strings.Count(text, k+"=") != 1 {
					t.Fatalf("seed %d: of %s only %s is to stay:\n%s", seed, k, r, text)
				}
			}
			for i, e := range w.producers.Entries() {
				if e.LastSequence != known[i].LastSequence || e.LastOffset != known[i].LastOffset {
					t.Fatalf("seed %d: producer %+v, was %+v", seed, e, known[i])
				}
			}
		}
	}
}

func TestKeysAreBounded(t *testing.T) {
	k := NewKeys(24*1000*4/3, 0.9)
	put := func(key string, offset int64) bool {
		hi, lo := k.hash([]byte(key))
		return k.put(hi, lo, offset)
	}
	newest := func(key string) int64 { return k.newest(k.hash([]byte(key))) }
	n := 0
	for ; put(fmt.Sprint(n), int64(n)); n++ {
	}
	if n < 890 || n > 910 {
		t.Errorf("%d keys fit 1000 places", n)
	}
	for i := range n {
		if got := newest(fmt.Sprint(i)); got != int64(i) {
			t.Fatalf("key %d is at %d", i, got)
		}
	}
	if newest("x") != -1 || !put("7", 5000) || newest("7") != 5000 {
		t.Error("a full map takes newer records of its keys, and knows no others")
	}
}

func TestPlan(t *testing.T) {
	seg := func(base, size, time int64) seglog.Segment {
		s := seglog.EmptySegment(base, 0)
		s.Size, s.FirstTimestamp, s.MaxTimestamp = size, time, time
		return s
	}
	segments := []seglog.Segment{seg(0, 100, 10), seg(10, 100, 20), seg(20, 100, 30), seg(30, 50, 40)}
	never := int64(1<<63 - 1)
	for _, c := range []struct {
		what            string
		cfg             Config
		stable, cleaned int64
		want            Plan
		due             bool
	}{
		{"all that is closed", Config{LagMax: never, DirtyRatio: 0.5}, 40, 0, Plan{From: 0, To: 30, Dirty: 300}, true},
		{"an open transaction", Config{LagMax: never}, 25, 0, Plan{From: 0, To: 20, Dirty: 200}, true},
		{"half is clean", Config{LagMax: never, DirtyRatio: 0.5}, 40, 20, Plan{From: 20, To: 30, Clean: 200, Dirty: 100}, false},
		{"too young", Config{LagMax: never, LagMin: 75}, 40, 0, Plan{From: 0, To: 20, Dirty: 200}, true},
		{"overdue", Config{LagMax: 60, DirtyRatio: 0.9}, 40, 20, Plan{From: 20, To: 30, Clean: 200, Dirty: 100, Overdue: 10}, true},
		{"cut since", Config{LagMax: never}, 40, 31, Plan{From: 0, To: 30, Dirty: 300}, true},
		{"nothing new", Config{LagMax: never}, 40, 30, Plan{From: 30, To: 30, Clean: 300}, false},
	} {
		c.cfg.On = true
		got := Make(&c.cfg, &Log{Segments: segments, Stable: c.stable, Cleaned: c.cleaned}, 100)
		if got != c.want || got.Due(&c.cfg) != c.due {
			t.Errorf("%s: %+v, due %t", c.what, got, got.Due(&c.cfg))
		}
	}
	groups := Groups(&Config{SegmentBytes: 200, IndexBytes: 100}, segments, 30)
	if fmt.Sprint(groups) != "[{0 2} {2 3}]" {
		t.Errorf("groups %v", groups)
	}
}
