package segfile

import (
	"errors"
	"fmt"
	"io"

	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/broker/storage/seglog"
)

// Range is a run of whole batches in a segment's .log.
type Range struct {
	Off, Len int64
	// Next is the offset after the last batch, or higher if no batch has the offsets in between. It
	// is -1 if unknown.
	Next int64

	head [batch.HeaderSize]byte // buffer for the first header, so that a fetch does not allocate
}

// largeBatches is a threshold for reads. If a read has room for fewer batches, judging by the first
// batch, reading their headers is cheaper than searching the index file.
const largeBatches = 8

// Find sets e to the bytes that plan allows: whole batches, starting with the batch that contains
// plan.From. It returns false if the segment has nothing at or above plan.From. Otherwise e may
// still be empty.
func (r *Reader) Find(e *Range, plan *seglog.ReadPlan) (found bool, err error) {
	e.Off, e.Len, e.Next = 0, 0, -1
	first, err := r.begin(e, plan)
	if err != nil || e.Off >= r.size {
		return false, err
	}
	if first.Length > 0 {
		if err := r.checkEpoch(e.Off, &first, plan.Epochs); err != nil {
			return true, err
		}
	}
	end := r.size
	if plan.End.Segment == r.base && !r.seg.Cleaned() {
		end = min(end, plan.End.Byte)
	} else if end, err = r.endBelow(e, plan.UpTo); err != nil {
		return true, err
	}
	if end <= e.Off {
		return true, r.beyond(e, plan)
	}
	if end-e.Off <= int64(plan.MaxBytes) {
		e.Len, e.Next = end-e.Off, r.seg.NextAt(plan.UpTo)
		return true, nil
	}
	if first.Length == 0 {
		if first, err = r.read(e.Off); err != nil {
			return true, err
		}
	}
	limit := e.Off + int64(plan.MaxBytes)
	if e.Off+int64(first.Size()) > limit {
		if plan.AtLeastOne {
			e.Len, e.Next = int64(first.Size()), first.NextOffset()
		}
		return true, nil
	}
	if second := e.Off + int64(first.Size()); int64(first.Size()) > int64(plan.MaxBytes)/largeBatches {
		r.after, r.next = second, first.NextOffset()
		end, err = r.wholeFrom(e, second, limit)
	} else {
		end, err = r.lastWhole(e, limit)
	}
	e.Len = end - e.Off
	return true, err
}

// beyond rereads the batch at plan.From, and returns an error if it claims to start at or above
// plan.UpTo. The file has batches below that offset, so this batch's base offset must be corrupt.
func (r *Reader) beyond(e *Range, plan *seglog.ReadPlan) error {
	r.buf = r.buf[:0]
	head, err := r.read(e.Off)
	if err == nil && head.BaseOffset >= plan.UpTo {
		err = fmt.Errorf("%w: %s, position %d: batch at offset %d, expected an offset below %d", ErrCorrupt, r.f.Name(), e.Off, head.BaseOffset, plan.UpTo)
	}
	return err
}

// begin sets e.Off to the first batch. It returns a zero header if it did not read one.
func (r *Reader) begin(e *Range, plan *seglog.ReadPlan) (batch.Header, error) {
	if plan.Start.Segment == r.base && plan.From >= r.base {
		e.Off = plan.Start.Byte
		// No checksum covers a base offset. Only a search can verify one that is below plan.From.
		if head, err := r.known(e, plan.From); err != nil || head.Length == 0 || head.BaseOffset == plan.From {
			return head, err
		}
	}
	var entry seglog.IndexEntry
	if plan.From > r.base {
		var err error
		if entry, err = r.indexed(plan.From); err != nil {
			return batch.Header{}, err
		}
	}
	off, head, err := r.findFrom(entry, plan.From)
	e.Off = off
	return head, err
}

// known reads and checks the header of the first batch when the plan has its position. This is the only
// check before the bytes go to the client.
func (r *Reader) known(e *Range, from int64) (head batch.Header, err error) {
	if e.Off+batch.HeaderSize > r.size {
		return head, nil // the plan is older than the segment's end
	}
	if n, err := r.f.ReadAt(e.head[:], e.Off); n < len(e.head) {
		if errors.Is(err, io.EOF) {
			err = fmt.Errorf("%w: %s is shorter than %d bytes", ErrOutOfRange, r.f.Name(), r.size)
		}
		return head, err
	}
	head, err = batch.ParseHeader(e.head[:])
	if err == nil && (head.BaseOffset > from || head.LastOffset() < from) {
		err = fmt.Errorf("batch with offsets %d to %d does not contain offset %d", head.BaseOffset, head.LastOffset(), from)
	}
	if err == nil && e.Off+int64(head.Size()) > r.size {
		err = fmt.Errorf("batch of %d bytes does not end in the segment", head.Size())
	}
	if err != nil {
		err = fmt.Errorf("%w: %s, position %d: %w", ErrCorrupt, r.f.Name(), e.Off, err)
	}
	return head, err
}

// endBelow returns the position after the last batch that ends at or below upTo.
func (r *Reader) endBelow(e *Range, upTo int64) (int64, error) {
	if r.seg.EndsBelow(upTo) {
		return r.size, nil
	}
	entry, err := r.indexed(upTo)
	if err != nil {
		return 0, err
	}
	if entry.Position > e.Off {
		r.entry = entry
		end, _, err := r.find(entry.Position, upTo)
		r.entry = seglog.IndexEntry{}
		if err == nil {
			return end, nil
		} // the index may be wrong: search without it
	}
	end, _, err := r.find(e.Off, upTo)
	return end, err
}

// lastWhole returns the end of the last batch that ends at or below the position limit.
func (r *Reader) lastWhole(e *Range, limit int64) (int64, error) {
	entry, err := r.indexedBelow(limit)
	if err != nil {
		return 0, err
	}
	from := max(entry.Position, e.Off)
	end, err := r.wholeFrom(e, from, limit)
	if err != nil && from > e.Off { // the index may be wrong: search without it
		return r.wholeFrom(e, e.Off, limit)
	}
	return end, err
}

// wholeFrom is like lastWhole but starts with the batch at the position at.
func (r *Reader) wholeFrom(e *Range, at, limit int64) (int64, error) {
	for at < r.size {
		head, err := r.read(at)
		if err != nil {
			return at, err
		}
		if at+int64(head.Size()) > limit {
			e.Next = head.BaseOffset
			return at, nil
		}
		at += int64(head.Size())
	}
	return at, nil
}
