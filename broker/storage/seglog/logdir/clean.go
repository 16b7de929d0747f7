package logdir

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"

	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/broker/storage/seglog/compact"
	"github.com/moldau/moldau/disk/vfs"
	"github.com/moldau/moldau/internal/simhook/bound"
	"github.com/moldau/moldau/internal/simhook/yield"
)

// CleanJob describes one compaction of a log.
type CleanJob struct {
	Config *compact.Config
	Plan   compact.Plan
	// Tail skips everything below the plan, including older records with the same keys.
	Tail     bool
	Away     bool  // as in compact.Rules
	KeepFrom int64 // as in compact.Rules
	Now      int64 // wall time, ms
	Keys     *compact.Keys
	Codecs   *batch.Codecs
	// Buffer is the size of a read in bytes.
	Buffer int
	// Pace is called with the number of bytes read or written, and may block to throttle the job.
	// An error aborts the job.
	Pace func(bytes int) error
}

// CleanResult is the result of a CleanJob.
type CleanResult struct {
	compact.Stats
	End       int64 // the log is clean up to here
	Exchanges int
	Indexed   int64 // bytes read to find the newest records
}

// Clean runs a job. It finds each key's newest record and rewrites the log's closed segments
// without the older records. It blocks on disk I/O. If it fails, the segments that it has already
// exchanged stay exchanged. ErrCorrupt means that a segment is corrupt, and that segment is left
// unchanged.
func (v *CleanView) Clean(j *CleanJob) (r CleanResult, err error) {
	defer yield.Begin(yield.Cleaning, v.p.id.Topic, v.p.id.Partition).End()
	defer func() {
		if err != nil && v.outdated() { // any step may find files missing or changed
			err = ErrChanged
		}
	}()
	c := v.newCleaning(j, v.Segments)
	if r.End, err = c.index(); err != nil {
		return r, err
	}
	r.Indexed = c.read
	rules := compact.Rules{
		Keys: j.Keys, End: r.End, Now: j.Now, DeleteRetention: j.Config.DeleteRetention, Limit: j.Plan.To, Tail: j.Tail, Away: j.Away, KeepFrom: j.KeepFrom,
	}
	if j.Config.LagMax == math.MaxInt64 { // max.compaction.lag.ms guarantees the removal of every deleted key
		rules.LogEnd = v.End
	}
	if rules.Producers, err = v.Producers(); err != nil {
		return r, err
	}
	from, first := v.Segments[0].Base, 0
	if j.Tail {
		from = j.Plan.From // the filter sees no earlier markers, so a transaction that ended earlier would look open
		first = slices.IndexFunc(v.Segments, func(s seglog.Segment) bool { return s.Base == from })
	}
	if rules.Aborted, err = v.Aborted(from, j.Plan.To); err != nil {
		return r, err
	}
	if j.Tail && slices.ContainsFunc(rules.Aborted, func(x seglog.AbortedTxn) bool { return x.FirstOffset < from }) {
		return r, nil // the transaction has records below the tail, so its entry must stay until the whole log is cleaned
	}
	f := compact.NewFilter(rules, j.Codecs)
	// A plan without dirty segments may end inside a segment. That segment must stay unchanged, because
	// rules.Aborted omits its later transactions.
	end := min(r.End, v.Segments[max(0, segmentAt(v.segs, j.Plan.To))].Base)
	for _, g := range compact.Groups(j.Config, v.Segments[first:], end) {
		exchanged, err := c.group(f, compact.Group{First: first + g.First, Last: first + g.Last})
		r.Stats = f.Stats()
		if err != nil {
			return r, err
		}
		if exchanged {
			r.Exchanges++
		}
	}
	if !j.Tail {
		v.p.setCleaned(r.End, v.Cuts)
	}
	return r, nil
}

// Dead measures how much of the active segment compaction would remove.
func (v *CleanView) Dead(j *CleanJob) (*compact.Dead, error) {
	last := len(v.Segments) - 1
	c := v.newCleaning(j, v.Segments[last:])
	aborted, err := v.Aborted(v.Segments[last].Base, v.Stable)
	if err != nil {
		return nil, err
	}
	retention := j.Config.DeleteRetention
	if j.Away {
		retention = math.MaxInt64 // no tombstone can expire now
	}
	x := compact.NewDead(j.Keys, j.Codecs, aborted, j.Now, retention)
	return x, c.plainBatches(last, func(h batch.Header, b []byte) error {
		if h.NextOffset() > v.Stable {
			return nil
		}
		return x.Batch(h, b)
	})
}

// cleanBufferMin is the minimum size of a read.
const cleanBufferMin = 64 << 10

// cleaning is a running job.
type cleaning struct {
	v    *CleanView
	j    *CleanJob
	buf  []byte
	read int64

	plain, out []byte // buffers for decrypted and encrypted batches
	opened     bool   // a sealed batch was read
}

// newCleaning returns a job that reads segments. Its buffer is no larger than they need, because a small log is
// scanned often, and the configured buffer may have many megabytes.
func (v *CleanView) newCleaning(j *CleanJob, segments []seglog.Segment) *cleaning {
	size := cleanBufferMin
	for i := range segments {
		size = max(size, int(min(segments[i].Size, int64(j.Buffer))))
	}
	return &cleaning{v: v, j: j, buf: make([]byte, bound.Of("cleaner.buffer-bytes", size, 64, 2048))}
}

// index finds the newest records and returns the offset up to which it has indexed.
func (c *cleaning) index() (int64, error) {
	p := &c.j.Plan
	aborted, err := c.v.Aborted(p.From, p.To)
	if err != nil {
		return 0, err
	}
	x := compact.NewIndex(c.j.Keys, c.j.Codecs, p.From, aborted)
	for i := range c.v.Segments[:len(c.v.Segments)-1] {
		if c.v.Segments[i+1].Base <= p.From {
			continue
		}
		if c.v.Segments[i+1].Base > p.To || x.Full() { // a plan without dirty segments may end inside a segment
			break
		}
		if err := c.plainBatches(i, x.Batch); err != nil {
			return 0, err
		}
	}
	return x.End(), nil
}

// group writes one segment that replaces the segments of g, unless cleaning changes nothing.
func (c *cleaning) group(f *compact.Filter, g compact.Group) (exchanged bool, err error) {
	out, err := c.v.Create(g.First, c.j.Config.IndexInterval)
	if err != nil {
		return false, err
	}
	expired := f.Stats().Expired
	f.Begin(c.v.Segments[g.First].Base)
	for i := g.First; i < g.Last && err == nil; i++ {
		err = c.plainBatches(i, func(h batch.Header, b []byte) error {
			if err := f.Batch(h, b); err != nil || f.Waiting() < len(c.buf) {
				return err
			}
			return c.put(out, f, false)
		})
	}
	if err == nil {
		err = c.put(out, f, true)
	}
	if err != nil || g.Last == g.First+1 && !f.Changed() {
		return false, errors.Join(err, out.Abandon())
	}
	out.expires = f.Stats().Expired > expired
	return true, c.v.Exchange(g.First, g.Last, out)
}

func (c *cleaning) put(out *Cleaned, f *compact.Filter, end bool) error {
	b, aborted := f.Take(end)
	b, err := c.sealed(b)
	if err != nil {
		return err
	}
	if err := out.Append(b, aborted); err != nil {
		return err
	}
	return c.j.Pace(len(b))
}

// batches calls show for each batch of segment i. No checksum covers a batch's base offset and
// leader epoch, so it checks them against the previous batch and the log's leader epochs.
func (c *cleaning) batches(i int, show func(batch.Header, []byte) error) error {
	f, release, err := c.v.Open(i)
	if err != nil {
		return err
	}
	defer release()
	return c.batchesAt(f, i, 0, c.v.Segments[i].Base, show)
}

// batchesAt is like batches for the open file f. It starts at the position at, where the batch with the
// offset next begins.
func (c *cleaning) batchesAt(f vfs.File, i int, at, next int64, show func(batch.Header, []byte) error) error {
	s, partial := &c.v.Segments[i], 0
	for at < s.Size {
		n := c.room(partial, partial+int(s.Size-at))
		if got, err := f.ReadAt(c.buf[partial:n], at); got < n-partial {
			return c.v.p.wrapRead(fmt.Errorf("%s at %d: %w", f.Name(), at, cmp.Or(err, io.ErrUnexpectedEOF)))
		}
		c.read += int64(n - partial)
		if err := c.j.Pace(n - partial); err != nil {
			return err
		}
		at += int64(n - partial)
		rest := c.buf[:n]
		for len(rest) > 0 {
			h, b, after, err := batch.Next(rest)
			if errors.Is(err, batch.ErrPartial) && at < s.Size {
				break
			}
			if err == nil {
				err = batch.CheckCRC(b)
			}
			if err == nil && (!seglog.Follows(next, h.BaseOffset, h.LastOffset()) || h.BaseOffset >= c.v.Start && c.v.Epochs.EpochOf(h.BaseOffset) != h.LeaderEpoch) {
				err = fmt.Errorf("unexpected batch with offsets %d to %d and leader epoch %d, next offset is %d", h.BaseOffset, h.LastOffset(), h.LeaderEpoch, next)
			}
			if err != nil {
				c.v.segs[i].markSuspect()
				return c.v.p.wrapRead(inSegment(c.v.segs[i], fmt.Errorf("%w: %s, position %d: %w", ErrCorrupt, f.Name(), at-int64(len(rest)), err)))
			}
			if err := show(h, b); err != nil {
				return err
			}
			next, rest = h.NextOffset(), after
		}
		partial = copy(c.buf, rest)
	}
	return nil
}

// A batch is large if it takes more than about 1/largeShare of the buffer.
const largeShare = 8

// room returns how far to fill the buffer. The buffer starts with partial bytes of a batch and can
// be filled up to most. After a large batch only the next header is read, because any further bytes
// would have to be copied to the front.
func (c *cleaning) room(partial, most int) int {
	n := len(c.buf)
	if partial >= batch.LogOverhead {
		if size := batch.ClaimedSize(c.buf[:partial]) + batch.HeaderSize; size > int64(n/largeShare) {
			n = int(min(size, int64(most)))
		}
	}
	if n > len(c.buf) {
		c.buf = append(c.buf, make([]byte, n-len(c.buf))...)
	}
	return min(n, most)
}
