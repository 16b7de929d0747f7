package seglog

import (
	"math"
	"testing"
)

// TestRestartForgetsATruncatedTransaction covers a marker that starts a new epoch, so that its producer
// has no cached batch.
func TestRestartForgetsATruncatedTransaction(t *testing.T) {
	table := NewProducerTable(0, nil)
	table.Append(&Batch{ProducerID: 7, Transactional: true})
	table.Append(&Batch{BaseOffset: 1, ProducerID: 7, ProducerEpoch: 1, BaseSequence: -1, Transactional: true, Control: true, Marker: MarkerAbort})
	for offset, want := range []int64{-1, 0} {
		restarted := NewProducerTable(0, table.Below(int64(offset)))
		if got := restarted.FirstUnstable(); got != want {
			t.Errorf("below offset %d, the first unstable offset is %d, want %d", offset, got, want)
		}
	}
}

// TestTruncationKeepsAFence covers a producer whose only trace is the marker that has fenced it.
func TestTruncationKeepsAFence(t *testing.T) {
	table := NewProducerTable(0, nil)
	table.Append(&Batch{ProducerID: 7, Transactional: true})
	table.Append(&Batch{BaseOffset: 1, ProducerID: 7, ProducerEpoch: 1, BaseSequence: -1, Transactional: true, Control: true, Marker: MarkerAbort})
	table.Append(&Batch{BaseOffset: 2, ProducerID: 8})
	table.Truncate(2)
	if c := table.Check(&Batch{ProducerID: 7, BaseSequence: 1, Transactional: true}, true); c.Verdict != InvalidEpoch {
		t.Errorf("a batch of the fenced epoch has the result %+v", c)
	}
}

// TestProducerOfAnUncommittedMarkerStays covers a replica that is cut off for longer than its producers
// take to expire, restarts, and then truncates a marker.
func TestProducerOfAnUncommittedMarkerStays(t *testing.T) {
	table := NewProducerTable(0, nil)
	table.Append(&Batch{ProducerID: 7, Transactional: true})
	table.HighWatermark(1)
	table.Append(&Batch{BaseOffset: 1, ProducerID: 7, BaseSequence: -1, Transactional: true, Control: true, Marker: MarkerAbort})
	table.Expire(math.MaxInt64, 2)
	restarted := NewProducerTable(0, table.Entries())
	restarted.Truncate(1)
	if got := restarted.FirstUnstable(); got != 0 {
		t.Errorf("the first unstable offset is %d, want 0", got)
	}
	if table.HighWatermark(2); table.Expire(math.MaxInt64, 2) != 1 {
		t.Error("the producer does not expire after its marker is committed")
	}
}

// TestFullTableKeepsTheProducerOfAnUncommittedMarker is like TestProducerOfAnUncommittedMarkerStays,
// but a new producer needs room.
func TestFullTableKeepsTheProducerOfAnUncommittedMarker(t *testing.T) {
	table := NewProducerTable(2, nil)
	table.Append(&Batch{ProducerID: 7, Transactional: true})
	table.HighWatermark(1)
	table.Append(&Batch{BaseOffset: 1, ProducerID: 7, BaseSequence: -1, Transactional: true, Control: true, Marker: MarkerAbort})
	table.Append(&Batch{BaseOffset: 2, ProducerID: 8})
	table.Append(&Batch{BaseOffset: 3, ProducerID: 9})
	if got := table.Entries(); len(got) != 2 || got[0].ProducerID != 7 || got[1].ProducerID != 9 {
		t.Errorf("the table holds %+v, want the producers 7 and 9", got)
	}
}

// TestNoProducerPrecedesOffsetZero covers the state from which recovery replays a truncated log.
func TestNoProducerPrecedesOffsetZero(t *testing.T) {
	table := NewProducerTable(0, nil)
	table.Append(&Batch{BaseOffset: 5, ProducerID: 7, ProducerEpoch: 1, BaseSequence: -1, Transactional: true, Control: true, Marker: MarkerAbort})
	if got := table.Below(0); len(got) > 0 {
		t.Errorf("the producers below offset 0 are %+v", got)
	}
}

// TestRestartKeepsAProducerWithLaterBatches loses more batches of a producer than a table caches, as an
// unclean election can.
func TestRestartKeepsAProducerWithLaterBatches(t *testing.T) {
	table := NewProducerTable(0, nil)
	for i := range int32(10) {
		table.Append(&Batch{BaseOffset: int64(i), ProducerID: 7, ProducerEpoch: 1, BaseSequence: i})
	}
	stored, err := DecodeProducers(EncodeProducers(table.Below(2)))
	if err != nil {
		t.Fatal(err)
	}
	restarted := NewProducerTable(0, stored)
	for _, c := range []struct {
		epoch    int16
		sequence int32
		want     Verdict
	}{{1, 10, OutOfOrder}, {1, 1, OutOfOrder}, {1, 0, OutOfOrder}, {0, 0, InvalidEpoch}, {1, 4, Accept}, {2, 0, Accept}} {
		got := restarted.Check(&Batch{ProducerID: 7, ProducerEpoch: c.epoch, BaseSequence: c.sequence}, true)
		if got.Verdict != c.want {
			t.Errorf("%+v: got %+v", c, got)
		}
	}
}
