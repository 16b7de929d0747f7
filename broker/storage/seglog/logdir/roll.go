package logdir

import (
	"cmp"
	"errors"
	"io/fs"
	"slices"

	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/broker/storage/seglog/logdir/durable"
	"github.com/moldau/moldau/disk/vfs"
	"github.com/moldau/moldau/internal/simhook/yield"
)

// newSegment returns the in-memory state of an empty segment.
func (d *Dir) newSegment(p *Partition, base int64) *segment { return &segment{p: p, base: base} }

// undoSegment removes the file of a segment that could not be written to.
func (l *lane) undoSegment(s *segment) error {
	if s.pin != nil {
		s.pin = nil
		s.forget()
		s.release()
	}
	err := l.d.cfg.FS.Remove(s.Name(seglog.LogSuffix))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err == nil {
		// This sync guarantees that the file does not return after the previous segment has grown past its
		// base offset. Recovery would end the log there.
		err = l.d.disk.Insist(func() error { return l.d.cfg.FS.SyncDir(s.p.path()) })
	}
	if err != nil {
		l.d.fail(err)
	}
	return err
}

// roll makes s, whose file exists, the active segment. The previous segment is closed in the
// background.
func (l *lane) roll(p *Partition, s *segment, r *seglog.Roll) {
	t := &p.lane
	segs := p.segments()
	old := segs[len(segs)-1]
	if r.LastTime.Offset >= 0 {
		old.index.Add(nil, []seglog.TimeEntry{r.LastTime})
		t.countEntries(nil, []seglog.TimeEntry{r.LastTime})
	}
	t.infos = append(slices.Clip(t.infos), seglog.EmptySegment(s.base, r.Timestamp))
	p.publish(append(slices.Clip(segs), s))
	l.change(p)
	// The job takes over the segment's pin, because a truncation may reactivate or remove the
	// segment before the job is done.
	pin := old.pin
	old.pin = nil
	l.d.background.put(job{kind: jobCloseSegment, segment: old, pin: pin, snapshot: r.Snapshot, base: s.base, next: s, cuts: p.cuts.Load()})
}

// closeSegments finishes rolls. It writes the closed segments' indexes and the producer snapshots for
// the new segments in order, and then syncs the segments concurrently. No guarantee depends on these
// files, because recovery can rebuild them from the batches.
func (d *Dir) closeSegments(jobs []job) error {
	var written []*job
	for i := range jobs {
		j := &jobs[i]
		if j.segment.p.deleted.Load() || j.segment.unlinked() {
			continue
		}
		err := d.writeClosed(j)
		if err == nil {
			written = append(written, j)
		} else if durable.IgnoreGoneOrFull(err) != nil {
			return err
		}
	}
	return durable.Parallel(len(written), d.cfg.SyncLanes, func(i int) error { return d.syncRolled(written[i]) })
}

func (d *Dir) writeClosed(j *job) error {
	s := j.segment
	err := s.flushIndexes(d.files, true)
	if err != nil || len(j.snapshot) == 0 {
		return err
	}
	name := s.p.path() + "/" + seglog.FileName(j.base, seglog.SnapshotSuffix)
	err = d.writeRebuildable(name, j.snapshot)
	// A truncation marks its segments before it removes their snapshots, so either it or this
	// check removes a snapshot of truncated batches.
	if err == nil && j.next != nil && j.next.unlinked() && s.p.cuts.Load() != j.cuts {
		return durable.IgnoreMissing(d.cfg.FS.Remove(name))
	}
	return err
}

func (d *Dir) syncRolled(j *job) error {
	s := j.segment
	var err error
	if j.pin != nil {
		err = s.syncs.do(j.pin.Sync) // rebuildable: the committer syncs the bytes that it acknowledges
	}
	for _, suffix := range []string{seglog.IndexSuffix, seglog.TimeIndexSuffix} {
		err = cmp.Or(err, durable.IgnoreGoneOrFull(d.syncRebuildable(s.Name(suffix))))
	}
	return err
}

// unpin releases a segment's pinned file.
func (d *Dir) unpin(s *segment) {
	if s.pin != nil {
		s.pin = nil
		s.release()
	}
}

// writeRebuildable writes a file that can be rebuilt, without a sync. It leaves no partial file on a full
// disk.
func (d *Dir) writeRebuildable(name string, data []byte) error {
	f, err := d.files.Create(name)
	if err != nil {
		return err
	}
	_, err = f.WriteAt(data, 0)
	if err = cmp.Or(err, f.Close()); errors.Is(err, vfs.ErrNoSpace) {
		return cmp.Or(d.cfg.FS.Remove(name), err)
	}
	return err
}

// syncRebuildable syncs a file on which no guarantee depends.
func (d *Dir) syncRebuildable(name string) error {
	f, err := d.files.Open(name)
	if err != nil {
		return err
	}
	err = f.Sync() // rebuildable: an index or a snapshot
	return cmp.Or(err, f.Close())
}

// deleteSegments detaches segments from the log. Their files are removed once the new log start
// offset is durable and the marks list their producers.
//
// A cleaned segment may extend beyond the segment that the operation refers to, if the state
// machine issued the operation before it learned of the exchange. A cleaned segment is therefore
// deleted only if it is below the log start offset, which is always advanced first.
func (l *lane) deleteSegments(p *Partition, bases []int64) {
	t := &p.lane
	segs := p.segments()
	var staying, doomed []*segment
	var infos []seglog.Segment
	for i, s := range segs {
		if i < len(segs)-1 && slices.Contains(bases, s.base) && (!s.cleaned || segs[i+1].base <= t.start) {
			s.end = segs[i+1].base
			doomed = append(doomed, s)
			continue
		}
		staying, infos = append(staying, s), append(infos, t.infos[i])
	}
	if len(doomed) == 0 {
		return
	}
	t.infos = infos
	p.publish(staying)
	l.change(p)
	t.detached = append(slices.DeleteFunc(t.detached, (*segment).unlinked), doomed...)
	it := l.item(p)
	it.detached = append(it.detached, doomed...)
	yield.Ended(yield.Retention, p.id.Topic, p.id.Partition)
	if start := staying[0].base; start > t.start {
		t.start = start
		t.epochs = t.epochs.TruncateStart(start)
		it.logStart, t.logged = start, true
	}
}

// logStart advances the log start offset to offset.
func (l *lane) logStart(p *Partition, offset int64) {
	t := &p.lane
	t.start = max(t.start, offset)
	t.epochs = t.epochs.TruncateStart(t.start)
	it := l.item(p)
	it.logStart, it.reportStart, t.logged = t.start, true, true
	l.change(p)
}
