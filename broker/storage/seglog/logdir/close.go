package logdir

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/broker/storage/seglog/logdir/durable"
	"github.com/moldau/moldau/broker/storage/seglog/logdir/journal"
	"github.com/moldau/moldau/disk/vfs"
)

// Close stops the workers. It executes and completes the operations submitted earlier, and later
// operations complete with Failed.
//
// The shutdown is clean only if clean is set and the log directory is online. A clean shutdown
// empties the journal into synced segments and leaves a Kafka log directory with trimmed indexes,
// producer snapshots, checkpoints, and .kafka_cleanshutdown with brokerEpoch.
func (d *Dir) Close(clean bool, brokerEpoch int64) error {
	d.mu.Lock()
	if d.closing {
		d.mu.Unlock()
		return ErrClosed
	}
	d.closing = true
	d.mu.Unlock()
	d.exchanges.Wait()
	d.lane.in.Close()
	<-d.lane.done
	d.tails.Close()
	d.callers.Wait()
	err := d.Err()
	if clean && err == nil {
		err = d.background.call(func() error { return d.background.cleanStop(brokerEpoch) })
		if err != nil && !errors.Is(err, vfs.ErrNoSpace) { // a full disk only makes the shutdown unclean
			d.fail(err)
		}
	}
	d.background.in.Close()
	<-d.background.done
	d.committer.stop()
	d.removeOnEnd()
	if clean && err == nil {
		err = d.disk.Reserve.Err()
	}
	return errors.Join(err, d.closeFiles(), d.lock.Close())
}

// closeFiles closes all open files.
func (d *Dir) closeFiles() error {
	var err error
	for _, p := range d.partitions() {
		for _, s := range p.segments() {
			d.unpin(s)
		}
	}
	j := &d.committer.j
	blocks := slices.Concat(j.free, j.closed)
	if j.current != nil {
		blocks = append(blocks, j.current)
	}
	for _, b := range blocks {
		err = cmp.Or(err, b.close())
	}
	j.buf.release()
	return cmp.Or(err, d.handles.CloseIdle())
}

// cleanStop leaves a Kafka log directory. The append lane must have stopped.
func (b *background) cleanStop(brokerEpoch int64) error {
	d := b.d
	if err := b.dropDraft(); err != nil {
		return err
	}
	b.workSegments()
	// After this call everything is durable and there are no more commits. The marks that were
	// waiting for a commit are written to moldau.marks below.
	var sequence uint64
	if err := d.committer.call(func(c *committer) error { c.dropMarks(); sequence = c.j.sequence; return nil }); err != nil {
		return err
	}
	for _, p := range d.partitions() {
		if p.lane.used && !p.deleted.Load() {
			d.lane.change(p)
		}
	}
	if b.unsynced != nil {
		if err := d.syncRecovered(b.unsynced); err != nil {
			return err
		}
	}
	snaps, without := d.lane.snapshots(wantJournal | wantMarks | wantSync)
	if without > 0 {
		return fmt.Errorf("transaction indexes of %d logs: %w", without, vfs.ErrNoSpace)
	}
	err := d.syncClosed(snaps)
	if err != nil {
		return err
	}
	err = durable.Parallel(len(snaps), d.cfg.SyncLanes, func(i int) error { return d.finish(&snaps[i]) })
	if err != nil {
		return err
	}
	for i := range snaps {
		b.takeSnapshot(&snaps[i])
	}
	if err := b.writeKafkaCheckpoints(); err != nil {
		return err
	}
	b.marks.Head = journal.MarksHead{Generation: d.generation.Load(), Sequence: sequence}
	if err := b.writeMarks(); err != nil {
		return err
	}
	if err := cmp.Or(b.renameDetached(), b.removeOldJournal(), d.committer.call((*committer).removeJournal)); err != nil {
		return err
	}
	// Section 5: everything that the clean shutdown file vouches for is durable before the file
	// exists.
	if err := d.disk.SyncDir(d.cfg.Path, durable.PromiseCleanFiles); err != nil {
		return err
	}
	return d.disk.ReplaceFile(d.cfg.Path, seglog.CleanShutdownFile, seglog.EncodeCleanShutdown(brokerEpoch), durable.PromiseCleanContents, durable.PromiseCleanName)
}

// syncClosed syncs the closed segments that may not be durable yet. One partition can have thousands of them, so
// the segments share the lanes.
func (d *Dir) syncClosed(snaps []snap) error {
	var closed []*segment
	for i := range snaps {
		segs := snaps[i].p.segments()
		for _, seg := range segs[:len(segs)-1] {
			if seg.journaledIn != 0 || !seg.entryDurable.Load() || slices.Contains(snaps[i].unsynced, seg) {
				closed = append(closed, seg)
			}
		}
	}
	return durable.Parallel(len(closed), d.cfg.SyncLanes, func(i int) error { return d.syncWithIndexes(closed[i]) })
}

// syncWithIndexes syncs all files of a segment.
func (d *Dir) syncWithIndexes(seg *segment) error {
	err := d.disk.SyncNamed(seg.Name(seglog.LogSuffix), durable.PromiseCleanFiles)
	for _, suffix := range []string{seglog.IndexSuffix, seglog.TimeIndexSuffix, seglog.TxnIndexSuffix} {
		if err == nil {
			err = durable.IgnoreMissing(d.disk.SyncNamed(seg.Name(suffix), durable.PromiseCleanFiles))
		}
	}
	return err
}

// finish makes a partition's files complete and durable, except for its closed segments.
func (d *Dir) finish(s *snap) error {
	p, t := s.p, &s.p.lane
	dir := p.path()
	segs := p.segments()
	if err := d.finishActive(segs[len(segs)-1], t); err != nil {
		return err
	}
	if err := d.syncAborts(s); err != nil {
		return err
	}
	if t.producers != nil && t.producers.Len() > 0 {
		name := seglog.FileName(t.end, seglog.SnapshotSuffix)
		if err := d.disk.WriteBeside(dir, name, seglog.EncodeSnapshot(t.producers.Entries()), durable.PromiseCleanFiles); err != nil {
			return err
		}
	}
	epochs := seglog.EncodeEpochs(t.epochs.TruncateStart(t.start).Entries())
	return d.disk.ReplaceFile(dir, seglog.LeaderEpochFile, epochs, durable.PromiseCleanFiles, durable.PromiseCleanFiles)
}

// finishActive writes the missing files and entries of the active segment, and syncs it.
func (d *Dir) finishActive(s *segment, t *laneState) error {
	if _, err := s.acquireNew(d.cfg.FS); err != nil { // an empty segment may have no file yet
		return err
	}
	s.release()
	a := t.active()
	if a.MaxTimestamp > a.IndexedTimestamp && a.MaxTimestamp >= 0 {
		e := seglog.TimeEntry{Timestamp: a.MaxTimestamp, Offset: a.MaxTimestampOffset}
		s.index.Add(nil, []seglog.TimeEntry{e})
		t.countEntries(nil, []seglog.TimeEntry{e})
	}
	err := s.flushIndexes(d.cfg.FS, true)
	if err != nil {
		return err
	}
	return d.syncWithIndexes(s)
}

// writeCheckpoints writes those of Kafka's lazily updated checkpoints that have changed.
func (b *background) writeCheckpoints() error {
	if b.d.hwChanged.Load() {
		if err := b.writeWatermarks(); err != nil {
			return durable.IgnoreGoneOrFull(err)
		}
	}
	return durable.IgnoreGoneOrFull(cmp.Or(b.writeStarts(), b.writeCleaned()))
}

// writeKafkaCheckpoints writes all checkpoints for a clean shutdown, in the order that
// writeWatermarks requires.
func (b *background) writeKafkaCheckpoints() error {
	return cmp.Or(
		b.writeCleaned(),
		b.writeOffsets(seglog.LogStartFile, func(p *Partition) int64 { return p.start.Load() }),
		b.writeOffsets(seglog.HighWatermarkFile, func(p *Partition) int64 { return min(p.hw.Load(), p.lane.end) }),
		b.writeOffsets(seglog.RecoveryPointFile, func(p *Partition) int64 { return p.lane.end }),
	)
}

func (b *background) writeOffsets(name string, offset func(*Partition) int64) error {
	var entries []seglog.OffsetEntry
	for _, r := range b.d.unadopted() {
		e := seglog.OffsetEntry{Topic: r.Topic, Partition: r.ID.Partition, Offset: r.State.End}
		switch name {
		case seglog.HighWatermarkFile:
			e.Offset = r.State.HighWatermark
		case seglog.LogStartFile:
			e.Offset = r.State.LogStart
		}
		entries = append(entries, e)
	}
	for _, p := range b.d.partitions() {
		entries = append(entries, seglog.OffsetEntry{Topic: p.topic, Partition: p.id.Partition, Offset: offset(p)})
	}
	// At a clean shutdown .kafka_cleanshutdown vouches for this file. Otherwise it is rebuildable.
	text := encodeCheckpoint(name, entries)
	err := b.d.disk.ReplaceFile(b.d.cfg.Path, name, text, durable.PromiseCleanFiles, durable.PromiseCleanFiles)
	if err != nil {
		return fmt.Errorf("checkpoint: %w", err)
	}
	return nil
}

// removeJournal removes the journal's files. Their contents must already be in the segments.
func (c *committer) removeJournal() error {
	j := &c.j
	blocks := slices.Concat(j.free, j.closed)
	if j.current != nil {
		blocks = append(blocks, j.current)
	}
	j.free, j.closed, j.current, j.blocks = nil, nil, nil, 0
	return c.d.removeBlocks(blocks...)
}
