package statetopic

import "github.com/twmb/franz-go/pkg/kgo"

// Rebuilder is the interface of a state that can be rebuilt from the topic.
//
// With a Rebuilder, the reader reads each partition in passes. A pass starts at the
// first offset, and Apply must add its records to a new state that is not visible
// yet. When the pass reaches the end offset that the partition had at its start,
// Publish makes that state visible, and later records apply to it directly.
//
// If offsets are missing that were written after the pass started, compaction may
// have removed a tombstone, so the reader calls Reset and starts a new pass. An
// aborted transaction has the same effect. The previous state remains visible, and
// the reader's position remains unchanged, until the new pass is published.
type Rebuilder interface {
	// Reset prepares an empty state for a new pass. It is not called before the first pass.
	Reset(partition int32)
	// Progress is called after each batch that leaves the pass incomplete.
	Progress(partition int32)
	// Publish makes the new state visible and returns true. If gaps is true, the pass
	// skipped offsets, and compaction may have run during the pass. Publish can then
	// return false to reject an inconsistent state and start another pass.
	Publish(partition int32, gaps bool) bool
}

// pass is one read of a partition from its first offset.
type pass struct {
	next      int64 // the offset after the last record read
	end       int64 // the last stable offset when the pass started
	gaps      bool  // offsets before end were missing
	published bool
}

// accept advances the pass to a record's offset. It returns false if offsets are
// missing that were written after the pass started.
func (p *pass) accept(offset int64) bool {
	if offset > p.next && offset > p.end {
		return false
	}
	p.gaps = p.gaps || offset > p.next
	p.next = offset + 1
	return true
}

// readPass applies a batch as part of a pass. It reports whether the batch is in the visible state.
func (r *Reader) readPass(batch kgo.FetchTopicPartition) (visible bool) {
	p := r.passes[batch.Partition]
	if p == nil {
		p = &pass{end: batch.LastStableOffset}
		r.passes[batch.Partition] = p
	}
	for _, record := range batch.Records {
		if !p.accept(record.Offset) {
			r.restart(batch, p)
			return false
		}
		r.apply(record)
	}
	switch {
	case p.published:
	case p.next < p.end:
		r.cfg.Rebuilder.Progress(batch.Partition)
	case r.cfg.Rebuilder.Publish(batch.Partition, p.gaps):
		p.published = true
	default:
		r.restart(batch, p)
	}
	return p.published
}

// restart abandons a pass and moves the consumer to the first offset of the batch's partition.
func (r *Reader) restart(batch kgo.FetchTopicPartition, abandoned *pass) {
	r.cfg.Logger.Info("reading the topic again, because compaction may have removed records that this instance has not read",
		"topic", r.cfg.Topic, "offset", abandoned.next)
	delete(r.passes, batch.Partition)
	r.cfg.Rebuilder.Reset(batch.Partition)
	r.client.SetOffsets(map[string]map[int32]kgo.EpochOffset{r.cfg.Topic: {batch.Partition: {Epoch: -1, Offset: max(batch.LogStartOffset, 0)}}})
}
