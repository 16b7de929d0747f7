package logdir

import (
	"errors"
	"fmt"
	"slices"

	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/broker/storage/seglog/logdir/durable"
	"github.com/moldau/moldau/broker/storage/seglog/logdir/journal"
	"github.com/moldau/moldau/disk/vfs"
	"github.com/moldau/moldau/internal/simhook/yield"
)

// cutOp is an OpTruncate or OpRestartAt in progress.
type cutOp struct {
	p    *Partition
	op   seglog.Op      // its Offset is the new log end offset
	last seglog.Segment // OpTruncate: the truncated segment in its final state

	damage     error        // set if corruption hides the truncation point
	producers  *producerCut // OpTruncate
	blocking   bool         // the append lane waits for a replay of the producer state
	incomplete bool         // OpRestartAt: there was no space for the producer state
}

func (o *cutOp) restart() bool { return o.op.Kind == seglog.OpRestartAt }

// marked returns S between the truncation's commit and its completion.
func (o *cutOp) marked() int64 {
	if o.restart() {
		return 0
	}
	return min(o.p.commit.durable, o.op.Offset)
}

// appendTo appends the truncation's items to a commit. They void older entries, lower S, and set
// the log start offset of a restarted log.
func (o *cutOp) appendTo(b []byte, index int) []byte {
	if !o.restart() {
		b = journal.AppendOffsetItem(b, journal.ItemCut, index, o.op.Offset)
		return journal.AppendMark(b, o.p.id, o.marked())
	}
	b = journal.AppendOffsetItem(b, journal.ItemCut, index, 0)
	b = journal.AppendOffsetItem(b, journal.ItemLogStart, index, o.op.Offset)
	return journal.AppendMark(b, o.p.id, 0)
}

// cut executes the turn's truncations according to rule F3:
//  1. The producer state of restarting logs is made durable.
//  2. A synced commit lowers S and voids the older journal entries, and D is lowered.
//  3. The files are truncated and synced.
//  4. Only then are the completions reported.
func (l *lane) cut() {
	cuts := l.cuts
	l.cuts = nil
	for i := range cuts {
		cuts[i].p.cuts.Add(1)
		cuts[i].p.lane.logged = true
	}
	err := l.eachCut(cuts, (*cutOp).prepare)
	if err == nil {
		cuts = l.awaitReplays(l.failDamaged(cuts))
	}
	if err == nil {
		err = l.eachCut(cuts, l.d.writeRestartProducers)
		cuts = l.awaitProducerSpace(cuts)
	}
	if len(cuts) == 0 {
		return
	}
	if err == nil {
		err = l.d.committer.call(func(c *committer) error { return c.commitCuts(cuts) })
	}
	if err == nil {
		err = l.eachCut(cuts, l.d.cutFiles)
	}
	if errors.Is(err, errJournalFull) {
		l.awaitJournal(cuts)
		return
	}
	if err != nil {
		l.d.fail(err)
		for i := range cuts {
			l.failOp(cuts[i].p, &cuts[i].op)
		}
		return
	}
	// Increment again, because a read that started after the first increment may have seen the
	// files before the truncation.
	for i := range cuts {
		cuts[i].p.cuts.Add(1)
	}
	// A restarted log claims its log start offset only once its files are durable.
	err = l.d.committer.call(func(c *committer) error {
		for i := range cuts {
			c.cutDone(&cuts[i])
		}
		return nil
	})
	if err != nil {
		l.d.fail(err)
		return
	}
	for i := range cuts {
		o := &cuts[i]
		l.change(o.p)
		if o.incomplete {
			l.awaitJournal(cuts[i : i+1])
			continue
		}
		d := seglog.Done{Kind: seglog.Truncated, UpTo: o.op.Offset}
		if !o.restart() {
			last := *o.p.lane.active()
			d.Last, d.Producers = &last, o.producers.restored
		}
		l.addCompletion(o.p, d)
		yield.Ended(yield.Truncation, o.p.id.Topic, o.p.id.Partition)
	}
}

// failDamaged fails the truncations of damaged logs, to which this process no longer writes, and
// returns the other truncations.
func (l *lane) failDamaged(cuts []cutOp) []cutOp {
	for i := range cuts {
		if o := &cuts[i]; o.damage != nil {
			l.failOpWith(o.p, &o.op, o.damage)
		}
	}
	return slices.DeleteFunc(cuts, func(o cutOp) bool { return o.damage != nil })
}

// prepare finds the truncation point and the producer state there.
func (o *cutOp) prepare() error {
	// The truncation may unpin and remove the active segment.
	if err := o.p.closeTail(); err != nil {
		return err
	}
	if err := o.locate(); err != nil {
		return err
	}
	return o.prepareProducers()
}

// locate finds the truncation point, which is before the batch that contains the offset. It skips
// holes. If the offset is inside a hole, locate records the damage, so that the next startup reads
// the whole log and reports what is left. Other logs in the log directory are not affected.
func (o *cutOp) locate() error {
	if o.restart() {
		return nil
	}
	if end := o.p.lane.end; o.op.Offset > end {
		return fmt.Errorf("truncation of %s-%d to offset %d: the log ends at %d", o.p.topic, o.p.id.Partition, o.op.Offset, end)
	}
	end, last, err := o.p.cutPoint(o.op.Offset)
	if errors.Is(err, ErrCorrupt) {
		end, last, err = o.p.cutPoint(o.op.Offset)
	}
	if errors.Is(err, ErrCorrupt) && o.p.isolateForCut(o.op.Offset) {
		end, last, err = o.p.cutPoint(o.op.Offset)
	}
	if errors.Is(err, ErrCorrupt) {
		o.damage = fmt.Errorf("truncation to offset %d: %w", o.op.Offset, err)
		if failed := o.p.RecordDamage(); failed != nil {
			o.damage = fmt.Errorf("%w; cannot record the damage: %w", o.damage, failed)
		}
		return nil
	}
	o.op.Offset, o.last = end, last
	return err
}

// cutPoint returns the new log end offset for a truncation to offset, and the final state of the
// truncated segment: see segfile.Reader.CutPoint. No write to the partition may be outstanding.
func (p *Partition) cutPoint(offset int64) (end int64, last seglog.Segment, err error) {
	segs := p.segments()
	i := segmentAt(segs, offset)
	if i < 0 {
		return 0, last, fmt.Errorf("truncation of %s-%d to offset %d: the log starts at %d", p.topic, p.id.Partition, offset, segs[0].base)
	}
	s := segs[i]
	if i > 0 && s.base == offset {
		// As in Kafka, truncating at a segment's base offset leaves the segment empty.
		return offset, seglog.EmptySegment(s.base, p.d.cfg.Clock.Wall()), nil
	}
	size := s.size.Load()
	if size == 0 {
		return s.base, seglog.EmptySegment(s.base, p.d.cfg.Clock.Wall()), nil
	}
	f, err := s.acquire(p.d.cfg.FS)
	if err != nil {
		return 0, last, p.wrapRead(err)
	}
	defer s.release()
	r := s.reader(p.d.cfg.FS, f, size)
	r.SkipHoles()
	end, last, err = r.CutPoint(offset, p.d.cfg.Clock.Wall())
	return end, last, p.wrapRead(err)
}

// commitCuts writes the truncations into a synced commit and lowers D.
func (c *committer) commitCuts(cuts []cutOp) error {
	for i := range cuts {
		p := cuts[i].p
		p.commit.durable = cuts[i].marked()
		p.commit.marked = p.commit.durable
	}
	return c.commit(content{cuts: cuts}, durable.PromiseCutCommit)
}

// cutDone raises D to the new log end offset, which is synced.
func (c *committer) cutDone(o *cutOp) {
	p := o.p
	p.start.Store(p.lane.start)
	if o.restart() {
		p.commit.durable = o.op.Offset
		if !p.commit.queued {
			p.commit.queued = true
			c.marks = append(c.marks, p)
			c.arm()
		}
	}
}

// cutFiles durably truncates a partition's files and updates its in-memory state. It runs while the
// append lane waits, so it may modify the lane's state.
func (d *Dir) cutFiles(o *cutOp) error {
	if o.restart() {
		return d.restartFiles(o)
	}
	p, t := o.p, &o.p.lane
	segs := p.segments()
	n := slices.IndexFunc(segs, func(s *segment) bool { return s.base == o.last.Base })
	if n < 0 {
		return errors.New("the segment to truncate does not exist")
	}
	s, above, info := segs[n], segs[n+1:], o.last
	if info.Created = t.infos[n].Created; info.Size == t.infos[n].Size {
		info = t.infos[n]
	}
	// The later segments are removed first, so that a kill leaves no gap before them.
	t.infos = append(slices.Clone(t.infos[:n]), info)
	p.publish(slices.Clone(segs[:n+1]))
	if err := d.removeAbove(p, above, o.op.Offset); err != nil {
		return err
	}
	f, err := s.acquireNew(d.cfg.FS)
	if err != nil {
		return err
	}
	s.size.Store(info.Size)
	s.dropHoles(func(h Hole) bool { return h.Position >= info.Size })
	if err = f.Truncate(info.Size); err == nil {
		err = d.disk.Sync(f, durable.PromiseCutLength) // F3: the length is durable before freed offsets are reused
	}
	if s.pin == nil {
		s.pin = f // the segment is now active
	} else {
		s.release()
	}
	if err != nil {
		return err
	}
	s.journaledIn = 0
	if err := d.cutIndexes(s, &info); err != nil {
		return err
	}
	if err := d.cutAborts(s, o.op.Offset); err != nil {
		return err
	}
	t.end, t.start = o.op.Offset, min(t.start, o.op.Offset)
	if err := p.lowerCleaned(t.end); err != nil {
		return err
	}
	t.cutProducers(o.producers.restored)
	unlinked := (*segment).unlinked
	t.syncing, t.unsynced = slices.DeleteFunc(t.syncing, unlinked), slices.DeleteFunc(t.unsynced, unlinked)
	for _, s := range t.syncing { // a background sync reports nothing for a log that was truncated in the meantime
		t.unsynced = addSegment(t.unsynced, s)
	}
	return d.cutEpochs(p, t.epochs.TruncateEnd(t.end))
}

// cutIndexes truncates a segment's indexes. The length of the time index is durable before freed offsets
// are reused, because a search would trust the timestamps of removed batches and skip records. A search
// detects a stale entry of the offset index.
func (d *Dir) cutIndexes(s *segment, info *seglog.Segment) error {
	if err := d.retryWhileFull(func() error { return s.index.Cut(d.cfg.FS, s, info) }); err != nil {
		return err
	}
	return durable.IgnoreMissing(d.disk.SyncNamed(s.Name(seglog.TimeIndexSuffix), durable.PromiseCutLength))
}

// cutEpochs replaces the leader epoch file and makes the partition directory's entries durable.
func (d *Dir) cutEpochs(p *Partition, epochs seglog.EpochCache) error {
	p.lane.epochs = epochs
	if err := d.disk.ReplaceEpochs(p.path(), epochs.Entries()); err != nil {
		return err
	}
	// F3: removed segments must not reappear, and neither must the old leader epoch file, which
	// later batches would contradict.
	return d.disk.SyncDir(p.path(), durable.PromiseCutEntries)
}

// restartFiles removes every segment. The empty segment that replaces them gets its file with the first append, as
// in a new log, so a follower can restart its log on a full disk.
func (d *Dir) restartFiles(o *cutOp) error {
	p, t := o.p, &o.p.lane
	if err := d.removeDetached(p); err != nil {
		return err
	}
	if err := d.removeAbove(p, p.segments(), -1); err != nil {
		return err
	}
	p.publish([]*segment{d.newSegment(p, o.op.Offset)})
	t.infos = []seglog.Segment{seglog.EmptySegment(o.op.Offset, d.cfg.Clock.Wall())}
	if err := d.removeRestartProducers(o); err != nil {
		return err
	}
	t.end, t.start, t.producers, t.syncing, t.unsynced = o.op.Offset, o.op.Offset, nil, nil, nil
	if len(o.op.Producers) > 0 {
		t.producers = seglog.NewProducerTable(0, o.op.Producers)
	}
	if err := p.lowerCleaned(0); err != nil {
		return err
	}
	return d.cutEpochs(p, seglog.EpochCache{})
}

// removeDetached removes the files of detached segments that are not yet renamed, because the
// restarted log may reuse their names.
func (d *Dir) removeDetached(p *Partition) error {
	p.filesMu.Lock()
	defer p.filesMu.Unlock()
	for _, s := range p.lane.detached {
		if s.unlinked() {
			continue
		}
		s.forget()
		for _, suffix := range seglog.SegmentSuffixes() {
			if err := durable.IgnoreMissing(d.cfg.FS.Remove(s.Name(suffix))); err != nil {
				return err
			}
		}
	}
	p.lane.detached = nil
	return nil
}

// removeAbove removes the files of segments, newest first, and the producer
// snapshots above offset.
func (d *Dir) removeAbove(p *Partition, segs []*segment, offset int64) error {
	for _, s := range slices.Backward(segs) {
		if s.pin != nil {
			s.pin = nil
			s.release()
		}
		s.forget()
		for _, suffix := range seglog.SegmentSuffixes() {
			if err := durable.IgnoreMissing(d.cfg.FS.Remove(s.Name(suffix))); err != nil {
				return err
			}
		}
	}
	list, err := d.cfg.FS.List(p.path())
	if err != nil {
		return err
	}
	for _, info := range list {
		base, suffix, ok := seglog.ParseFileName(info.Name)
		if ok && suffix == seglog.SnapshotSuffix && base > offset {
			if err := durable.IgnoreMissing(d.cfg.FS.Remove(p.path() + "/" + info.Name)); err != nil {
				return err
			}
		}
	}
	return nil
}

// cutAborts drops the aborted transactions whose markers are at or above offset. Otherwise readers
// would skip the next records of the same producers.
func (d *Dir) cutAborts(s *segment, offset int64) error {
	s.cutWaitingAborts(offset)
	b, err := vfs.ReadFile(d.cfg.FS, s.Name(seglog.TxnIndexSuffix), durable.SmallFileMax)
	if err != nil {
		return durable.IgnoreMissing(err)
	}
	if n := seglog.CheckTxnIndex(b, offset) * seglog.TxnEntryLen; n < len(b) {
		s.p.lane.aborts = addSegment(s.p.lane.aborts, s)
		return d.disk.TruncateTo(s.Name(seglog.TxnIndexSuffix), int64(n))
	}
	return nil
}
