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
