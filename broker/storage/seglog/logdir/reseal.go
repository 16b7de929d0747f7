package logdir

import (
	"errors"
	"slices"

	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/broker/storage/seal"
	"github.com/moldau/moldau/broker/storage/seglog"
)

// plainBatches is like batches, but decrypts sealed batches. Compaction works on plaintext, and
// sealed encrypts its output again.
func (c *cleaning) plainBatches(i int, show func(batch.Header, []byte) error) error {
	return c.batches(i, func(h batch.Header, b []byte) (err error) {
		if !h.IsSealed() {
			return show(h, b)
		}
		if c.plain, err = c.v.p.Keys().Open(c.plain[:0], b, c.v.p.id); err != nil {
			return c.v.p.wrapRead(err)
		}
		c.opened = true
		if h, err = batch.ParseHeader(c.plain); err != nil {
			return err
		}
		return show(h, c.plain)
	})
}

// sealed returns the batches in the form in which they may be written. The result is valid until
// the next call.
func (c *cleaning) sealed(batches []byte) (_ []byte, err error) {
	// A follower can receive sealed batches before its own metadata shows that encryption is active.
	if keys := c.v.p.Keys(); keys.Active() || c.opened {
		c.out, err = keys.SealAll(c.out[:0], batches, c.v.p.id, c.j.Codecs)
		return c.out, err
	}
	return batches, nil
}

// Exposure describes the encryption of a segment's batches.
type Exposure struct {
	// Plain is the size of the batches whose records are not encrypted.
	Plain int64
	// Outdated is the size of the batches that are plain or use an older key of their topic.
	Outdated int64
}

// SegmentID identifies the contents of a segment file. It is comparable.
type SegmentID struct {
	segment    *segment
	size, cuts int64
}

// SegmentID returns the identity of the view's segment i.
func (v *CleanView) SegmentID(i int) SegmentID {
	id := SegmentID{segment: v.segs[i], size: v.Segments[i].Size}
	if i == len(v.segs)-1 { // a truncation can also shorten a closed segment, but makes it the active one
		id.cuts = v.Cuts
	}
	return id
}

// Exposure reads segment i. It uses the job's Buffer and Pace.
func (v *CleanView) Exposure(i int, j *CleanJob) (x Exposure, err error) {
	if v.Segments[i].Size == 0 { // its file may not exist
		return x, nil
	}
	c := newResealing(v, i, j)
	err = c.batches(i, func(h batch.Header, b []byte) error {
		if seal.Exposed(&h) {
			x.Plain += int64(len(b))
		}
		if v.p.Keys().Outdated(&h, b, v.p.id.Topic) {
			x.Outdated += int64(len(b))
		}
		return nil
	})
	return x, v.unlessChanged(i, err)
}

func newResealing(v *CleanView, i int, j *CleanJob) *cleaning {
	return &cleaning{v: v, j: j, buf: make([]byte, max(min(int64(j.Buffer), v.Segments[i].Size), batch.HeaderSize))}
}

// Reseal replaces the closed segment i with a copy in which every batch is sealed with its topic's
// newest key. It uses the job's Config.IndexInterval, Codecs, Buffer and Pace. It must not run
// concurrently with Clean.
func (v *CleanView) Reseal(i int, j *CleanJob) error {
	c, next := newResealing(v, i, j), v.Segments[i+1].Base
	aborted, err := v.Aborted(v.Segments[i].Base, next)
	if err != nil {
		return err
	}
	aborted = slices.DeleteFunc(aborted, func(x seglog.AbortedTxn) bool { return x.LastOffset >= next })
	out, err := v.Create(i, j.Config.IndexInterval)
	if err != nil {
		return v.unlessChanged(i, err)
	}
	err = c.batches(i, func(_ batch.Header, b []byte) (err error) {
		if c.out, err = v.p.Keys().Reseal(c.out, b, v.p.id, j.Codecs); err != nil || len(c.out) < len(c.buf) {
			return err
		}
		full := c.out
		c.out = c.out[:0]
		return errors.Join(out.Append(full, nil), j.Pace(len(full)))
	})
	if err == nil {
		err = out.Append(c.out, aborted)
	}
	if err != nil {
		return errors.Join(v.unlessChanged(i, err), out.Abandon())
	}
	return v.Exchange(i, i+1, out)
}

// EraseJournal empties the journal and overwrites its blocks, which may hold copies of batches that
// have since been encrypted or deleted.
func (d *Dir) EraseJournal() error {
	return d.background.call(func() error {
		err := d.committer.call(func(c *committer) error {
			c.j.end()
			return nil
		})
		if err != nil {
			return err
		}
		return d.background.checkpoint(wantJournal | wantMarks | wantSync)
	})
}
