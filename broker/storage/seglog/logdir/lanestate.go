package logdir

import (
	"fmt"

	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/broker/storage/tail"
)

// laneState is the append lane's state for a partition: the log as written.
type laneState struct {
	infos     []seglog.Segment // one per segment in the published list; the last is active
	end       int64            // log end offset: one past the last offset written
	start     int64            // requested log start offset
	epochs    seglog.EpochCache
	producers *seglog.ProducerTable // nil until a producer id is seen
	// producerCut is the replay that the waiting truncation has started, or nil.
	producerCut *producerCut

	unsynced []*segment // `os` topics: segments written since the last background sync started
	syncing  []*segment // segments of the last background sync, which may still be running
	aborts   []*segment // segments whose transaction index has grown since the last marks
	detached []*segment // removed from the log, but not yet renamed
	logged   bool       // the journal got a log start offset or a truncation since the last marks
	rate     tail.Rate  // of its appends
	item     *item      // this turn's item for the committer

	queue      []seglog.Op // operations of this turn that are not yet executed
	touched    bool        // in the turn's list
	exchanging bool        // an exchange is running: truncations and deletions wait
	waits      bool        // the first operation is a truncation that waits for journal space or for a replay
	changed    bool        // changed since the last marks, and in the lane's list
	used       bool        // a clean shutdown must write its files: it changed since Open or was found incomplete
	rejecting  bool        // after a failed write, until OpResume
	lost       bool        // the replica was notified that the log is offline
}

// active returns the segment that receives appends.
func (t *laneState) active() *seglog.Segment { return &t.infos[len(t.infos)-1] }

// take accounts for the batches of ap, which were just written, and returns their transaction index
// entries.
func (t *laneState) take(ap *seglog.Append) ([]seglog.AbortedTxn, error) {
	var aborted []seglog.AbortedTxn
	rest, next := ap.Data.Bytes, ap.FirstOffset
	index, times := ap.Entries.Index(), ap.Entries.Time()
	for len(rest) > 0 {
		h, bytes, after, err := batch.Next(rest)
		if err != nil {
			return nil, fmt.Errorf("append at offset %d: %w", next, err)
		}
		if !seglog.Follows(next, h.BaseOffset, h.LastOffset()) {
			return nil, fmt.Errorf("append at offset %d: batch has base offset %d", next, h.BaseOffset)
		}
		a := t.active()
		if len(index) > 0 && index[0].Position == a.Size {
			index = index[1:]
			a.SinceIndex = 0
		}
		a.AddBatch(&h)
		t.epochs = t.epochs.Assign(h.LeaderEpoch, h.BaseOffset)
		if h.HasProducer() {
			txn, ok, err := t.takeProducer(&h, bytes)
			if err != nil {
				return nil, err
			}
			if ok {
				aborted = append(aborted, txn)
			}
		}
		next, rest = h.NextOffset(), after
	}
	if next != ap.LastOffset+1 {
		return nil, fmt.Errorf("append at offset %d: batches end at %d, not %d", ap.FirstOffset, next, ap.LastOffset+1)
	}
	t.countEntries(ap.Entries.Index(), times)
	t.end = next
	return aborted, nil
}

// countEntries accounts for index entries of the active segment.
func (t *laneState) countEntries(index []seglog.IndexEntry, times []seglog.TimeEntry) {
	a := t.active()
	a.IndexEntries += len(index)
	a.TimeEntries += len(times)
	if n := len(times); n > 0 {
		a.IndexedTimestamp = times[n-1].Timestamp
	}
}

func (t *laneState) takeProducer(h *batch.Header, bytes []byte) (seglog.AbortedTxn, bool, error) {
	if t.producers == nil {
		t.producers = seglog.NewProducerTable(0, nil)
	}
	b, err := seglog.ReadBatch(h, bytes)
	if err != nil {
		return seglog.AbortedTxn{}, false, err
	}
	txn, ok := t.producers.Append(&b)
	return txn, ok, nil
}

// cutProducers applies a truncation to the producer state.
func (t *laneState) cutProducers(restored *seglog.RestoredProducers) {
	t.producerCut = nil
	if t.producers == nil && restored != nil {
		t.producers = seglog.NewProducerTable(0, nil)
	}
	if t.producers != nil {
		t.producers.Truncate(t.end)
		t.producers.Restore(restored)
	}
}

// expire applies an OpExpire at the high watermark hw, and reports whether it removed a producer.
func (t *laneState) expire(wall, end, hw int64) bool {
	if t.producers == nil {
		return false
	}
	t.producers.HighWatermark(hw)
	return t.producers.Expire(wall, end) > 0
}

// hasUnsynced reports whether the log may have bytes that were written with durability `os` and are not synced.
func (t *laneState) hasUnsynced() bool { return len(t.unsynced)+len(t.syncing) > 0 }
