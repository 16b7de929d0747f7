package consumerread

import (
	"math"

	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/broker/storage/seglog"
)

// creepMax is the largest number of offsets at the end of a log that a consumer may pass with one
// fetch each.
const creepMax = 256

// rewindingVersionMax is the highest Fetch version of kafka-go's Reader. The default versions of Sarama
// and KafkaJS are higher.
const rewindingVersionMax = 10

// surelyNeeded reports whether a header proves that its batch has a record at or after from.
func surelyNeeded(h *batch.Header, from int64) bool {
	return h.Count > 0 && from < h.BaseOffset+int64(h.Count)
}

// lastBatch is a batch with records that no other record follows.
type lastBatch struct {
	header     batch.Header
	recordsEnd int64 // the offset after its last record
}

// repeats decides how a consumer at from reaches end if no record lies in between. It reports whether
// the response repeats the last record, in a batch that is extended to end.
// The alternative is one empty batch.
//
// Neither suits every client. After a response without any record, kafka-go rewinds to offset 1, and
// KafkaJS repeats its fetch. After a response whose records are all below the fetch offset, Sarama
// and KafkaJS advance by only one offset. The batch is therefore repeated at the two offsets that a
// consumer reaches by reading it, and where little is left. Sarama then gets the empty batch with its
// second fetch. A request that may come from kafka-go always gets the repeated record, because a rewind
// delivers old records again, whereas additional fetches only cost time. Deleted records are never repeated.
func (l *lastBatch) repeats(from, end int64, f Fetch) bool {
	if l.recordsEnd <= f.LogStart || end-l.header.BaseOffset > math.MaxInt32 {
		return false
	}
	if f.Version <= rewindingVersionMax {
		return true
	}
	return from == l.recordsEnd || from == l.header.NextOffset() || end-from <= creepMax
}

// DropEmpty removes the empty batches from b in place. It returns the remaining batches, and the
// offset after the last batch that it examined. It stops before a batch that is incomplete, is
// malformed or does not continue the offsets.
func DropEmpty(b []byte) (kept []byte, next int64) {
	kept = b[:0]
	next = -1
	for len(b) > 0 {
		h, whole, rest, err := batch.Next(b)
		if err != nil || (next >= 0 && !seglog.Follows(next, h.BaseOffset, h.LastOffset())) {
			break
		}
		switch {
		case h.Count == 0 && batch.CheckCRC(whole) == nil:
		case cap(kept)-len(kept) == cap(b): // nothing has been removed yet
			kept = kept[:len(kept)+len(whole)]
		default:
			kept = append(kept, whole...)
		}
		b = rest
		next = h.NextOffset()
	}
	return kept, next
}
