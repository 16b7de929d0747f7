package copier

import (
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/client/mirroring"
	"github.com/moldau/moldau/internal/protocol/mirrorapi"
)

// stopError is a reason why copying would skip records or mix two histories.
type stopError struct{ error }

func stopf(format string, args ...any) error { return stopError{fmt.Errorf(format, args...)} }

func truncatedAt(sourceEnd, next int64) error {
	return stopf("the source was truncated to offset %d, but the mirror topic ends at %d", sourceEnd, next)
}

// cursor is the state machine that decides what to fetch for one partition and what to append.
type cursor struct {
	// next is the target's log end offset once the appends so far have succeeded.
	next int64
	// last is the batch before next. It is valid if hasLast is set.
	last    mirroring.Batch
	hasLast bool
	// verify is set if the source may have changed since last was fetched. The next fetch then starts
	// with that batch, which must be unchanged.
	verify bool
	// epoch is the source's leader epoch of last, or -1. It lets the source itself detect a truncation.
	epoch int32
	// start is the source's log start offset, as far as it is known.
	start     int64
	compacted bool
}

func (c *cursor) overlaps() bool { return c.verify && c.hasLast && c.next > c.start }

// offset returns the offset to fetch. It is above next if the source has deleted that offset, because
// the source's first batch may still contain it.
func (c *cursor) offset() int64 {
	if c.overlaps() {
		return c.next - 1
	}
	return max(c.next, c.start)
}

// copies is the part of a fetch response that continues the target's log.
type copies struct {
	data    []byte
	batches int
	// cleaned reports that compaction has removed records from the range.
	cleaned bool
	// match is the result of verifying the target's last batch.
	match mirroring.Match
	// unconfirmed reports that match assumes that compaction has removed that batch from the source.
	unconfirmed bool
	// consumed is the number of bytes that were used, if a limit of one append left batches unused.
	consumed int
	aliased  bool // data is a part of the response
}

// take returns the batches to append for a successful fetch at offset(), and advances the cursor. After
// an error the cursor is invalid.
func (c *cursor) take(fetched *kmsg.FetchResponseTopicPartition) (out copies, err error) {
	overlaps, first := c.overlaps(), c.next
	c.start = max(c.start, fetched.LogStartOffset)
	for at := 0; at < len(fetched.RecordBatches); {
		b, err := mirroring.ParseBatch(fetched.RecordBatches[at:])
		if errors.Is(err, mirroring.ErrPartial) {
			break
		}
		switch {
		case err != nil && out.batches > 0: // the next fetch starts with this batch
			return out, nil
		case err != nil:
			return out, stopError{err}
		case overlaps && at == 0:
			out.match = c.compare(b, fetched.HighWatermark)
			compared := b.Count > 0 && b.Base == c.last.Base
			out.unconfirmed = out.match == mirroring.Consistent && c.last.Count > 0 && !compared
		}
		if out.match == mirroring.Different {
			return out, stopf("the source has other records at offset %d than the mirror topic: it was truncated or recreated", c.next-1)
		}
		if c.verify = false; b.Last < c.next {
			c.epoch, at = b.Epoch, at+b.Size
			continue
		}
		if done, err := c.add(&out, fetched, at, b, first); err != nil || done {
			return out, err
		}
		at += b.Size
	}
	if c.next < c.start && fetched.HighWatermark <= c.start {
		return out, c.overtaken(c.start)
	}
	return out, nil
}

// compare compares the target's last batch with the source's. If either has no records, the source's leader
// epoch identifies the history, because empty batches keep the epoch of their offsets.
func (c *cursor) compare(source mirroring.Batch, sourceEnd int64) mirroring.Match {
	match := c.last.Compare(source, c.compacted)
	if sourceEnd == c.next {
		match = c.last.CompareEnds(source, c.compacted)
	}
	hasEmpty := c.last.Count == 0 || source.Count == 0
	switch {
	case !hasEmpty || c.epoch < 0 || source.Base >= c.next:
	case source.Epoch > c.epoch:
		return mirroring.Different
	case source.Epoch == c.epoch && match == mirroring.OnlyInSource:
		return mirroring.Consistent
	}
	return match
}

func (c *cursor) overtaken(start int64) error {
	return stopf("the source deleted the offsets %d to %d before they were copied; moldau mirror resume skips them", c.next, start-1)
}

// add adds the batch b at a position of the response, and an empty batch for the offsets before it that
// compaction has removed. It reports whether the append, which starts at first, is full.
func (c *cursor) add(out *copies, fetched *kmsg.FetchResponseTopicPartition, at int, b mirroring.Batch, first int64) (full bool, err error) {
	limit := first + mirrorapi.SpanMax - 1
	if out.batches+2 > mirrorapi.BatchesMax || c.next > limit {
		out.consumed = at
		return true, nil
	}
	raw := fetched.RecordBatches[at : at+b.Size]
	switch {
	case b.Base > c.next && c.next < c.start:
		return false, c.overtaken(min(b.Base, c.start))
	case b.Base > c.next:
		c.fill(out, min(b.Base-1, limit))
	case b.Base < c.next: // the source's cleaner has extended an earlier batch (ADR 0030)
		if records, _, err := mirroring.Decode(&kmsg.FetchResponseTopicPartition{RecordBatches: raw}, "", c.next, false); err != nil || len(records) > 0 {
			return false, stopf("the source's batch at offset %d overlaps the end of the mirror topic at %d: it was truncated or recreated", b.Base, c.next)
		}
		c.fill(out, min(b.Last, limit))
		return c.next <= b.Last, nil
	}
	if b.Last > limit {
		if b.Count == 0 && c.next <= limit {
			c.fill(out, limit)
		}
		return true, nil
	}
	if out.batches == 0 || out.aliased {
		out.data, out.aliased = fetched.RecordBatches[at-len(out.data):at+b.Size:at+b.Size], true
	} else {
		out.data = append(out.data, raw...)
	}
	out.batches++
	out.cleaned = out.cleaned || b.Thinned()
	c.next, c.last, c.hasLast, c.epoch = b.Last+1, b, true, b.Epoch
	return false, nil
}

// fill adds an empty batch up to the offset last.
func (c *cursor) fill(out *copies, last int64) {
	out.data, out.aliased, out.cleaned = mirroring.AppendEmpty(out.data, c.next, last), false, true
	out.batches++
	c.next, c.last, c.hasLast, c.epoch = last+1, mirroring.Batch{Base: c.next, Last: last}, true, -1
}

// diverged handles a response in which the source's epoch ends at another offset than the fetch claims.
func (c *cursor) diverged(end int64) error {
	if end < c.next {
		return truncatedAt(end, c.next)
	}
	c.epoch, c.verify = -1, true // compaction may have removed the epoch's batches from this leader
	return nil
}

// located handles the source's offsets after a fetch was out of range or above the high watermark.
func (c *cursor) located(start, end int64) error {
	switch {
	case end < c.next:
		return truncatedAt(end, c.next)
	case start <= c.offset():
		c.epoch = -1 // the source may not know the epoch
	}
	c.start, c.verify = start, true
	return nil
}
