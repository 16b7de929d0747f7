package logdir

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/broker/storage/seglog"
)

// txnBatch is a batch of one record in a txnModel.
type txnBatch struct {
	seglog.Batch
	key  string // empty for a transaction marker
	data []byte
}

// txnModel is the expected state of a log that has transactions and may be compacted.
type txnModel struct {
	start, end  int64
	durable     int64      // a power loss may remove the records from this offset
	committed   int64      // the log is never truncated below this offset
	cleaned     int64      // the cleaner may have removed records below this offset
	restartedAt int64      // offset of the last restart
	since       int64      // a truncation may have removed producers that last wrote below this offset
	batches     []txnBatch // including deleted batches and those below a restart
}

// truncate removes the batches from offset.
func (m *txnModel) truncate(offset int64) {
	if n := slices.IndexFunc(m.batches, func(b txnBatch) bool { return b.BaseOffset >= offset }); n >= 0 {
		m.batches, m.since = slices.Clone(m.batches[:n]), offset
	}
	m.committed = min(m.committed, offset)
}

// lastOf returns the producer's last batch below offset, or nil.
func (m *txnModel) lastOf(producer, offset int64) *txnBatch {
	for i, b := range slices.Backward(m.batches) {
		if b.ProducerID == producer && b.BaseOffset < offset {
			return &m.batches[i]
		}
	}
	return nil
}

// outcome returns the marker that ends the transaction of b, or NoMarker.
func (m *txnModel) outcome(b *txnBatch) seglog.Marker {
	for _, later := range m.batches {
		if later.ProducerID == b.ProducerID && later.Control && later.BaseOffset > b.BaseOffset {
			return later.Marker
		}
	}
	return seglog.NoMarker
}

// removable reports whether the cleaner may have removed the record of b.
func (m *txnModel) removable(b *txnBatch) bool {
	replaces := func(later txnBatch) bool {
		return later.key == b.key && b.BaseOffset < later.BaseOffset && later.BaseOffset < m.cleaned &&
			(!later.Transactional || m.outcome(&later) == seglog.MarkerCommit)
	}
	return b.BaseOffset < m.cleaned && (b.Control || m.outcome(b) == seglog.MarkerAbort || slices.ContainsFunc(m.batches, replaces))
}

// verifyRecovered checks that a recovered log is in the state before an operation, in the state after
// it, or in between. It returns the model of the recovered log.
func verifyRecovered(p *Partition, st *seglog.State, before, after txnModel) (txnModel, error) {
	m := after
	if len(before.batches) > len(after.batches) { // an interrupted truncation may leave the old batches
		m.batches = before.batches
	}
	m.truncate(st.End)
	lowest, highest := min(before.durable, after.durable), max(before.end, after.end)
	if st.End == before.restartedAt {
		m.restartedAt = st.End
	}
	switch {
	case st.Evidence.Hole || st.End < st.Evidence.SyncedThrough:
		return m, errors.New("the log is damaged")
	case st.LogStart != before.start && st.LogStart != after.start:
		return m, fmt.Errorf("the log starts at %d, want %d or %d", st.LogStart, before.start, after.start)
	case st.End < lowest || st.End > highest:
		return m, fmt.Errorf("the log ends at %d, want %d to %d", st.End, lowest, highest)
	}
	return m, cmp.Or(m.verifyEpochs(st), m.verifyProducers(st), m.verifyRecords(p, st))
}

// verifyEpochs checks the leader epoch of each offset, and that of the last batch even if it is deleted.
func (m *txnModel) verifyEpochs(st *seglog.State) error {
	epochs, last := seglog.NewEpochCache(st.Epochs), int32(-1)
	for _, b := range m.batches {
		if got := epochs.EpochOf(b.BaseOffset); b.BaseOffset >= st.LogStart && got != b.LeaderEpoch {
			return fmt.Errorf("offset %d has epoch %d, want %d", b.BaseOffset, got, b.LeaderEpoch)
		}
		if b.BaseOffset == st.End-1 {
			last = b.LeaderEpoch
		}
	}
	if got := st.Evidence.LastEpoch; got != last && (got >= 0 || st.End != m.restartedAt) {
		return fmt.Errorf("the last epoch is %d, want %d", got, last)
	}
	return nil
}

// verifyProducers checks the open transactions and the last record of each producer.
func (m *txnModel) verifyProducers(st *seglog.State) error {
	for id := range int64(3) {
		got := seglog.ProducerEntry{LastOffset: -1, FirstTxnOffset: -1}
		if i := slices.IndexFunc(st.Producers, func(e seglog.ProducerEntry) bool { return e.ProducerID == id }); i >= 0 {
			got = st.Producers[i]
		}
		last, open := int64(-1), int64(-1)
		for _, b := range m.batches {
			if b.ProducerID != id || b.Control {
				continue
			}
			if last = b.BaseOffset; open < 0 && b.Transactional && m.outcome(&b) == seglog.NoMarker {
				open = b.BaseOffset
			}
		}
		if got.FirstTxnOffset != open {
			return fmt.Errorf("the open transaction of producer %d starts at %d, want %d", id, got.FirstTxnOffset, open)
		}
		if got.LastOffset != last && (got.LastOffset >= 0 || last >= m.since) {
			return fmt.Errorf("the last record of producer %d is at %d, want %d", id, got.LastOffset, last)
		}
	}
	return nil
}

// verifyRecords checks that the log has its records, and that a consumer would skip exactly the
// aborted records.
func (m *txnModel) verifyRecords(p *Partition, st *seglog.State) error {
	for _, b := range m.batches {
		if b.BaseOffset < st.LogStart {
			continue
		}
		e, err := p.Read(unknownPlan(b.BaseOffset, st.End, 1, true))
		if err != nil || e == nil {
			return fmt.Errorf("cannot read offset %d: %v", b.BaseOffset, err)
		}
		data := make([]byte, e.Len)
		_, err = e.File.ReadAt(data, e.Off)
		e.Release()
		h, parseErr := batch.ParseHeader(data)
		aborted, abortedErr := p.AbortedTransactions(b.BaseOffset, b.BaseOffset+1)
		if err := cmp.Or(err, parseErr, abortedErr); err != nil {
			return fmt.Errorf("offset %d: %w", b.BaseOffset, err)
		}
		if m.removable(&b) && (b.Control || h.BaseOffset != b.BaseOffset || len(data) == batch.HeaderSize) {
			continue
		}
		// The cleaner extends a batch over the offsets of the removed batches that follow it.
		if h.BaseOffset != b.BaseOffset || !bytes.Equal(data[batch.HeaderSize:], b.data[batch.HeaderSize:]) {
			return fmt.Errorf("offset %d has the wrong batch %s", b.BaseOffset, h.String())
		}
		skipped := slices.ContainsFunc(aborted, func(t seglog.AbortedTxn) bool { return t.ProducerID == b.ProducerID })
		if !b.Control && skipped != (m.outcome(&b) == seglog.MarkerAbort) {
			return fmt.Errorf("offset %d of producer %d has the wrong aborted transactions %v", b.BaseOffset, b.ProducerID, aborted)
		}
	}
	return nil
}
