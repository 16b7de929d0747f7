package seglog

import (
	"fmt"
	"math"
	"reflect"
	"slices"
	"testing"

	"pgregory.net/rapid"
)

// accepted is a batch in the naive producer model, which keeps every batch.
type accepted struct {
	epoch       int16
	first, last int64 // sequence numbers
	base, end   int64
}

// naiveCheck applies Kafka's rules to the whole history of one producer.
func naiveCheck(history []accepted, b *Batch) (Verdict, int64) {
	if len(history) == 0 {
		return Accept, 0
	}
	last := history[len(history)-1]
	var same []accepted
	for _, a := range history {
		if a.epoch == last.epoch {
			same = append(same, a)
		}
	}
	all := same
	same = same[max(0, len(same)-producerBatchesMax):]
	const wrap = int64(math.MaxInt32) + 1
	first, until := int64(b.BaseSequence), (int64(b.BaseSequence)+int64(b.LastOffsetDelta))%wrap
	for i := len(same) - 1; i >= 0 && b.ProducerEpoch == last.epoch; i-- {
		if same[i].first == first && same[i].last == until {
			return Duplicate, same[i].base
		}
	}
	switch {
	case b.ProducerEpoch == last.epoch && inPast(all, first, until):
		return Past, 0
	case b.ProducerEpoch < last.epoch:
		return InvalidEpoch, 0
	case b.ProducerEpoch > last.epoch && first != 0, b.ProducerEpoch == last.epoch && first != (last.last+1)%wrap:
		return OutOfOrder, 0
	}
	return Accept, 0
}

// inPast reports whether these sequence numbers are in the producer's gapless run up to its last
// batch, and precede the cached batches.
func inPast(batches []accepted, first, until int64) bool {
	const wrap = int64(math.MaxInt32) + 1
	var numbers []int64 // in descending order
	remembered := -1
	for i := len(batches) - 1; i >= 0; i-- {
		b := batches[i]
		if len(numbers) > 0 && (b.last+1)%wrap != numbers[len(numbers)-1] {
			break
		}
		for k := b.end - b.base - 1; k >= 0; k-- {
			numbers = append(numbers, (b.first+k)%wrap)
		}
		if i == max(0, len(batches)-producerBatchesMax) {
			remembered = len(numbers)
		}
	}
	from, to := slices.Index(numbers, until), slices.Index(numbers, first)
	return remembered > 0 && from >= remembered && to >= from
}

func TestProducersAgreeWithNaiveModel(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		table := NewProducerTable(0, nil)
		history := map[int64][]accepted{}
		next := int64(0)
		for range rapid.IntRange(1, 80).Draw(t, "steps") {
			pid := rapid.Int64Range(1, 2).Draw(t, "pid")
			b := Batch{
				BaseOffset: next, ProducerID: pid, LastOffsetDelta: rapid.Int32Range(0, 2).Draw(t, "delta"),
				ProducerEpoch: rapid.SampledFrom([]int16{3, 3, 3, 3, 4, 2}).Draw(t, "epoch"),
			}
			// Most batches are in order or repeat a recent batch. Sequence numbers wrap.
			h := history[pid]
			switch kind := rapid.IntRange(0, 9).Draw(t, "kind"); {
			case len(h) == 0:
				b.BaseSequence = rapid.SampledFrom([]int32{0, 1, math.MaxInt32 - 9, math.MaxInt32 - 1, math.MaxInt32}).Draw(t, "start")
			case kind <= 5:
				b.BaseSequence = int32((h[len(h)-1].last + 1) % (math.MaxInt32 + 1))
			case kind <= 8:
				old := h[max(0, len(h)-rapid.IntRange(1, 7).Draw(t, "back"))]
				b.BaseSequence, b.LastOffsetDelta, b.ProducerEpoch = int32(old.first), int32(old.end-old.base-1), old.epoch
			default:
				b.BaseSequence = rapid.Int32Range(0, 3).Draw(t, "seq")
			}
			want, base := naiveCheck(h, &b)
			got := table.Check(&b, true)
			if got.Verdict != want || want == Duplicate && (got.BaseOffset != base || got.LastOffset != base+int64(b.LastOffsetDelta)) {
				t.Fatalf("%+v: %+v, want verdict %d at %d, history %+v", b, got, want, base, h)
			}
			if want != Accept {
				continue
			}
			table.Append(&b)
			history[pid] = append(h, accepted{b.ProducerEpoch, int64(b.BaseSequence), int64(b.LastSequence()), next, next + int64(b.LastOffsetDelta) + 1})
			next += int64(b.LastOffsetDelta) + 1
			switch rapid.IntRange(0, 19).Draw(t, "event") {
			case 3:
				next = max(0, next-rapid.Int64Range(1, 8).Draw(t, "cut"))
				table.Truncate(next)
				for id, h := range history {
					history[id] = cut(h, next)
				}
			case 0, 1: // moldau.marks keeps the state that Duplicate needs
				table = NewProducerTable(0, table.Entries())
				for id, h := range history {
					history[id] = h[max(0, len(h)-producerBatchesMax):]
				}
			case 2:
				table = NewProducerTable(0, mustDecode(t, EncodeSnapshot(table.Entries())))
				for id, h := range history { // a snapshot keeps only the last batch
					history[id] = h[max(0, len(h)-1):]
				}
			}
		}
	})
}

// cut returns the cached batches of a producer that remain after the batches that end above offset
// are truncated.
func cut(history []accepted, offset int64) []accepted {
	n := len(history)
	for n > 0 && history[n-1].end > offset {
		n--
	}
	if n == len(history) {
		return history
	}
	from := max(0, len(history)-producerBatchesMax)
	for from < n && history[from].epoch != history[len(history)-1].epoch {
		from++
	}
	return history[min(from, n):n]
}

func mustDecode(t *rapid.T, b []byte) []ProducerEntry {
	entries, err := DecodeSnapshot(b)
	if err != nil {
		t.Fatal(err)
	}
	return entries
}

// TestCutOfAllUnderWay truncates all five in-flight batches of a producer, which then continues at
// the first of their sequence numbers.
func TestCutOfAllUnderWay(t *testing.T) {
	table := NewProducerTable(0, nil)
	for i := range int32(7) {
		table.Append(&Batch{BaseOffset: int64(i), ProducerID: 1, BaseSequence: i})
	}
	table.Truncate(2)
	for sequence, want := range []Verdict{1: Duplicate, 2: Accept, 3: OutOfOrder} {
		if c := table.Check(&Batch{BaseOffset: 2, ProducerID: 1, BaseSequence: int32(sequence)}, true); sequence > 0 && c.Verdict != want {
			t.Errorf("sequence %d: verdict %d, want %d", sequence, c.Verdict, want)
		}
	}
}

// A marker starts an epoch that has no batches yet, so no sequence number of that epoch is in the
// past.
func TestNothingIsPastInANewEpoch(t *testing.T) {
	table := NewProducerTable(0, nil)
	table.Append(&Batch{ProducerID: 1, LastOffsetDelta: 9})
	table.Append(&Batch{BaseOffset: 10, ProducerID: 1, ProducerEpoch: 1, Control: true, Marker: MarkerCommit, BaseSequence: -1})
	if c := table.Check(&Batch{BaseOffset: 11, ProducerID: 1, ProducerEpoch: 1, BaseSequence: math.MaxInt32 - 1}, true); c.Verdict != OutOfOrder {
		t.Errorf("verdict %d, want %d", c.Verdict, OutOfOrder)
	}
}

// TestTransactions checks the first unstable offset and the transaction index entries of an
// imported log.
func TestTransactions(t *testing.T) {
	table := NewProducerTable(0, nil)
	data := func(offset, pid int64) {
		table.Append(&Batch{BaseOffset: offset, ProducerID: pid, Transactional: true})
	}
	marker := func(offset, pid int64, m Marker) string {
		a, ok := table.Append(&Batch{BaseOffset: offset, ProducerID: pid, Transactional: true, Control: true, Marker: m, BaseSequence: -1})
		return fmt.Sprint(a, ok)
	}
	expect := func(what string, got, want any) {
		t.Helper()
		if fmt.Sprint(got) != fmt.Sprint(want) {
			t.Errorf("%s: %v, want %v", what, got, want)
		}
	}
	expect("nothing open", table.FirstUnstable(), -1)
	data(0, 1)
	data(1, 2)
	data(2, 1)
	expect("two open", table.FirstUnstable(), 0)
	expect("outside the transaction", table.Check(&Batch{BaseOffset: 3, ProducerID: 1, BaseSequence: 1}, true).Verdict, InvalidTxn)
	expect("abort", marker(3, 1, MarkerAbort), "{1 0 3 1} true")
	expect("marker above the high watermark", table.FirstUnstable(), 0)
	table.HighWatermark(3)
	expect("marker at the high watermark", table.FirstUnstable(), 0)
	table.HighWatermark(4)
	expect("marker below the high watermark", table.FirstUnstable(), 1)
	snapshot, err := DecodeSnapshot(EncodeSnapshot(table.Entries()))
	expect("snapshot", err, nil)
	expect("after a restart", NewProducerTable(0, snapshot).FirstUnstable(), 1)
	expect("commit", marker(4, 2, MarkerCommit), "{0 0 0 0} false")
	expect("marker without a transaction", marker(5, 2, MarkerAbort), "{0 0 0 0} false")
	table.Truncate(4)
	expect("the marker is cut off", table.FirstUnstable(), 1)
	expect("open transactions do not expire", table.Expire(1<<40, 1<<40), 1)
	expect("producers left", table.Len(), 1)
	table.Truncate(1)
	expect("all of it is cut off", table.FirstUnstable(), -1)
	expect("old coordinator", func() Verdict {
		table.Append(&Batch{BaseOffset: 9, ProducerID: 5, Control: true, Marker: MarkerCommit, CoordinatorEpoch: 3})
		return table.Check(&Batch{BaseOffset: 10, ProducerID: 5, Control: true, Marker: MarkerCommit, CoordinatorEpoch: 2}, false).Verdict
	}(), CoordinatorFenced)
}

// A full table evicts the producers that appended least recently, but never one with an open
// transaction.
func TestProducersMakeRoom(t *testing.T) {
	table := NewProducerTable(8, nil)
	for i := range int64(8) {
		table.Append(&Batch{BaseOffset: i, ProducerID: 100 - i, Transactional: i == 0})
	}
	table.Append(&Batch{BaseOffset: 9, ProducerID: 99}) // the second producer is now the most recent
	table.Append(&Batch{BaseOffset: 10, ProducerID: 1})
	var ids []int64
	for _, e := range table.Entries() {
		ids = append(ids, e.ProducerID)
	}
	if want := []int64{1, 93, 94, 95, 96, 99, 100}; !reflect.DeepEqual(ids, want) {
		t.Errorf("producers %v, want %v", ids, want)
	}
}

// TestMarkerIsCutOff truncates an uncommitted marker that started an epoch (KIP-890). The
// producer's batches are known again, and the same marker ends the transaction when it is retried.
func TestMarkerIsCutOff(t *testing.T) {
	for _, restart := range []bool{false, true} {
		testMarkerIsCutOff(t, restart)
	}
}

func testMarkerIsCutOff(t *testing.T, restart bool) {
	table := NewProducerTable(0, nil)
	table.Append(&Batch{BaseOffset: 0, ProducerID: 1, ProducerEpoch: 4, Transactional: true, LastOffsetDelta: 1})
	marker := &Batch{BaseOffset: 2, ProducerID: 1, ProducerEpoch: 5, Transactional: true, BaseSequence: -1}
	marker.EndsTransaction(false, 1, 2)
	table.Append(marker)
	if restart {
		e, rest, ok := TakeProducer(table.Entries()[0].AppendTo(nil))
		if !ok || len(rest) > 0 {
			t.Fatalf("a producer is not read as it was written, %d bytes are left", len(rest))
		}
		table = NewProducerTable(0, []ProducerEntry{e})
	}
	table.Truncate(2)
	if first := table.FirstUnstable(); first != 0 {
		t.Errorf("the first unstable offset is %d", first)
	}
	if c := table.Check(&Batch{BaseOffset: 2, ProducerID: 1, ProducerEpoch: 4, Transactional: true, LastOffsetDelta: 1}, true); c.Verdict != Duplicate {
		t.Errorf("the transaction's batch gets the verdict %d, want %d", c.Verdict, Duplicate)
	}
	if c := table.Check(marker, false); c.Verdict != Accept {
		t.Errorf("the marker gets the verdict %d, want %d", c.Verdict, Accept)
	}
}
