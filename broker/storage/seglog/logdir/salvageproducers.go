package logdir

import (
	"errors"
	"math"
	"slices"

	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/broker/storage/seglog"
)

// salvage replaces the replay of a corrupt log. A producer without a cached batch below the new log end
// offset gets its sequence numbers from the intact batches. Transactions come only from the cache and the
// transaction index, because a hole may hide a marker.
func (c *producerCut) salvage(before []seglog.ProducerEntry) ([]seglog.ProducerEntry, error) {
	i, snapshot, err := c.snapshot(c.segment, before)
	if err != nil {
		return nil, err
	}
	table := seglog.NewProducerTable(0, snapshot)
	table.HighWatermark(math.MaxInt64)
	firstRemoved := map[int64]seglog.Batch{} // by producer
	next := c.v.Segments[i].Base
	lastGap := int64(-1) // the first offset of the last gap that starts below the new log end offset
	err = c.readIntact(i, func(b *seglog.Batch) {
		if next < min(b.BaseOffset, c.end) {
			lastGap = next
		}
		next = b.LastOffset() + 1
		_, seen := firstRemoved[b.ProducerID]
		if b.BaseOffset < c.end {
			table.Append(b)
		} else if !seen && !b.Control {
			firstRemoved[b.ProducerID] = *b
		}
	})
	if err != nil {
		return nil, err
	}
	replayed := table.Entries()
	entries := seglog.NewProducerTable(0, before).Below(c.end)
	for n := range entries {
		e := &entries[n]
		first, removed := firstRemoved[e.ProducerID]
		if removed && e.LastOffset < 0 {
			restoreSequence(e, entryOf(replayed, e.ProducerID), &first, lastGap)
		}
	}
	return c.reopenAborted(entries)
}

// restoreSequence sets the epoch and the batches of e to those of replayed, which may be nil. first is the
// producer's first truncated batch. If it does not continue replayed, a hole may hide the batches between
// them. Only first may then follow, so that a retry of a hidden batch is rejected and not appended again.
// A new epoch has no sequence number that would show such a hole, so it continues replayed only if that has a
// batch after lastGap.
func restoreSequence(e, replayed *seglog.ProducerEntry, first *seglog.Batch, lastGap int64) {
	e.Epoch = first.ProducerEpoch
	e.LastSequence = max(first.BaseSequence, 0) - 1
	if replayed == nil {
		return
	}
	newEpoch := replayed.Epoch < e.Epoch && first.BaseSequence == 0 && replayed.LastOffset >= lastGap
	continues := replayed.Epoch == e.Epoch && replayed.LastSequence == e.LastSequence
	if newEpoch || continues {
		e.Epoch = replayed.Epoch
		e.LastSequence = replayed.LastSequence
		e.LastOffset = replayed.LastOffset
		e.OffsetDelta = replayed.OffsetDelta
		e.Earlier = replayed.Earlier
	}
}

// readIntact calls show for the batches from segment i on, and skips the holes.
func (c *producerCut) readIntact(i int, show func(*seglog.Batch)) error {
	for ; i < len(c.v.segs); i++ {
		holes, err := c.v.findHoles(i, c.pace)
		if errors.Is(err, ErrClosed) {
			return err
		}
		if err != nil {
			holes = c.v.Holes(i)
		}
		start := Hole{To: c.v.Segments[i].Base}
		for _, after := range slices.Concat([]Hole{start}, holes) { // each read ends at the next hole
			err := c.read(i, after.Position+after.Size, after.To, c.v.SegmentEnd(i), func(h batch.Header, raw []byte) error {
				b, err := seglog.ReadBatch(&h, raw)
				if err == nil { // an invalid marker is skipped like a hole
					show(&b)
				}
				return nil
			})
			if errors.Is(err, ErrClosed) { // a hole can cause any other error
				return err
			}
		}
	}
	return nil
}

// reopenAborted adds to entries the transactions that lose their abort marker, so that no consumer
// receives their records.
func (c *producerCut) reopenAborted(entries []seglog.ProducerEntry) ([]seglog.ProducerEntry, error) {
	aborted, err := abortedIn(c.v.segs, c.end, c.end)
	if err != nil && !errors.Is(err, ErrCorrupt) {
		return nil, err
	}
	var reopened []seglog.ProducerEntry
	for _, x := range aborted {
		e := entryOf(entries, x.ProducerID)
		if e == nil {
			e = &seglog.ProducerEntry{ProducerID: x.ProducerID, LastSequence: -1, LastOffset: -1, Timestamp: -1, CoordinatorEpoch: -1}
		}
		e.FirstTxnOffset = x.FirstOffset
		reopened = append(reopened, *e)
	}
	return seglog.NewProducerTable(0, slices.Concat(reopened, entries)).Entries(), nil
}
