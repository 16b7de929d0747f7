package consumerread

import (
	"errors"
	"math"
	"slices"

	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/broker/storage/seglog/logdir"
	"github.com/moldau/moldau/internal/simhook/mark"
)

const (
	// stepsBackMax is the maximum number of batches that are examined to find the last records.
	stepsBackMax = 64
	// repeatedRecordMax is the size of the largest record that is decompressed for a response.
	repeatedRecordMax = 1 << 20
)

// ending returns the response if no record lies between the fetch offset and the upper bound. Its
// batch has the leader epoch of the last offset, with which consumers validate their position (KIP-320).
func (r *read) ending() (Response, error) {
	plan := r.plan
	plan.From = r.from - r.progress.Back
	plan.Start = seglog.Unknown()
	plan.MaxBytes = 0
	plan.AtLeastOne = true
	for steps := 0; steps < stepsBackMax && plan.From >= r.fetch.LogStart; steps++ {
		ext, err := r.log.Read(plan)
		if err != nil { // the earlier offsets are corrupt or deleted, and the consumer has not requested them
			break
		}
		if ext == nil {
			r.progress.Back = r.from - plan.From
			return Response{}, nil
		}
		last, err := r.describe(ext)
		if err == nil && last.header.Count > 0 && last.repeats(r.from, r.plan.UpTo, r.fetch) {
			return r.repeat(ext, plan, &last)
		}
		ext.Release()
		if err != nil || last.header.Count > 0 {
			break
		}
		plan.From = last.header.BaseOffset - 1
	}
	mark.Hit("fetch.ending-is-empty")
	empty := make([]byte, batch.HeaderSize)
	batch.PutEmpty(empty, max(r.from, r.plan.UpTo-math.MaxInt32), r.plan.UpTo-1, r.epoch)
	if r.fetch.Version <= rewindingVersionMax {
		truncated, err := truncatedBatch(r.plan.UpTo)
		if err != nil {
			return Response{}, err
		}
		empty = append(empty, truncated...)
	}
	return r.endWith(empty), nil
}

// truncatedBatch returns the header of a batch at an offset, without its record. Kafka also ends
// responses inside a batch, so all clients ignore it. kafka-go keeps its position after such a response.
// Otherwise it would rewind to offset 1, and never recover if that offset has been deleted.
func truncatedBatch(offset int64) ([]byte, error) {
	builder := batch.NewBuilder(batch.BuilderOptions{})
	err := builder.Append(batch.NewRecord{})
	if err != nil {
		return nil, err
	}
	whole, err := builder.Build(nil)
	if err != nil {
		return nil, err
	}
	batch.SetBaseOffset(whole, offset)
	return whole[:batch.HeaderSize], nil
}

// describe reads the first batch of an extent.
func (r *read) describe(ext *logdir.Extent) (lastBatch, error) {
	w := window{ext: ext, memory: r.memory}
	defer w.close()
	_, err := w.advance()
	if err != nil {
		return lastBatch{}, err
	}
	end, err := r.recordsEnd(&w)
	return lastBatch{header: w.header, recordsEnd: end}, err
}

// repeat responds with the last record of an extent's only batch, in a batch that is extended to the
// upper bound. It releases the extent.
func (r *read) repeat(ext *logdir.Extent, plan seglog.ReadPlan, last *lastBatch) (Response, error) {
	defer ext.Release()
	err := r.log.Unseal(ext, plan)
	if err != nil {
		return Response{}, err
	}
	buf := r.memory.Borrow(int(ext.Len))[:ext.Len]
	defer r.memory.Return(buf)
	n, _ := ext.File.ReadAt(buf, ext.Off) // a short read fails the check below
	h, whole, _, err := batch.Next(buf[:n])
	// The result gets a new checksum, which must not hide corruption.
	if errors.Join(err, batch.CheckCRC(whole)) != nil || h.BaseOffset != last.header.BaseOffset || !ext.Valid() {
		return Response{}, logdir.ErrOutOfRange
	}
	mark.Hit("fetch.ending-repeats-last-batch")
	repeated := r.onlyRecord(h, whole, last.recordsEnd-1)
	if repeated == nil {
		repeated = slices.Clone(whole)
	}
	batch.Extend(repeated, r.plan.UpTo-1)
	batch.SetLeaderEpoch(repeated, r.epoch)
	return r.endWith(repeated), nil
}

// onlyRecord returns a copy of a batch with only the record at an offset, or nil if that is malformed
// or too large. The copy is uncompressed, because kafka-go ignores the last offset of a compressed batch.
func (r *read) onlyRecord(h batch.Header, whole []byte, offset int64) (out []byte) {
	plain := h
	plain.Attributes &^= batch.Attributes(h.Codec())
	err := r.log.WithBody(h, whole, func(body []byte) error {
		var chosen batch.Selection
		err := chosen.Choose(h, body, func(record *batch.Record) bool {
			return record.Offset == offset && record.Size <= repeatedRecordMax
		})
		if err == nil && !chosen.Empty() {
			out, err = batch.NewCodecs(batch.Limits{}).AppendSelected(nil, plain, body, &chosen, -1)
		}
		return err
	})
	if err != nil {
		return nil
	}
	return out
}

// endWith responds with a batch that has no record for the consumer, and therefore no aborted transaction.
func (r *read) endWith(b []byte) Response {
	if len(b) > r.plan.MaxBytes && !r.plan.AtLeastOne {
		return Response{}
	}
	end := r.plan.UpTo
	return Response{Extent: logdir.MemoryExtent([][]byte{b}, end, nil, func() {}), From: end, To: end}
}
