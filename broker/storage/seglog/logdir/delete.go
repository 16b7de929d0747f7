package logdir

import (
	"cmp"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/broker/storage/seglog/logdir/durable"
	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/disk/vfs"
	"github.com/moldau/moldau/internal/simhook/yield"
)

// removal is a scheduled removal of files or of a directory.
type removal struct {
	due      clock.Mono
	segments []*segment // the removal waits for their readers
	files    []string
	dir      string
}

// Delete deletes partitions. Operations in flight complete, and later operations are rejected. The
// directories get Kafka's "-delete" names and are removed after the file delete delay, once no
// reader has their files open. Delete blocks on disk I/O, but no longer for many partitions than
// for one. After vfs.ErrNoSpace some partitions may be unchanged, and the caller retries with the
// same list.
func (d *Dir) Delete(parts ...*Partition) error {
	leave, err := d.enter()
	if err != nil {
		return err
	}
	defer leave()
	return d.detachPartitions(parts, false, (*committer).remove)
}

// MarkStray detaches a partition like Delete, but keeps its directory under Kafka's "-stray" name
// and returns that path. Use it for directories that might still be needed.
func (d *Dir) MarkStray(p *Partition) (path string, err error) {
	leave, err := d.enter()
	if err != nil {
		return "", err
	}
	defer leave()
	for _, s := range p.segments() { // the journal will no longer vouch for these segments
		if err := durable.IgnoreMissing(d.syncSegment(s, durable.PromiseSegment, durable.PromiseSegmentEntry)); err != nil {
			if !errors.Is(err, vfs.ErrNoSpace) {
				d.fail(err)
			}
			return "", fmt.Errorf("mark %s-%d as stray: %w", p.topic, p.id.Partition, err)
		}
	}
	err = d.detachPartitions([]*Partition{p}, true, (*committer).markStray)
	return p.path(), err
}

// detachPartitions runs take on the committer while the append lane waits, and closes the
// partitions that take returns. Unless stays is set, their directories are removed later.
func (d *Dir) detachPartitions(parts []*Partition, stays bool, take func(*committer, []*Partition) ([]*Partition, error)) error {
	var out []*Partition
	var result error
	err := d.lane.call(func(l *lane) {
		here := slices.DeleteFunc(slices.Clone(parts), func(p *Partition) bool { return p.deleted.Load() })
		for _, p := range here {
			result = cmp.Or(result, p.closeTail())
		}
		if len(here) > 0 && result == nil {
			result = d.committer.call(func(c *committer) (err error) {
				out, err = take(c, here)
				return err
			})
		}
		for _, p := range out {
			l.releaseFiles(p)
			// This must precede the lane's next snapshot, whose checkpoint may recycle the deletion's commit.
			d.background.put(job{kind: jobForget, id: p.id})
		}
	})
	if err != nil {
		return fmt.Errorf("delete partitions: %w", err)
	}
	d.unregister(out)
	d.noteStaleCheckpoints(out)
	for _, p := range out {
		d.background.put(job{kind: jobRemoveDir, p: p, stays: stays})
		yield.Ended(yield.Deletion, p.id.Topic, p.id.Partition)
	}
	return result
}

// releaseFiles closes the files of a detached partition.
func (l *lane) releaseFiles(p *Partition) {
	for _, s := range p.segments() {
		s.forget()
		if s.pin != nil {
			s.pin = nil
			s.release()
		}
	}
}

// remove truncates the logs to zero and then renames their directories. It returns the partitions
// whose directories it renamed.
func (c *committer) remove(parts []*Partition) (out []*Partition, err error) {
	if err := c.truncateToZero(parts); err != nil {
		return nil, err
	}
	for i, p := range parts {
		failed := c.d.rename(p, seglog.DeletedFolderSuffix)
		if errors.Is(failed, vfs.ErrNoSpace) {
			undelete(parts[i:])
			err = failed
			break
		}
		if failed == nil {
			out = append(out, p)
		}
		err = cmp.Or(err, failed)
	}
	if len(out) > 0 {
		err = cmp.Or(err, c.d.syncRoot()) // a directory that reappears under its old name must be complete
	}
	return out, err
}

// markStray is like remove for directories that are kept. It makes their new names durable before
// it truncates the logs to zero, because the next startup would empty a directory that it finds
// under the old name.
func (c *committer) markStray(parts []*Partition) ([]*Partition, error) {
	for _, p := range parts {
		if strings.HasSuffix(p.path(), straySuffix) {
			continue // the journal had no room on the previous attempt
		}
		p.deleted.Store(true)
		if err := c.d.rename(p, straySuffix); err != nil {
			undelete(parts)
			return nil, err
		}
	}
	if err := c.d.disk.SyncDir(c.d.cfg.Path, durable.PromiseFolderName); err != nil {
		c.d.fail(err)
		return nil, err
	}
	if err := c.truncateToZero(parts); err != nil {
		return nil, err
	}
	return parts, nil
}

// truncateToZero voids the journal entries of detached partitions, because the same partitions may
// be created here again. If the journal has no room for that, the partitions stay attached.
func (c *committer) truncateToZero(parts []*Partition) error {
	cuts := make([]cutOp, len(parts))
	for i, p := range parts {
		p.deleted.Store(true)
		cuts[i] = cutOp{p: p, op: seglog.Op{Kind: seglog.OpRestartAt}}
	}
	// F3, for logs that are truncated to zero.
	err := c.commit(content{cuts: cuts}, durable.PromiseCutCommit)
	if errors.Is(err, errJournalFull) {
		undelete(parts)
	} else if err != nil {
		c.d.fail(err)
	}
	if err != nil {
		return fmt.Errorf("delete partitions: %w", err)
	}
	return nil
}

// undelete clears the partitions' deleted flags.
func undelete(parts []*Partition) {
	for _, p := range parts {
		p.deleted.Store(false)
	}
}

// rename gives a partition directory its "-delete" or "-stray" name.
func (d *Dir) rename(p *Partition, suffix string) error {
	to := d.cfg.Path + "/" + d.retiredName(p, suffix)
	if err := d.disk.Reserve.Rename(p.path(), to); err != nil {
		return fmt.Errorf("delete %s-%d: %w", p.topic, p.id.Partition, err)
	}
	p.dirPath.Store(&to)
	d.counters.partitionDirs.Add(1)
	return nil
}

// fileNameMax is the maximum length of a file name.
const fileNameMax = 255

// retiredName returns a unique name for a deleted or stray directory.
func (d *Dir) retiredName(p *Partition, suffix string) string {
	// The same partition may be deleted more than once. The counter makes the names unique within
	// one process, and the clock makes them unique across processes.
	id := p.id.Topic
	now, nth := d.cfg.Clock.Wall(), d.counters.deletions.Add(1)
	for i := range 8 {
		id[i] ^= byte(now >> (8 * i))
		id[8+i] ^= byte(nth >> (8 * i))
	}
	end := fmt.Sprintf("-%d.%s%s", p.id.Partition, hex.EncodeToString(id[:]), suffix)
	topic := p.topic
	if len(topic)+len(end) > fileNameMax {
		topic = topic[:fileNameMax-len(end)]
	}
	return topic + end
}

// straySuffix ends the name of an unassigned partition directory that is kept on disk.
const straySuffix = "-stray"

// removeLater schedules the removal of a partition directory for when its files have no readers,
// unless stays is set.
func (b *background) removeLater(p *Partition, stays bool) {
	g := removal{due: b.d.cfg.Clock.Mono().Add(p.options.Load().FileDeleteDelay), dir: p.path()}
	if stays {
		g.dir = ""
	}
	g.segments = append(g.segments, p.segments()...)
	b.removals = append(b.removals, g)
}

// needed reports whether recovery after a power loss needs a detached segment to restore the producers
// that wrote to it. Without them, a retried batch would be appended twice.
func (b *background) needed(s *segment) bool {
	return !s.producersSaved && !s.p.deleted.Load() && !b.marks.Covers(s.p.id, s.end, s.p.cuts.Load())
}

// releaseDetached is like renameDetached for a disk that has no space for moldau.marks. It saves the
// producer state of each log with needed segments in a smaller file.
func (b *background) releaseDetached() error {
	var parts []*Partition
	needed := map[*Partition][]*segment{}
	for _, s := range b.detached {
		if s.unlinked() || !b.needed(s) {
			continue
		}
		if needed[s.p] == nil {
			parts = append(parts, s.p)
		}
		needed[s.p] = append(needed[s.p], s)
	}
	for _, p := range parts {
		var err error
		stopped := b.d.lane.call(func(*lane) { err = b.d.saveProducersOf(needed[p]) })
		if stopped != nil {
			return b.ignoreStopped(stopped)
		}
		if err != nil && !errors.Is(err, vfs.ErrNoSpace) {
			return err
		}
		for _, s := range needed[p] {
			s.producersSaved = err == nil
		}
	}
	return b.renameDetached()
}

// renameDetached renames the files of the segments that were removed from their logs and are not needed.
func (b *background) renameDetached() error {
	left := b.detached[:0]
	for i, s := range b.detached {
		if b.needed(s) {
			left = append(left, s)
			continue
		}
		if err := b.renameDetachedSegment(s); err != nil {
			b.detached = append(left, b.detached[i:]...)
			return err
		}
	}
	clear(b.detached[len(left):])
	b.detached = left
	return nil
}

// renameDetachedSegment renames one segment's files, or removes them if there is no space for the
// new names. It does nothing if the log has restarted, because the restart removed the files and
// may have created others with the same names.
func (b *background) renameDetachedSegment(s *segment) error {
	defer yield.Begin(yield.Retention, s.p.id.Topic, s.p.id.Partition).End()
	s.p.filesMu.Lock()
	defer s.p.filesMu.Unlock()
	if s.unlinked() {
		return nil
	}
	s.forget() // first, so that a reader that finds no file knows why
	g := removal{due: b.d.cfg.Clock.Mono().Add(s.p.options.Load().FileDeleteDelay), segments: []*segment{s}}
	for _, suffix := range seglog.SegmentSuffixes() {
		name := s.Name(suffix)
		err := b.d.cfg.FS.Rename(name, name+seglog.DeletedSuffix)
		if errors.Is(err, vfs.ErrNoSpace) { // its readers already have the file open
			err = b.d.cfg.FS.Remove(name)
		}
		if durable.IgnoreMissing(err) != nil {
			return err
		}
		g.files = append(g.files, name+seglog.DeletedSuffix)
	}
	b.d.counters.segmentsDeleted.Add(1)
	b.removals = append(b.removals, g)
	return nil
}

// removeDue starts removing the files and directories that are due and not in use. The file system
// may take minutes to free thousands of files and the lane has other work, so a separate goroutine
// performs the removals one at a time.
func (b *background) removeDue(now clock.Mono) error {
	if b.removing != nil && len(b.removing) == 0 {
		return nil
	}
	if err := b.endRemoving(); err != nil {
		return err
	}
	var due []removal
	left := b.removals[:0]
	for _, g := range b.removals {
		if now.Sub(g.due) < 0 || slices.ContainsFunc(g.segments, (*segment).inUse) {
			left = append(left, g)
		} else {
			due = append(due, g)
		}
	}
	clear(b.removals[len(left):])
	b.removals = left
	if len(due) == 0 {
		return nil
	}
	done := make(chan error, 1)
	b.removing = done
	go func() {
		err := ErrOffline
		defer func() { done <- err }()
		for i := range due {
			if err = b.d.remove(&due[i]); err != nil {
				return
			}
		}
	}()
	return nil
}

// endRemoving waits for the running removal to finish.
func (b *background) endRemoving() error {
	if b.removing == nil {
		return nil
	}
	err := <-b.removing
	b.removing = nil
	return err
}

// remove performs one removal. If the log directory is closing, it leaves the removal to the next
// startup.
func (d *Dir) remove(g *removal) error {
	leave, err := d.enter()
	if err != nil {
		return nil
	}
	defer leave()
	for _, name := range g.files {
		if err := durable.IgnoreMissing(d.cfg.FS.Remove(name)); err != nil {
			return err
		}
	}
	if g.dir != "" {
		return d.cfg.FS.RemoveAll(g.dir)
	}
	return nil
}
