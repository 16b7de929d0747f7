package logdir

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/broker/storage/seglog/logdir/durable"
	"github.com/moldau/moldau/disk/vfs"
)

// An exchange replaces a run of segments with the cleaned segment that was built from them. Each
// step is durable before the next step starts:
//
//	X.log.cleaned  is complete, with its indexes
//	X.log.swap     recovery resumes from here (durable.Files.FinishExchange)
//	               the segments after X are removed, X has the new indexes
//	X.log          the exchange is finished
//
// Appends continue during an exchange. Operations that truncate or delete the log's segments wait
// until the exchange is finished, and then apply to the new segments. The journal must not hold
// bytes of the outgoing segments, or recovery would write them into the new segment.

// ErrChanged means that the log no longer matches the view.
var ErrChanged = errors.New("the log has changed since the view was taken")

// Exchange finishes c and replaces the view's segments in [first, last) with it. It blocks on disk
// I/O. After ErrChanged or a full disk the log is unchanged.
func (v *CleanView) Exchange(first, last int, c *Cleaned) error {
	p, d := v.p, v.p.d
	if !d.beginExchange() {
		return errors.Join(ErrClosed, c.Abandon())
	}
	defer d.exchanges.Done()
	info, err := c.finish()
	if next := v.Segments[last].Base; err == nil && c.Next() != next {
		err = fmt.Errorf("clean %s-%d: the new segment ends at offset %d, not %d", p.topic, p.id.Partition, c.Next(), next)
	}
	if err == nil {
		// P1: the directory entries of the new segment's files are durable before the exchange
		// starts.
		err = d.disk.SyncDir(p.path(), durable.PromiseCleaned)
	}
	if err == nil {
		err = d.background.call(func() error { return d.background.evictFromJournal(v.segs[first:last], v.Segments[last].Base) })
	}
	if err == nil {
		err = v.block(first, last)
	}
	if err != nil {
		if p.deleted.Load() {
			return ErrChanged
		}
		return errors.Join(err, c.Abandon())
	}
	x := exchange{p: p, base: c.base, replaced: v.segs[first:last], expires: c.expires}
	for _, s := range x.replaced { // readers that use the old segment list keep reading the old files
		if _, held := s.acquire(d.cfg.FS); held == nil {
			defer s.release()
		}
	}
	if err = x.keepAborts(); err == nil {
		err = x.execute()
	}
	if errors.Is(err, errNotBegun) {
		x.dropAborts()
	}
	if p.deleted.Load() {
		err = ErrChanged
	} else if err != nil && !errors.Is(err, errNotBegun) {
		d.fail(err) // the exchange is half done; the next startup finishes it
	}
	ended := d.lane.call(func(l *lane) { l.endExchange(&x, &info, v.Segments[last].Base, err == nil) })
	if errors.Is(err, errNotBegun) {
		return errors.Join(err, c.Abandon())
	}
	return cmp.Or(err, ended)
}

// beginExchange admits an exchange unless the log directory is closing.
func (d *Dir) beginExchange() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.closing {
		return false
	}
	d.exchanges.Add(1)
	return true
}

// evictFromJournal ensures that the journal holds no bytes of these segments and that the marks
// list them as closed. The segments end at the offset next. It runs on the background lane, after
// the jobs that closed them.
func (b *background) evictFromJournal(segs []*segment, next int64) error {
	p, carried := segs[0].p, b.inJournal(segs, true)
	if b.unsynced == nil && !carried && b.marks.Closes(p.id, next, p.cuts.Load()) {
		return nil
	}
	wants := wantMarks | wantSync
	if carried || b.unsynced != nil {
		wants |= wantJournal
	}
	if err := b.checkpoint(wants); err != nil {
		return err
	}
	if b.unsynced != nil || b.inJournal(segs, false) || !b.marks.Closes(p.id, next, p.cuts.Load()) {
		why := ErrChanged
		if b.noSpace {
			why = vfs.ErrNoSpace
		}
		return fmt.Errorf("%w: the journal or the marks still need the segments", why)
	}
	return nil
}

// inJournal reports whether the journal has bytes of any of the segments. If end is set and the
// current block has such bytes, it closes that block.
func (b *background) inJournal(segs []*segment, end bool) (found bool) {
	has := func(blk *block) bool {
		return blk != nil && (blk.tails || slices.ContainsFunc(blk.segments, func(s *segment) bool { return slices.Contains(segs, s) }))
	}
	err := b.d.committer.call(func(c *committer) error {
		found = slices.ContainsFunc(c.j.closed, has)
		if has(c.j.current) {
			found = true
			if end {
				c.j.end()
			}
		}
		return nil
	})
	return found || err != nil
}

// block checks that the log still matches the view, and then holds back operations that would
// truncate or delete its segments.
func (v *CleanView) block(first, last int) error {
	err := ErrChanged
	called := v.p.d.lane.call(func(*lane) {
		p, t := v.p, &v.p.lane
		segs := p.segments()
		at := slices.Index(segs, v.segs[first])
		same := at >= 0 && at+last-first < len(segs) && slices.Equal(segs[at:at+last-first], v.segs[first:last])
		if !same || p.cuts.Load() != v.Cuts || p.deleted.Load() || t.lost || t.exchanging || t.producerCut != nil {
			return
		}
		t.exchanging, err = true, nil
	})
	return cmp.Or(called, err)
}

// endExchange adds the new segment to the log and executes the operations that were held back.
func (l *lane) endExchange(x *exchange, info *seglog.Segment, next int64, done bool) {
	if done {
		l.publishExchanged(x, info, next)
	}
	l.resumeAfterExchange(x.p)
}

// publishExchanged replaces the outgoing segments of an exchange in the log's segment list.
func (l *lane) publishExchanged(x *exchange, info *seglog.Segment, next int64) {
	p, t := x.p, &x.p.lane
	segs := p.segments()
	at := slices.Index(segs, x.replaced[0])
	s := &segment{p: p, base: x.base, cleaned: true}
	s.size.Store(info.Size)
	s.index.Written(info)
	s.entryDurable.Store(true)
	if swaps := p.swaps.Add(1); x.expires {
		p.expired.Store(swaps)
	}
	p.publish(slices.Concat(segs[:at], []*segment{s}, segs[at+len(x.replaced):]))
	p.swaps.Add(1)
	t.infos = slices.Concat(t.infos[:at], []seglog.Segment{*info}, t.infos[at+len(x.replaced):])
	for _, old := range x.replaced {
		old.forget()
	}
	l.change(p)
	last := *info
	l.addCompletion(p, seglog.Done{Kind: seglog.Exchanged, UpTo: next, Last: &last, Copied: x.copied})
}

// ReadStart identifies the time at which a reader starts to read a log.
type ReadStart int64

// StartRead returns the argument for ExpiredSince.
func (p *Partition) StartRead() ReadStart { return ReadStart(p.current().swaps.Load()) }

// ExpiredSince reports whether the cleaner has removed tombstones or transaction markers since start.
// The reader may then have seen a record and missed its tombstone or marker.
func (p *Partition) ExpiredSince(start ReadStart) bool {
	expired := p.current().expired.Load()
	return expired > 0 && expired >= int64(start)
}

// resumeAfterExchange executes the operations that an exchange held back.
func (l *lane) resumeAfterExchange(p *Partition) {
	p.lane.exchanging = false
	if len(p.lane.queue) > 0 {
		l.touch(p)
	}
	l.execute()
	l.sendCompletions()
}

// exchange renames and removes the files.
type exchange struct {
	p        *Partition
	base     int64
	replaced []*segment
	expires  bool // see Cleaned
	copied   bool // see seglog.Done
}

// errNotBegun means that the files are unchanged.
var errNotBegun = errors.New("the exchange has not started")

func (x *exchange) execute() error {
	d, dir := x.p.d, x.p.path()
	log := dir + "/" + seglog.FileName(x.base, seglog.LogSuffix)
	if err := d.cfg.FS.Rename(log+seglog.CleanedSuffix, log+seglog.SwapSuffix); err != nil {
		return fmt.Errorf("%w: %w", errNotBegun, err)
	}
	if err := d.disk.SyncDir(dir, durable.PromiseSwap); err != nil {
		return err
	}
	bases := make([]int64, 0, len(x.replaced))
	for _, s := range x.replaced[1:] {
		bases = append(bases, s.base)
	}
	return d.disk.FinishExchange(dir, x.base, bases)
}
