package backup

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/moldau/moldau/broker/remote/backup/catalog"
	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/broker/storage/seglog/logdir"
	"github.com/moldau/moldau/internal/simhook/yield"
)

// readsPerObject divides the object size to give the size of a read.
const readsPerObject = 16

var (
	errChanged = errors.New("the log was truncated or deleted during the upload")
	errCleaned = errors.New("the log was compacted during the upload")
	// errFromStart and errFromTail make the copy of a log begin again at an earlier offset.
	errFromStart = errors.New("the log must be copied from its start")
	errFromTail  = errors.New("the log must be copied with its packed extents")
)

// logCopy is one pass over a range of a log.
type logCopy struct {
	*uploader
	job    *catalog.Job
	part   *logdir.Partition
	epochs seglog.EpochCache
	put    func(catalog.Object, []byte)
	from   int64

	extents []catalog.Extent
	open    catalog.Extent // describes data
	data    []byte
	// thinned is set if the cleaner has removed records of the range.
	thinned bool
}

// copyLog executes a job. After an error, the extents are a valid beginning of the range.
func (u *uploader) copyLog(ctx context.Context, job *catalog.Job, put func(catalog.Object, []byte)) ([]catalog.Extent, error) {
	defer yield.Begin(yield.BackupCopy, job.ID.Topic, job.ID.Partition).End()
	h := u.s.cfg.Manager.Find(job.ID)
	if h == nil {
		return nil, errChanged
	}
	for from := job.From; ; {
		c := logCopy{uploader: u, job: job, part: h.Partition(), epochs: seglog.NewEpochCache(job.Epochs), put: put, from: from}
		switch err := c.run(ctx); {
		case errors.Is(err, errFromStart):
			from = job.Start
		case errors.Is(err, errFromTail):
			from = job.Tail
		case err != nil && c.thinned:
			return nil, err
		default:
			return c.extents, err
		}
	}
}

func (c *logCopy) run(ctx context.Context) error {
	for c.open.To = c.from; c.open.To < c.job.End; {
		if err := context.Cause(ctx); err != nil {
			return err
		}
		if err := c.read(); err != nil {
			return err
		}
		// A cleaned range equals the log at the hold only if no records were removed since then.
		// Otherwise a record may be missing because of a newer record that the cut does not have.
		if c.thinned && (c.part.Version() != c.job.Version || c.job.Version < 0) {
			return errCleaned
		}
		if c.from > c.job.Tail && c.job.TailBytes+int64(len(c.data)) >= int64(c.s.packedBytesMax()) {
			return errFromTail
		}
		if len(c.data) >= c.s.cfg.ObjectBytes {
			c.flushObject()
		}
	}
	switch {
	case len(c.data) == 0:
	case len(c.extents) > 0 || len(c.data) >= c.s.packedBytesMax():
		c.flushObject()
	default:
		c.flushPacked()
	}
	return nil
}

// read appends the next batches to data.
func (c *logCopy) read() error {
	e, err := c.part.Read(seglog.ReadPlan{
		From: c.open.To, UpTo: c.job.End, MaxBytes: c.s.cfg.ObjectBytes / readsPerObject, AtLeastOne: true,
		Start: seglog.Unknown(), End: seglog.Unknown(),
	})
	switch {
	case errors.Is(err, logdir.ErrOutOfRange):
		return errChanged
	case err != nil:
		if errors.Is(err, logdir.ErrCorrupt) {
			c.part.Suspect(c.open.To)
		}
		return err
	case e == nil && c.part.Version() != c.job.Version: // the cleaner may have extended the last batch
		return errCleaned
	case e == nil:
		return errChanged
	}
	defer e.Release()
	at := len(c.data)
	c.data = slices.Grow(c.data, int(e.Len))[:at+int(e.Len)]
	if n, err := e.File.ReadAt(c.data[at:], e.Off); n < int(e.Len) {
		return fmt.Errorf("cannot read %s: %w", e.File.Name(), err)
	}
	if !e.Valid() {
		return errChanged
	}
	for rest := c.data[at:]; len(rest) > 0; {
		h, b, after, err := batch.Next(rest)
		if err == nil {
			err = batch.CheckCRC(b)
		}
		if err != nil {
			e.Suspect()
			return fmt.Errorf("the leader's log is corrupt at offset %d: %w", c.open.To, err)
		}
		if err := c.accept(&h, len(rest) == len(c.data)); err != nil {
			return err
		}
		rest = after
	}
	return nil
}

// accept checks that a batch continues the range and belongs to the noted log. first reports that
// the batch begins an extent.
func (c *logCopy) accept(h *batch.Header, first bool) error {
	// A compacted log has no gaps between batches (ADR 0030), so a header shows every removal.
	c.thinned = c.thinned || h.Count != h.LastOffsetDelta+1
	straddles := c.open.To == c.from && h.BaseOffset < c.from
	switch {
	case c.from > c.job.Start && (c.thinned || straddles):
		// The stored extents may have a record whose tombstone or marker is among those removed.
		return errFromStart
	case h.BaseOffset != c.open.To && !straddles && c.thinned:
		return errCleaned
	case h.BaseOffset != c.open.To && !straddles, h.NextOffset() <= c.open.To, h.NextOffset() > c.job.End:
		return errChanged
	case h.LeaderEpoch != c.epochs.EpochOf(h.LastOffset()):
		return errChanged
	}
	if first {
		c.open.From = h.BaseOffset
	}
	c.open.To, c.open.Epoch = h.NextOffset(), h.LeaderEpoch
	return nil
}

// flushObject uploads data as an object of its own.
func (c *logCopy) flushObject() {
	c.open.Ref = catalog.NewRef(catalog.NewObject(c.sequence, c.s.cfg.Entropy), 0, c.data)
	c.put(c.open.Object, c.data)
	c.extents, c.data = append(c.extents, c.open), nil
}

// flushPacked adds data to the broker's pack.
func (c *logCopy) flushPacked() {
	if len(c.pack) == 0 {
		c.packObject = catalog.NewObject(c.sequence, c.s.cfg.Entropy)
	}
	c.open.Ref, c.open.Packed = catalog.NewRef(c.packObject, len(c.pack), c.data), true
	c.extents = append(c.extents, c.open)
	if c.pack = append(c.pack, c.data...); len(c.pack) >= c.s.cfg.ObjectBytes {
		c.put(c.packObject, c.pack)
		c.pack = nil
	}
}
