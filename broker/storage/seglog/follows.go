package seglog

import (
	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/broker/storage/buffer"
)

// Follows reports whether a batch with the offsets first to last may appear in a log whose next
// offset is next. All readers and writers of a log apply this rule: a batch starts where the
// previous batch ended, and a segment's first batch starts at the segment's base offset. No
// checksum covers a batch's base offset, so this rule is what verifies it. Compaction obeys the
// rule too: see docs/adr/0030-cleaned-logs-have-no-gaps.md.
func Follows(next, first, last int64) bool {
	return first == next && last >= first && last+1 > 0
}

// joinCleaned adjusts the first batch from the leader so that it continues this log. The leader's
// cleaner may have extended an earlier batch over the offsets that this log expects next. That
// batch has no records at those offsets, so joinCleaned replaces it with an empty batch, written
// over the end of the original. Other batches are unchanged.
func (l *Log) joinCleaned(batches []Batch, data buffer.Slice) buffer.Slice {
	b := &batches[0]
	if b.BaseOffset >= l.next || b.LastOffset() < l.next || b.Size > int64(len(data.Bytes)) {
		return data
	}
	if !b.Empty && (b.RecordsEnd <= 0 || b.RecordsEnd > l.next) {
		return data
	}
	rest := Batch{
		Empty: true, BaseOffset: l.next, LastOffsetDelta: int32(b.LastOffset() - l.next), LeaderEpoch: b.LeaderEpoch,
		Size: batch.HeaderSize, MaxTimestamp: batch.NoTimestamp, ProducerID: batch.NoProducerID,
		ProducerEpoch: batch.NoProducerEpoch, BaseSequence: batch.NoSequence,
	}
	data.Bytes = data.Bytes[b.Size-batch.HeaderSize:]
	batch.PutEmpty(data.Bytes, rest.BaseOffset, rest.LastOffset(), rest.LeaderEpoch)
	*b = rest
	return data
}
