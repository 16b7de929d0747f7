package restore

import (
	"context"
	"errors"
	"maps"
	"math"
	"slices"

	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/disk/vfs"
)

const (
	// stagingDir holds the partition directories of a log directory until they are complete.
	stagingDir = "moldau.restoring"
	// writeBytes is the size of a write.
	writeBytes = 1 << 20
)

var errDisplaced = errors.New("the abort markers for a lost object need more offsets than that object had")

// writeLog creates the directory of a partition. Recovery builds its indexes and producer state.
func (d *download) writeLog(ctx context.Context, p *partition) (err error) {
	name := p.Name()
	w := &segmentWriter{fs: d.FS, dir: p.dir + "/" + stagingDir + "/" + name, cfg: d.Log(p.Topic), open: map[int64]int16{}}
	defer func() {
		if w.file != nil {
			err = errors.Join(err, w.file.Close())
		}
	}()
	if err := errors.Join(d.FS.RemoveAll(w.dir), d.FS.MkdirAll(w.dir)); err != nil {
		return err
	}
	lost := func(piece Piece, cause error) error {
		d.omit(p, piece, slices.Sorted(maps.Keys(w.open)), cause)
		return w.skip(piece)
	}
	err = d.reader(lost).Log(ctx, &p.Partition, func(h *batch.Header, b []byte) error {
		if h.BaseOffset < w.next {
			return lost(Piece{ID: p.ID, From: h.BaseOffset, To: h.NextOffset(), epoch: h.LeaderEpoch}, errDisplaced)
		}
		return w.append(h, b)
	})
	if err != nil {
		return err
	}
	if p.Stale && !d.mirrored(p.Topic) {
		if err := w.abortOpen(); err != nil {
			return err
		}
	}
	if err := w.closeSegment(); err != nil {
		return err
	}
	// writeFile syncs the directory, which also makes the names of the segments durable.
	if err := writeFile(d.FS, w.dir, seglog.PartitionMetadataFile, seglog.EncodePartitionMetadata(p.ID.Topic)); err != nil {
		return err
	}
	return d.FS.Rename(w.dir, p.dir+"/"+name)
}

// segmentWriter writes batches into segment files.
type segmentWriter struct {
	fs  vfs.FS
	dir string
	cfg seglog.Config

	file        vfs.File // the active segment, or nil
	first, last batch.Header
	next        int64 // the offset after the last batch, or 0
	written     int64
	buffer      []byte
	// open maps the producers with an open transaction to their epochs.
	open map[int64]int16
}

func (w *segmentWriter) append(h *batch.Header, b []byte) (err error) {
	size := w.written + int64(len(w.buffer)+len(b))
	aged := w.first.MaxTimestamp >= 0 && h.MaxTimestamp-w.first.MaxTimestamp > w.cfg.SegmentMs
	if size > w.cfg.SegmentBytes || aged || h.LastOffset()-w.first.BaseOffset > math.MaxInt32 {
		if err := w.closeSegment(); err != nil {
			return err
		}
	}
	if w.file == nil {
		if w.file, err = w.fs.Create(w.dir + "/" + seglog.FileName(h.BaseOffset, seglog.LogSuffix)); err != nil {
			return err
		}
		w.first = *h
	}
	w.last, w.next = *h, h.NextOffset()
	if h.IsControl() {
		delete(w.open, h.ProducerID)
	} else if h.IsTransactional() {
		w.open[h.ProducerID] = h.ProducerEpoch
	}
	if w.buffer = append(w.buffer, b...); len(w.buffer) < writeBytes {
		return nil
	}
	return w.flush()
}

func (w *segmentWriter) flush() error {
	_, err := w.file.WriteAt(w.buffer, w.written)
	w.written, w.buffer = w.written+int64(len(w.buffer)), w.buffer[:0]
	return err
}

func (w *segmentWriter) closeSegment() error {
	if w.file == nil {
		return nil
	}
	err := w.flush()
	if err == nil {
		err = w.file.Sync() // guarantee: a partition directory with its final name is complete and durable
	}
	err = errors.Join(err, w.file.Close())
	w.file, w.written = nil, 0
	return err
}

// skip writes empty batches for the offsets of a lost piece, which consumers skip like compacted
// records. It first aborts the open transactions, because the piece may have had their markers. The
// producer's next commit would otherwise expose aborted records.
func (w *segmentWriter) skip(lost Piece) error {
	err := w.abortOpen()
	for from := max(lost.From, w.next); err == nil && from < lost.To; from = w.next {
		empty := make([]byte, batch.HeaderSize)
		batch.PutEmpty(empty, from, min(lost.To-1, from+math.MaxInt32-1), lost.epoch)
		err = w.appendEncoded(empty)
	}
	return err
}

func (w *segmentWriter) appendEncoded(b []byte) error {
	h, err := batch.ParseHeader(b)
	if err != nil {
		return err
	}
	return w.append(&h, b)
}

// abortOpen ends the open transactions. The coordinators of a stale log are newer than the log and
// may never send a marker, which would block read_committed consumers.
func (w *segmentWriter) abortOpen() error {
	for _, id := range slices.Sorted(maps.Keys(w.open)) {
		options := batch.BuilderOptions{
			BaseOffset: w.next, LeaderEpoch: w.last.LeaderEpoch,
			Producer: &batch.Producer{ID: id, Epoch: w.open[id], BaseSequence: batch.NoSequence},
		}
		b, err := batch.EncodeControl(options, w.last.MaxTimestamp, batch.Control{Type: batch.ControlAbort, EndTxn: &batch.EndTxnMarker{}})
		if err == nil {
			err = w.appendEncoded(b)
		}
		if err != nil {
			return err
		}
	}
	return nil
}
