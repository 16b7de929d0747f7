package mixed

import (
	"github.com/moldau/moldau/broker/storage/batch"
)

// Kafka's cleaner leaves gaps between batches, and Moldau's cleaner covers them (ADR 0030). This file translates
// between the two forms.

// gapOffsetsMax is the widest gap that is covered in one response. The offsets of a segment must fit in 31 bits.
const gapOffsetsMax = 1 << 30

// CloseGaps returns a copy of a Kafka leader's response with an empty batch in each gap. next is the fetch
// offset. It returns nil if there is no gap. Bytes that are not whole batches are left for the caller to report.
//
// An empty batch has the leader epoch of the batch that follows it. If the epoch really began later, a replica
// that ends in the gap truncates offsets that have no records. The opposite error would hide a divergence.
func CloseGaps(records []byte, next int64) (closed []byte) {
	first, copied := next, 0
	for rest := records; len(rest) > 0; {
		h, _, after, err := batch.Next(rest)
		if err != nil {
			break
		}
		if at := len(records) - len(rest); h.BaseOffset > next {
			closed = append(closed, records[copied:at]...)
			copied = at
			switch {
			case h.BaseOffset-first <= gapOffsetsMax:
				closed = appendEmpty(closed, next, h.BaseOffset, h.LeaderEpoch)
			case at == 0:
				return appendEmpty(nil, next, next+gapOffsetsMax, h.LeaderEpoch)
			default:
				return closed
			}
		}
		next = h.NextOffset()
		rest = after
	}
	if closed == nil {
		return nil
	}
	return append(closed, records[copied:]...)
}

// AllDense reports whether records consists of whole batches that compaction has not changed.
func AllDense(records []byte) bool {
	for len(records) > 0 {
		h, _, rest, err := batch.Next(records)
		if err != nil || !h.IsDense() {
			return false
		}
		records = rest
	}
	return true
}

// Fetch describes the fetch of a Kafka follower.
type Fetch struct {
	// Offset is the fetch offset, and End is the leader's log end offset.
	Offset, End int64
	// IsLast reports whether a batch may be the last one of its producer, which defines the next sequence number.
	IsLast func(batch.Header) bool
}

// OpenGaps gives whole batches, in place, the form that Kafka's cleaner would have left. Kafka serves stored batches
// as they are, and several clients stall on empty and extended ones. The result is empty if the follower needs none of
// the batches. next is the offset after the last batch of records.
func OpenGaps(records []byte, f Fetch) (opened []byte, next int64, err error) {
	opened = records[:0]
	epoch := int32(-1)
	for rest := records; len(rest) > 0; {
		h, whole, after, err := batch.Next(rest)
		if err != nil {
			return nil, 0, err
		}
		needed, err := trim(h, whole, &f)
		if err != nil {
			return nil, 0, err
		}
		if needed {
			opened = append(opened, whole...)
		}
		rest, next, epoch = after, h.NextOffset(), h.LeaderEpoch
	}
	if len(opened) == 0 && next >= f.End { // the follower must reach the log end to join the ISR
		opened = appendEmpty(opened, max(f.Offset, next-gapOffsetsMax), next, epoch)
	}
	return opened, next, nil
}

// trim ends a batch at its last record, in place, and reports whether a Kafka follower needs it.
func trim(h batch.Header, whole []byte, f *Fetch) (needed bool, err error) {
	if h.IsDense() {
		return true, nil
	}
	err = batch.CheckCRC(whole) // neither a gap nor a new checksum may hide corruption
	if err != nil {
		return false, err
	}
	end := h.BaseOffset
	if h.Count > 0 {
		end, err = batch.FindRecordsEnd(h, whole)
	}
	switch {
	case err != nil:
		return false, err
	case h.BaseOffset < f.Offset && end <= f.Offset: // the follower would stop replicating the partition
		return false, nil
	case h.IsControl(), h.ProducerID != batch.NoProducerID && f.IsLast(h):
		return true, nil
	case h.Count == 0:
		return false, nil
	case end < h.NextOffset() && h.NextOffset() < f.End:
		batch.Extend(whole, end-1)
	}
	return true, nil
}

// appendEmpty appends an empty batch that covers the offsets from first up to, but not including, end.
func appendEmpty(dst []byte, first, end int64, leaderEpoch int32) []byte {
	dst = append(dst, make([]byte, batch.HeaderSize)...)
	batch.PutEmpty(dst[len(dst)-batch.HeaderSize:], first, end-1, leaderEpoch)
	return dst
}
