package logdir

import (
	"slices"
	"sync/atomic"

	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/internal/simhook/bound"
)

// denseRangesMax is the maximum number of separate ranges that a segment remembers. Each reader at
// another position adds one.
const denseRangesMax = 8

// denseBytes records which bytes of a segment are known to hold dense batches, which have a record
// at each of their offsets. It exists only in memory, and the zero value knows of no such bytes.
type denseBytes struct {
	// appended is 1 plus the position from which this process has appended only dense batches, or 0.
	appended atomic.Int64
	// checked holds the ranges whose headers a reader has checked, oldest first.
	checked atomic.Pointer[[]denseRange]
}

type denseRange struct {
	from, to int64 // positions
	cuts     int64 // the partition's truncation count; a later truncation invalidates the range
}

// noteAppend accounts for batches at a position. The append lane calls it before readers can see them.
func (d *denseBytes) noteAppend(position int64, data []byte) {
	from := d.appended.Load() - 1
	if from < 0 || from > position { // the first append, or the first after a truncation
		from = position
	}
	end := position + int64(len(data))
	for len(data) > 0 {
		h, _, rest, err := batch.Next(data)
		if err != nil || !h.IsDense() {
			from = end
			break
		}
		data = rest
	}
	d.appended.Store(from + 1)
}

// Dense reports whether the extent's batches are known to have a record at each of their offsets. It
// reads nothing.
func (e *Extent) Dense() bool {
	if e.memory != nil {
		return e.memory.dense
	}
	from := e.s.dense.appended.Load() - 1
	if from >= 0 && e.Off >= from {
		return true
	}
	checked := e.s.dense.checked.Load()
	return checked != nil && slices.ContainsFunc(*checked, func(r denseRange) bool {
		return r.cuts == e.cuts && r.from <= e.Off && e.Off+e.Len <= r.to
	})
}

// NoteDense records that the caller has found only dense batches in the extent, whose bytes must not
// have been replaced. A concurrent call may overwrite the result, which only costs another check.
func (e *Extent) NoteDense() {
	if e.memory != nil {
		e.memory.dense = true
		return
	}
	added := denseRange{from: e.Off, to: e.Off + e.Len, cuts: e.cuts}
	var list []denseRange
	old := e.s.dense.checked.Load()
	if old != nil {
		for _, r := range *old {
			switch {
			case r.cuts != added.cuts:
			case r.to < added.from || r.from > added.to:
				list = append(list, r)
			default:
				added.from = min(added.from, r.from)
				added.to = max(added.to, r.to)
			}
		}
	}
	list = append(list, added)
	list = list[max(0, len(list)-bound.Of("log.dense-ranges", denseRangesMax, 1, 2)):]
	e.s.dense.checked.Store(&list)
}
