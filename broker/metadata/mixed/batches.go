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

// Remainder returns the batch that replaces the first batch of a response to a Kafka follower, or nil if the
// response can be sent as it is. A follower stops replicating a partition if a batch starts below its log end.
// If the batch has records at the fetch offset, the follower's log is empty, and it accepts the batch.
func Remainder(h batch.Header, whole []byte, fetchOffset int64) ([]byte, error) {
	if h.BaseOffset >= fetchOffset {
		return nil, nil
	}
	if err := batch.CheckCRC(whole); err != nil {
		return nil, err
	}
	if h.Count > 0 {
		end, err := batch.FindRecordsEnd(h, whole)
		if err != nil || end > fetchOffset {
			return nil, err
		}
	}
	return appendEmpty(nil, fetchOffset, h.NextOffset(), h.LeaderEpoch), nil
}

// appendEmpty appends an empty batch that covers the offsets from first up to, but not including, end.
func appendEmpty(dst []byte, first, end int64, leaderEpoch int32) []byte {
	dst = append(dst, make([]byte, batch.HeaderSize)...)
	batch.PutEmpty(dst[len(dst)-batch.HeaderSize:], first, end-1, leaderEpoch)
	return dst
}
