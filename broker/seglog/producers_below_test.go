package seglog

import "testing"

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
