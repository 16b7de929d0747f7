package fetchlimit

import (
	"iter"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// CompleteBatches returns the first and the last offset of each fetched batch that has a record for each offset.
// That includes transaction markers and aborted batches. It omits the messages of v0 and v1, which state no count.
func CompleteBatches(data []byte) iter.Seq2[int64, int64] {
	return func(yield func(first, last int64) bool) {
		for b := range batchesOf(data) {
			isComplete := !b.isLegacy() && int64(b.count()) == b.lastOffset()-b.firstOffset()+1
			if isComplete && !yield(b.firstOffset(), b.lastOffset()) {
				return
			}
		}
	}
}

// Skip is like Parse, but it passes all batches without returning a record.
func Skip(at kgo.ProcessFetchPartitionOpts, raw *kmsg.FetchResponseTopicPartition) (skipped Parsed) {
	skipped.Next, skipped.Err = at.Offset, kerr.ErrorForCode(raw.ErrorCode)
	for b := range batchesOf(raw.RecordBatches) {
		skipped.Next = max(skipped.Next, b.lastOffset()+1)
	}
	return skipped
}
