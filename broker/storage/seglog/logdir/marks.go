package logdir

import (
	"errors"
	"io/fs"
	"slices"

	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/broker/storage/seglog/logdir/durable"
	"github.com/moldau/moldau/broker/storage/seglog/logdir/journal"
	"github.com/moldau/moldau/broker/storage/seglog/logdir/recovery"
	"github.com/moldau/moldau/broker/storage/witness"
	"github.com/moldau/moldau/disk/vfs"
	"github.com/moldau/moldau/internal/simhook/bound"
)

// snap is a snapshot of a partition's state, which the append lane takes between two turns.
type snap struct {
	p         *Partition
	entry     journal.MarksEntry // its resume point omits the producers
	producers seglog.ProducerCopy
	cuts      int64
	unsynced  []*segment // for `os` topics
	aborts    []*segment // segments whose transaction index has grown
	active    *segment
}

// takeSnapshot stores a snapshot in the marks table.
func (b *background) takeSnapshot(s *snap) {
	s.entry.Resume.Producers = s.producers.Entries()
	b.marks.Put(&s.entry, s.cuts)
	s.entry.Resume, s.producers = nil, nil // already encoded, and possibly large
}

// snapshots copies the state of the partitions that changed since their last snapshot. wantSync
// selects the partitions of `os` topics with unsynced bytes, and wantMarks or wantJournal selects
// all others. wantJournal also selects the `os` partitions that have a log start offset or a
// truncation in the journal, because no later block will repeat it. Partitions whose transaction
// indexes cannot be written are skipped and counted in without.
func (l *lane) snapshots(wants uint32) (snaps []snap, without int) {
	recycle := wants&wantJournal != 0
	asOf := l.d.committer.j.completed.Load()
	if wants&(wantJournal|wantMarks) != 0 {
		l.d.sinceMarks.Store(0)
	}
	snaps = make([]snap, 0, len(l.changed))
	left := l.changed[:0]
	for _, p := range l.changed {
		t := &p.lane
		if p.deleted.Load() {
			t.changed = false
			continue
		}
		wanted := recycle || wants&wantMarks != 0
		if len(t.unsynced) > 0 {
			wanted = wants&wantSync != 0 || recycle && t.logged
		}
		if !wanted {
			left = append(left, p)
			continue
		}
		if !l.writeAborts(p) {
			left = append(left, p)
			without++
			continue
		}
		t.changed, t.logged = false, false
		segs := p.segments()
		x := &journal.Resume{End: t.end, Segments: slices.Clone(t.infos), Epochs: t.epochs.Entries()}
		s := snap{
			p: p, cuts: p.cuts.Load(), unsynced: t.unsynced, aborts: t.aborts, active: segs[len(segs)-1],
			entry: journal.MarksEntry{Id: p.id, Synced: t.end, Start: t.start, AsOf: asOf, Resume: x},
		}
		if t.producers != nil {
			s.producers = t.producers.Copy()
		}
		snaps = append(snaps, s)
		t.syncing, t.unsynced, t.aborts = slices.Clone(t.unsynced), nil, nil // a truncation modifies the slices
	}
	clear(l.changed[len(left):])
	l.changed = left
	return snaps, without
}

// call runs fn on the append lane between turns.
func (l *lane) call(fn func(*lane)) error {
	done := make(chan struct{})
	if !l.in.Offer(laneMsg{call: func(l *lane) { fn(l); close(done) }}) {
		return ErrClosed
	}
	select {
	case <-done:
		return nil
	case <-l.done:
		return ErrClosed
	}
}

// checkpoint rewrites moldau.marks if something changed. wants selects the partitions (see
// snapshots). With wantJournal it first syncs the segments of the closed journal blocks, and frees
// the blocks afterwards. With only wantSync it syncs files and updates the marks table, but does
// not write the file, which may be large.
//
// Its safety depends on the order of the steps:
//  1. Choose the blocks.
//  2. Get the state of the logs from the append lane, so that the new marks are at least as recent
//     as any in those blocks.
//  3. Make everything durable that the file will claim.
//  4. Make the file itself durable.
//  5. Reuse the blocks.
//
// The old journal that recovery left (unsynced) is treated like blocks that are older than all
// others.
//
// An error takes the log directory offline. The append lane provides each snapshot only once, so a
// later checkpoint would free the blocks without recording their state.
func (b *background) checkpoint(wants uint32) (err error) {
	d, recycle := b.d, wants&wantJournal != 0
	defer func() {
		if err != nil {
			d.fail(err)
		}
	}()
	var blocks []*block
	usedUp := false
	if recycle {
		err := d.committer.call(func(c *committer) error {
			blocks, usedUp = slices.Clone(c.j.closed), c.j.usedUp()
			return nil
		})
		if err != nil {
			return b.ignoreStopped(err)
		}
	}
	var snaps []snap
	without := 0
	if err := d.lane.call(func(l *lane) { snaps, without = l.snapshots(wants) }); err != nil {
		return b.ignoreStopped(err)
	}
	if b.noSpace = without > 0; b.noSpace { // the skipped logs still need the blocks
		blocks, usedUp = nil, false
		if err := b.releaseDetached(); err != nil { // this frees space
			return err
		}
	}
	old := b.unsynced
	if !recycle {
		old = nil
	}
	if len(snaps) == 0 && len(blocks) == 0 && old == nil && !b.marks.Changed && !usedUp {
		return b.renameDetached() // another job may have written the marks
	}
	// The jobs that close segments rolled before the snapshot were queued before the snapshot.
	b.workSegments()
	if old != nil {
		if err := d.syncRecovered(old); err != nil {
			return err
		}
		old.Logs = nil // no need to sync them again if there is no space for the marks below
		b.marks.Head.Sequence = old.Sequence
	}
	if err := d.syncRecycled(blocks); err != nil {
		return err
	}
	if err := b.syncUnsynced(snaps); err != nil {
		return err
	}
	for i := range snaps {
		if err := d.syncAborts(&snaps[i]); err != nil {
			return err
		}
	}
	// One committer turn makes all earlier writes durable.
	if err := d.committer.call(func(*committer) error { return nil }); err != nil {
		return b.ignoreStopped(err)
	}
	if err := b.merge(snaps); err != nil {
		return err
	}
	if wants&(wantJournal|wantMarks) == 0 {
		return nil
	}
	if n := len(blocks); n > 0 {
		b.marks.Head = journal.MarksHead{Generation: d.generation.Load(), Sequence: blocks[n-1].last}
	}
	switch err := b.writeMarks(); {
	case errors.Is(err, vfs.ErrNoSpace):
		// The old file and the blocks stay until there is space. If the journal fills up in the
		// meantime, files are synced individually.
		b.marks.Changed, b.noSpace = true, true
		return b.releaseDetached() // as above
	case err != nil:
		return err
	}
	if err := b.renameDetached(); err != nil {
		return err
	}
	if old != nil {
		if err := b.removeOldJournal(); err != nil {
			return err
		}
	}
	if usedUp {
		return b.closeOnlyBlock()
	}
	return b.reuse(blocks)
}

// closeOnlyBlock closes the journal's only block so that the next checkpoint can empty it. No log
// can be truncated in between. It therefore waits until the reserve has room for that checkpoint's
// moldau.marks, unless the block is already too full for a truncation.
func (b *background) closeOnlyBlock() error {
	if err := b.d.disk.Reserve.Fill(); err != nil {
		return err
	}
	safe := b.d.disk.Reserve.Whole()
	return b.ignoreStopped(b.d.committer.call(func(c *committer) error {
		if c.j.usedUp() && (safe || c.j.room() < journal.HeadLen+cutCost) {
			c.j.end()
			b.want(wantJournal)
		}
		return nil
	}))
}

// reuse blanks emptied blocks and returns them to the journal. It removes the blocks beyond the
// journal's size limit.
func (b *background) reuse(blocks []*block) error {
	if len(blocks) == 0 {
		return nil
	}
	d := b.d
	var surplus int
	err := d.committer.call(func(c *committer) error {
		c.j.closed = c.j.closed[len(blocks):]
		surplus = min(len(blocks), max(0, c.j.blocks-int(c.j.blocksMax())))
		c.j.blocks -= surplus
		return nil
	})
	if err != nil {
		return b.ignoreStopped(err)
	}
	for i, blk := range blocks {
		clear(blk.segments)
		blk.segments, blk.tails = blk.segments[:0], false
		if i < surplus {
			if err := d.removeBlocks(blk); err != nil {
				return err
			}
			continue
		}
		// The block still counts while it is blanked, because a full disk has no space for a
		// replacement.
		if err := d.blank(blk); errors.Is(err, vfs.ErrNoSpace) { // some file systems need space to overwrite
			gone := d.committer.call(func(c *committer) error { c.j.blocks--; return nil })
			if err := errors.Join(d.removeBlocks(blk), b.ignoreStopped(gone)); err != nil {
				return err
			}
			continue
		} else if err != nil {
			return err
		}
		err := d.committer.call(func(c *committer) error { c.j.free = append(c.j.free, blk); return nil })
		if err != nil {
			return errors.Join(b.ignoreStopped(err), blk.close())
		}
	}
	return nil
}

// ignoreStopped drops errors that only mean that another lane has stopped.
func (b *background) ignoreStopped(err error) error {
	if err == ErrClosed || err == ErrOffline {
		return nil
	}
	return err
}

// syncRecovered syncs the files that recovery left unsynced. The marks may then declare the old
// journal's commits done. A missing file belonged to a log that has since been deleted or
// truncated.
func (d *Dir) syncRecovered(k *recovery.Unsynced) error {
	return durable.Parallel(len(k.Logs), d.cfg.SyncLanes, func(i int) error {
		l := &k.Logs[i]
		for _, file := range l.Files {
			d.counters.backgroundSyncs.Add(1)
			if err := durable.IgnoreMissing(d.disk.SyncNamed(l.Path+"/"+file, durable.PromiseRecovered)); err != nil {
				return err
			}
		}
		return durable.IgnoreMissing(d.disk.SyncDir(l.Path, durable.PromiseRecoveredEntries))
	})
}

// removeOldJournal removes the files of the old journal, once the marks declare its commits done.
func (b *background) removeOldJournal() error {
	k := b.unsynced
	if k == nil {
		return nil
	}
	b.unsynced = nil
	return witness.RemoveBlocks(b.d.disk, k.JournalFiles...)
}

// syncRecycled syncs the segments that have bytes in closed journal blocks.
func (d *Dir) syncRecycled(blocks []*block) error {
	var segs []*segment
	seen := map[*segment]bool{}
	for _, blk := range blocks {
		for _, s := range blk.segments {
			if !seen[s] && !s.unlinked() && !s.p.deleted.Load() {
				seen[s] = true
				segs = append(segs, s)
			}
		}
	}
	return durable.Parallel(len(segs), d.cfg.SyncLanes, func(i int) error {
		d.counters.backgroundSyncs.Add(1)
		return d.unlessUnlinked(segs[i], d.syncSegment(segs[i], durable.PromiseRecycleSegment, durable.PromiseRecycleEntry))
	})
}

// unlessUnlinked ignores the error of a segment that was removed concurrently. It also ignores the
// error of an empty segment whose file could not be created yet for lack of space or descriptors.
func (d *Dir) unlessUnlinked(s *segment, err error) error {
	unmade := (errors.Is(err, fs.ErrNotExist) || errors.Is(err, vfs.ErrNoFiles)) && s.size.Load() == 0
	if err != nil && (unmade || s.unlinked() || s.p.deleted.Load()) {
		return nil
	}
	return err
}

// syncUnsynced syncs the files of `os` topics and reports Durable.
func (b *background) syncUnsynced(snaps []snap) error {
	d := b.d
	var segs []*segment
	for i := range snaps {
		segs = append(segs, snaps[i].unsynced...)
	}
	if len(segs) == 0 {
		return nil
	}
	err := durable.Parallel(len(segs), d.cfg.SyncLanes, func(i int) error {
		d.counters.backgroundSyncs.Add(1)
		return d.unlessUnlinked(segs[i], d.syncSegment(segs[i], durable.PromiseRecycleSegment, durable.PromiseRecycleEntry))
	})
	if err != nil {
		return err
	}
	return b.ignoreStopped(d.committer.call(func(c *committer) error {
		for i := range snaps {
			s := &snaps[i]
			if len(s.unsynced) > 0 && s.cuts == s.p.cuts.Load() && !s.p.deleted.Load() {
				c.durable(s.p, s.entry.Synced)
			}
		}
		c.send()
		c.arm()
		return nil
	}))
}

// syncAborts syncs the transaction indexes that have grown.
func (d *Dir) syncAborts(s *snap) error {
	for _, seg := range s.aborts {
		err := d.retryOnNoFiles(true, func() error { return d.disk.SyncNamed(seg.Name(seglog.TxnIndexSuffix), durable.PromiseAborts) })
		if err == nil {
			err = d.disk.SyncDir(s.p.path(), durable.PromiseAbortsEntry)
		}
		if err != nil && !errors.Is(err, fs.ErrNotExist) { // it was concurrently removed or truncated to zero
			return err
		}
	}
	return nil
}

// merge stores the snapshots in the table and writes accumulated index entries.
func (b *background) merge(snaps []snap) error {
	for i := range snaps {
		s := &snaps[i]
		if s.p.deleted.Load() {
			continue
		}
		b.takeSnapshot(s)
		if err := b.d.lazyFiles(s); err != nil {
			return err
		}
	}
	return nil
}

// indexFlushMin is the number of waiting index entries at which a checkpoint writes them.
const indexFlushMin = 64

// lazyFiles writes the active segment's index entries if many are waiting.
func (d *Dir) lazyFiles(s *snap) error {
	if s.cuts != s.p.cuts.Load() || s.p.deleted.Load() || s.active.index.Waiting() < bound.Of("log.index-flush", indexFlushMin, 1, 4) {
		return nil
	}
	return durable.IgnoreGoneOrFull(s.active.flushIndexes(d.cfg.FS, false))
}

// reservePart sizes the reserve: it holds 1/reservePart of a journal block, plus room for another
// moldau.marks.
const reservePart = 8

// reserveForMarks makes the reserve large enough for a moldau.marks of the given size.
func (d *Dir) reserveForMarks(bytes int) {
	if !d.cfg.lazyJournal {
		d.disk.Reserve.Hold(d.cfg.JournalBlockBytes/reservePart + int64(bytes))
	}
}

// writeMarks writes moldau.marks durably.
func (b *background) writeMarks() error { return b.writeTable(&b.marks) }

// writeTable writes t as moldau.marks, durably.
func (b *background) writeTable(t *journal.Table) error {
	d, data := b.d, t.Encode()
	d.reserveForMarks(len(data))
	err := d.disk.ReplaceFile(d.cfg.Path, journal.MarksFile, data, durable.PromiseMarksContents, durable.PromiseMarksEntry)
	if err == nil {
		t.Written()
		b.marksSize = int64(len(data))
		d.counters.marksWritten.Add(1)
	}
	return err
}
