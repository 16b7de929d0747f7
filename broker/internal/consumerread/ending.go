package consumerread

import (
	"errors"
	"math"

	"github.com/moldau/moldau/broker/batch"
	"github.com/moldau/moldau/broker/seglog"
	"github.com/moldau/moldau/broker/seglog/logdir"
	"github.com/moldau/moldau/internal/simhook/mark"
)

// stepsBackMax is the maximum number of batches that are examined to find the last records.
const stepsBackMax = 64

// ending returns the response if no record lies between the fetch offset and the upper bound. Its
// batch has the leader epoch of the last offset, with which consumers validate their position (KIP-320).
func (r *read) ending() (Response, error) {
	plan := r.plan
	plan.From = r.from
	plan.Start = seglog.Unknown()
	plan.MaxBytes = 0
	plan.AtLeastOne = true
	for steps := 0; steps < stepsBackMax && plan.From >= r.logStart; steps++ {
		ext, err := r.log.Read(plan)
		if err != nil { // the earlier offsets are corrupt or deleted, and the consumer has not requested them
			break
		}
		if ext == nil {
			return Response{}, nil
		}
		last, err := r.describe(ext)
		if err == nil && last.header.Count > 0 && last.repeats(r.from, r.plan.UpTo, r.logStart) {
			return r.repeat(ext, plan, &last)
		}
		ext.Release()
		if err != nil || last.header.Count > 0 {
			break
		}
		plan.From = last.header.BaseOffset - 1
	}
	if !r.fits(batch.HeaderSize) {
		return Response{}, nil
	}
	mark.Hit("fetch.ending-is-empty")
	empty := make([]byte, batch.HeaderSize)
	batch.PutEmpty(empty, max(r.from, r.plan.UpTo-math.MaxInt32), r.plan.UpTo-1, r.epoch)
	return r.endWith(empty, func() {}), nil
}

func (r *read) fits(size int64) bool { return r.plan.AtLeastOne || size <= int64(r.plan.MaxBytes) }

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

// repeat responds with the only batch of an extent, extended to the upper bound. It releases the extent.
func (r *read) repeat(ext *logdir.Extent, plan seglog.ReadPlan, last *lastBatch) (Response, error) {
	defer ext.Release()
	if !r.fits(ext.Len) {
		return Response{}, nil
	}
	err := r.log.Unseal(ext, plan)
	if err != nil {
		return Response{}, err
	}
	buf := r.memory.Borrow(int(ext.Len))[:ext.Len]
	n, _ := ext.File.ReadAt(buf, ext.Off) // a short read fails the check below
	h, whole, _, err := batch.Next(buf[:n])
	// Extend computes a new checksum, which must not hide corruption.
	if errors.Join(err, batch.CheckCRC(whole)) != nil || h.BaseOffset != last.header.BaseOffset || !ext.Valid() {
		r.memory.Return(buf)
		return Response{}, logdir.ErrOutOfRange
	}
	mark.Hit("fetch.ending-repeats-last-batch")
	batch.Extend(whole, r.plan.UpTo-1)
	batch.SetLeaderEpoch(whole, r.epoch)
	memory := r.memory // the closure must not make r escape, which would cost every read an allocation
	return r.endWith(whole, func() { memory.Return(buf) }), nil
}

// endWith responds with a batch that has no record for the consumer, and therefore no aborted transaction.
func (r *read) endWith(b []byte, release func()) Response {
	end := r.plan.UpTo
	return Response{Extent: logdir.MemoryExtent([][]byte{b}, end, nil, release), From: end, To: end}
}
