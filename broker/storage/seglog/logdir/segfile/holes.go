package segfile

import (
	"fmt"
	"math"

	"github.com/moldau/moldau/broker/storage/batch"
)

// Hole is a run of corrupt bytes between the valid batches of a segment.
type Hole struct {
	// From and To delimit the offsets that the bytes held. To is exclusive.
	From, To int64
	// Position and Size locate the bytes in the segment's .log.
	Position, Size int64
}

// HoleError is the error of a read that needs the bytes of a known hole. It matches ErrCorrupt.
type HoleError struct{ Hole }

func (e *HoleError) Error() string {
	return fmt.Sprintf("%v: offsets %d to %d", ErrCorrupt, e.From, e.To-1)
}

// Unwrap returns ErrCorrupt.
func (e *HoleError) Unwrap() error { return ErrCorrupt }

// Avoid gives the Reader the segment's known holes. A search that reaches a hole then fails.
func (r *Reader) Avoid(holes *[]Hole) { r.holes = holes }

// SkipHoles makes searches by offset treat each known hole as one batch without records. The caller
// must not serve a range that includes a hole.
func (r *Reader) SkipHoles() { r.skipHoles = true }

// inHole is like read for a position in a known hole. found is false for any other position.
func (h *headers) inHole(position int64) (head batch.Header, found bool, err error) {
	for _, hole := range *h.holes {
		if position < hole.Position || position >= hole.Position+hole.Size {
			continue
		}
		if !h.skipHoles || position != hole.Position || hole.Size > math.MaxInt32 {
			return head, true, &HoleError{hole}
		}
		h.after, h.next = position+hole.Size, hole.To
		return batch.Header{
			BaseOffset: hole.From, LastOffsetDelta: int32(hole.To - hole.From - 1), Length: int32(hole.Size - batch.LogOverhead),
			BaseTimestamp: batch.NoTimestamp, MaxTimestamp: batch.NoTimestamp, ProducerID: batch.NoProducerID,
		}, true, nil
	}
	return head, false, nil
}
