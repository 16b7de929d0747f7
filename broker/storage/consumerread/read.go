package consumerread

import (
	"errors"

	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/broker/storage/responsemem"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/broker/storage/seglog/logdir"
	"github.com/moldau/moldau/internal/simhook/bound"
	"github.com/moldau/moldau/internal/simhook/mark"
)

const (
	// seekBytes is the size of the ranges that are searched for the next record.
	seekBytes = 1 << 20
	// uncopiedMin is the size from which a response ends before its first empty batch, so that it can
	// use sendfile. A shorter one would cost more in round trips than a copy does.
	uncopiedMin = 256 << 10
)

// Log is a partition's log in any tier.
type Log interface {
	// Read is like logdir.Partition.Read. It also returns nil if the batches are not available yet.
	Read(plan seglog.ReadPlan) (*logdir.Extent, error)
	// Unseal decrypts a result of Read. It returns an error only if no batch is left.
	Unseal(ext *logdir.Extent, plan seglog.ReadPlan) error
	// WithBody calls use with the decompressed records of a batch.
	WithBody(h batch.Header, raw []byte, use func(body []byte) error) error
}

// Response is the result of a read.
type Response struct {
	// Extent holds the decrypted batches, and is nil if there are none. The caller must release it.
	Extent *logdir.Extent
	// From and To delimit the offsets whose aborted transactions the response must list. To is exclusive.
	From, To int64
	// Progress lets another read continue if there is no extent.
	Progress Progress
}

// Fetch holds the inputs of a read other than its range.
type Fetch struct {
	Version  int16 // of the request
	LogStart int64
	// FinalTo is the offset below which the log cannot be truncated. No progress is kept beyond it, because a
	// later read would skip the records that replace the truncated ones.
	FinalTo  int64
	Progress Progress // of an earlier read from the same offset
}

// Read returns the response to a consumer's fetch. It reads no batch if the log knows that the range
// is dense. memory provides the buffers for other ranges.
func Read(log Log, plan seglog.ReadPlan, f Fetch, memory *responsemem.Pool) (Response, error) {
	r := read{log: log, plan: plan, fetch: f, memory: memory, from: plan.From, epoch: f.Progress.Epoch, progress: f.Progress}
	if f.Progress.SkippedTo > plan.From {
		r.plan.From = f.Progress.SkippedTo
		r.plan.Start = seglog.Unknown()
	}
	resp, err := r.run()
	resp.Progress = r.progress
	return resp, err
}

// ReadExact is like Read, but returns the batches as they are stored.
func ReadExact(log Log, plan seglog.ReadPlan) (Response, error) {
	ext, err := log.Read(plan)
	if ext == nil {
		return Response{}, err
	}
	r := read{log: log, plan: plan, from: plan.From}
	return r.respond(ext)
}

// read is the state of one call of Read.
type read struct {
	log    Log
	plan   seglog.ReadPlan // starts after the skipped batches
	fetch  Fetch
	memory *responsemem.Pool
	from   int64 // the fetch offset
	epoch  int32 // leader epoch of the last skipped batch

	progress Progress
}

func (r *read) run() (Response, error) {
	seeking := false // the last range had no needed batch, so the consumer's size limit would only slow the search
	for r.plan.From < r.plan.UpTo {
		plan := r.plan
		if seeking {
			plan.MaxBytes = bound.Of("fetch.seek-bytes", seekBytes, 1, 512)
			plan.AtLeastOne = true
		}
		ext, err := r.log.Read(plan)
		if ext == nil {
			return Response{}, err
		}
		found := true
		if !ext.Dense() {
			found, err = r.skip(ext)
		}
		if err == nil && !seeking && r.plan.From == plan.From {
			r.removeEmpty(ext)
			return r.respond(ext)
		}
		ext.Release()
		if err != nil {
			return Response{}, err
		}
		if r.plan.From <= r.fetch.FinalTo {
			r.progress.SkippedTo = r.plan.From
			r.progress.Epoch = r.epoch
		}
		seeking = !found
	}
	if r.from >= r.plan.UpTo {
		return Response{}, nil
	}
	return r.ending()
}

// skip moves the plan past the first batches of an extent that the consumer does not need. It reports
// whether another batch follows them in the extent. A corrupt batch counts as needed: the next read
// or the consumer reports it.
func (r *read) skip(ext *logdir.Extent) (found bool, err error) {
	w := window{ext: ext, memory: r.memory}
	defer w.close()
	for {
		found, err = w.advance()
		if !found || surelyNeeded(&w.header, r.plan.From) {
			break
		}
		var end int64
		end, err = r.recordsEnd(&w)
		if err != nil || end > max(r.plan.From, w.header.BaseOffset) {
			break
		}
		mark.Hit("fetch.batch-skipped")
		r.plan.From = w.header.NextOffset()
		r.plan.Start = seglog.Unknown()
		r.epoch = w.header.LeaderEpoch
		if r.plan.From < r.from { // the header has changed since Read checked it
			return false, logdir.ErrOutOfRange
		}
	}
	if !ext.Valid() {
		return false, logdir.ErrOutOfRange
	}
	if errors.Is(err, errInvalid) {
		ext.Suspect()
		return true, nil
	}
	return found, err
}

// recordsEnd returns the offset after the last record of the current batch, or its base offset if it
// is empty.
func (r *read) recordsEnd(w *window) (end int64, err error) {
	h := w.header
	raw, err := w.verified()
	switch {
	case err != nil:
		return 0, err
	case h.Count == 0:
		return h.BaseOffset, nil
	case h.IsDense():
		return h.NextOffset(), nil
	case h.IsSealed():
		_, end, err = batch.SealedPrefix(h, raw)
	default:
		end, err = r.decodeEnd(h, raw)
	}
	if err != nil { // the producer sent malformed records, which the consumer must report
		return h.NextOffset(), nil
	}
	return end, nil
}

func (r *read) decodeEnd(h batch.Header, raw []byte) (end int64, err error) {
	err = r.log.WithBody(h, raw, func(body []byte) (err error) {
		end, err = batch.RecordsEnd(h, body)
		return err
	})
	return end, err
}

// removeEmpty removes the empty batches after the first batch of an extent. It may also shorten the
// extent, and does so before a batch that it cannot read.
func (r *read) removeEmpty(ext *logdir.Extent) {
	if ext.Dense() {
		return
	}
	w := window{ext: ext, memory: r.memory}
	defer w.close()
	dense := true
	for {
		next := w.header.NextOffset()
		more, err := w.advance()
		switch {
		case err != nil:
			if errors.Is(err, errInvalid) && ext.Valid() {
				ext.Suspect()
			}
			if w.at > 0 {
				ext.Len = w.at
				ext.Next = next
			}
			return
		case !more:
			if dense {
				ext.NoteDense()
			}
			return
		case w.header.Count == 0 && w.at > 0:
			if !r.copyNonEmpty(ext, w.at) {
				mark.Hit("fetch.ended-before-empty-batch")
				ext.Len = w.at
				ext.Next = next
			}
			return
		}
		dense = dense && w.header.IsDense()
	}
}

// copyNonEmpty replaces the bytes of an extent with a copy that has no empty batches. The first of them
// is at the position firstEmpty. It returns false if the extent should end there instead.
func (r *read) copyNonEmpty(ext *logdir.Extent, firstEmpty int64) bool {
	if firstEmpty >= bound.Of[int64]("fetch.uncopied-bytes", uncopiedMin, 1, 512) {
		return false
	}
	size := r.memory.Limit(int(ext.Len))
	buf := r.memory.Borrow(size)[:size]
	n, _ := ext.File.ReadAt(buf, ext.Off) // a later fetch starts at the bytes that failed
	kept, next := DropEmpty(buf[:n])
	if int64(len(kept)) <= firstEmpty {
		r.memory.Return(buf)
		return false
	}
	mark.Hit("fetch.empty-batches-dropped")
	ext.Replace(kept, r.memory.Return)
	ext.Next = next
	return true
}

// respond decrypts an extent that starts at the plan's offset.
func (r *read) respond(ext *logdir.Extent) (Response, error) {
	err := r.log.Unseal(ext, r.plan)
	if err != nil {
		ext.Release()
		return Response{}, err
	}
	resp := Response{Extent: ext, From: r.plan.From, To: r.plan.UpTo}
	if ext.Next >= 0 {
		resp.To = min(resp.To, ext.Next)
	}
	return resp, nil
}
