package logdir

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/broker/storage/seglog/logdir/durable"
	"github.com/moldau/moldau/broker/storage/seglog/logdir/journal"
	"github.com/moldau/moldau/disk/vfs"
)

// Future is the copy of a log that is moving to another log directory (ADR 0048). The copy is
// identical byte for byte, so the replica's state machine continues on it without a restart.
//
// One goroutine calls the methods in this order. All of them block on disk I/O.
//
//	Announce  writes the arrival marker
//	Begin     creates the future directory
//	Copy      copies what is new, while appends continue; called until little is left
//	          (the caller stops submitting operations)
//	Freeze    waits for the submitted operations
//	Prepare   copies the rest, renames the directory, and records the log in the target's marks
//	Commit    writes the departure marker, and returns the new Partition
//	          (the caller submits to the new Partition, and informs the controller)
//	Finish    deletes the old log and the departure marker
//
// Before Commit succeeds, Thaw and Discard undo the move. After a crash, the old log is valid
// unless its departure marker exists.
type Future struct {
	from *Partition
	to   *Dir
	path string // of the future directory

	stale  bool // the target had an arrival marker, so a log in it is a copy from an earlier attempt
	copier copier
	frozen *logView
	next   *Partition // in the target, once Prepare has registered it
	// uncertain is set if the departure marker may be durable although Commit failed.
	uncertain bool
}

// ErrBusy means that the log cannot be frozen now, because a truncation or an exchange is in progress.
var ErrBusy = errors.New("the log is busy")

// NewFuture returns the Future of a move of p to another log directory. It does no I/O.
func NewFuture(p *Partition, to *Dir) *Future {
	end := futureEnd(p.id)
	f := &Future{from: p, to: to, path: to.cfg.Path + "/" + p.topic[:min(len(p.topic), fileNameMax-len(end))] + end}
	f.copier = copier{from: p, to: to, path: f.path}
	return f
}

// Announce records the move in the target, so that the broker restarts it after a crash.
func (f *Future) Announce() error {
	d, id := f.to, f.from.id
	if err := cmp.Or(d.Err(), d.checkPresent()); err != nil {
		return err
	}
	if f.stale = slices.Contains(d.Arrivals(), id); f.stale {
		return nil
	}
	if err := f.clearName(); err != nil { // the marker must not claim a log that was there before
		return err
	}
	d.mu.Lock()
	d.moves.arrivals[id] = true
	d.mu.Unlock()
	return d.writeMarker(d.arrivalPath(id))
}

// clearName removes what occupies the partition's name in the target. It deletes a copy from an
// earlier attempt, and keeps any other log as a stray.
func (f *Future) clearName() error {
	d, p := f.to, f.from
	for _, r := range d.unadopted() {
		if r.Topic != p.topic || r.ID.Partition != p.id.Partition {
			continue
		}
		found, _, err := d.Adopt(r.ID, Options{})
		if err == nil && (!f.stale || r.ID != p.id) {
			_, err = d.MarkStray(found)
		}
		if err != nil {
			return err
		}
	}
	if left := d.partition(p.id); left != nil {
		if !f.stale && !left.obsolete.Load() {
			return fmt.Errorf("%s: %w", left.path(), ErrExists)
		}
		return d.Delete(left)
	}
	return nil
}

// Begin checks that the log fits into the target, and creates the future directory. size is the
// size of the log.
func (f *Future) Begin(size int64) error {
	d, p := f.to, f.from
	if err := f.clearName(); err != nil {
		return err
	}
	if _, err := d.cfg.FS.Stat(d.cfg.Path + "/" + seglog.FolderName(p.topic, p.id.Partition)); err == nil {
		return fmt.Errorf("%s/%s: %w", d.cfg.Path, seglog.FolderName(p.topic, p.id.Partition), ErrExists)
	}
	if _, free, err := d.Usage(); err == nil && free < size+d.cfg.JournalBlockBytes {
		return fmt.Errorf("%s has %d bytes free, and the replica has %d: %w", d.cfg.Path, free, size, vfs.ErrNoSpace)
	}
	ids := []kafka.TopicPartition{p.id}
	d.ForgetLost(ids)
	if err := cmp.Or(d.forgetDepartures(ids), d.dropStaleCheckpoints([]Spec{{Topic: p.topic, ID: p.id}}), d.background.call(d.background.forgetDeleted)); err != nil {
		return err
	}
	if err := cmp.Or(d.cfg.FS.RemoveAll(f.path), d.cfg.FS.MkdirAll(f.path)); err != nil {
		return f.copier.failed(err)
	}
	file, err := d.cfg.FS.Create(f.path + "/" + seglog.PartitionMetadataFile)
	if err == nil {
		err = d.disk.FillFolder(f.path, file, p.id)
	}
	return f.copier.failed(err)
}

// forgetDeleted empties the journal if it may mention a deleted log. Recovery would apply such
// items to a log that arrives with the same id, and would reset its log start offset and its mark.
func (b *background) forgetDeleted() error {
	deletions := b.d.counters.deletions.Load()
	if b.unsynced == nil && deletions == b.deletionsForgotten {
		return nil
	}
	if err := b.d.committer.call(func(c *committer) error { c.j.end(); return nil }); err != nil {
		return err
	}
	if err := b.checkpoint(wantJournal | wantMarks); err != nil {
		return err
	}
	if b.noSpace || b.unsynced != nil {
		return fmt.Errorf("empty the journal of %s: %w", b.d.cfg.Path, vfs.ErrNoSpace)
	}
	b.deletionsForgotten = deletions
	return b.d.Err()
}

// Copy copies the changes since the last call, and returns the number of bytes that were appended
// during the call. It calls pace before it copies some bytes, and fails if pace does.
func (f *Future) Copy(pace func(bytes int) error) (left int64, err error) {
	var v *logView
	if err := f.from.d.lane.call(func(*lane) { v = f.from.logView() }); err != nil {
		return 0, err
	}
	// Closed segments get their producer snapshots in the background.
	if err := f.from.d.background.call(f.from.d.Err); err != nil {
		return 0, err
	}
	if err := f.copier.copy(v, pace); err != nil && !errors.Is(err, ErrChanged) {
		return 0, err
	}
	return f.copier.left(), nil
}

// Copied returns the size of the copy. Any goroutine may call it.
func (f *Future) Copied() int64 { return f.copier.bytes.Load() }

// Freeze waits until the submitted operations are complete, and keeps the log unchanged from then
// on. The caller must submit no operation until it has called Thaw or Commit.
func (f *Future) Freeze() error {
	p, err := f.from, ErrBusy
	called := p.d.lane.call(func(*lane) {
		switch t := &p.lane; {
		case t.lost || p.deleted.Load():
			err = cmp.Or(p.d.Err(), ErrNotFound)
		case !t.exchanging && !t.waits && len(t.queue) == 0:
			t.exchanging, f.frozen, err = true, p.logView(), nil
			if t.producers != nil {
				f.frozen.producers = t.producers.Copy()
			}
		}
	})
	return cmp.Or(called, err)
}

// Thaw reverses a successful Freeze. It does not block, and may run concurrently with Prepare.
func (f *Future) Thaw() {
	f.from.d.lane.in.Offer(laneMsg{call: func(l *lane) {
		if f.from.lane.exchanging = false; len(f.from.lane.queue) > 0 {
			l.touch(f.from)
			l.execute()
		}
	}})
}

// Prepare completes the copy of the frozen log and makes it a durable log of the target.
func (f *Future) Prepare() error {
	d, v := f.to, f.frozen
	if err := f.copier.copy(v, func(int) error { return nil }); err != nil {
		return err
	}
	// This sync guarantees that the directory has all of its files before it gets its name.
	if err := d.disk.SyncDir(f.path, durable.PromiseFolderEntries); err != nil {
		return f.copier.failed(err)
	}
	next := f.arrive(v)
	if err := d.register([]*Partition{next}); err != nil {
		return err
	}
	if err := d.cfg.FS.Rename(f.path, next.path()); err != nil {
		d.unregister([]*Partition{next})
		return f.copier.failed(err)
	}
	f.next = next
	// The marks hold the log start offset and the producers. Writing them also syncs the new name.
	return d.background.call(func() error {
		if err := d.Err(); err != nil {
			return err
		}
		d.background.marks.Put(&journal.MarksEntry{
			Id: next.id, Synced: v.end, Start: v.start, AsOf: d.committer.j.completed.Load(),
			Resume: &journal.Resume{End: v.end, Segments: v.infos, Epochs: v.epochs, Producers: v.producers.Entries()},
		}, next.cuts.Load())
		return f.copier.failed(d.background.writeMarks())
	})
}

// arrive returns the Partition of the complete copy.
func (f *Future) arrive(v *logView) *Partition {
	old := f.from
	p := f.to.newPartition(old.topic, old.id, *old.options.Load(), &seglog.State{
		LogStart: v.start, End: v.end, Segments: v.infos, Epochs: v.epochs, Producers: v.producers.Entries(), HighWatermark: old.hw.Load(),
	})
	p.lane.used, p.lane.rejecting = true, v.rejecting
	p.cuts.Store(old.cuts.Load())
	p.swaps.Store(old.swaps.Load())
	p.expired.Store(old.expired.Load())
	p.cleaned.Store(old.cleaned.Load())
	p.obsolete.Store(true) // until the move is committed
	for i, s := range p.segments() {
		s.cleaned = v.segs[i].cleaned
		s.setHoles(v.holes[i]) // corrupt bytes are copied too, and are repaired in the target
		s.suspect.Store(v.segs[i].suspect.Load())
	}
	p.corruption.repairs.Store(old.Repairs())
	return p
}

// Commit makes the copy the replica's log. The old log has then sent its last completion. The
// caller binds the new Partition, and passes done to the state machine, because the copy is durable.
//
// If Commit fails after it may have written the marker, it takes the old log directory offline.
// Both logs then stay unchanged, and the next start uses one of them.
func (f *Future) Commit() (next *Partition, done []seglog.Done, err error) {
	old, d := f.from, f.from.d
	if err := cmp.Or(f.to.Err(), d.committer.call(func(*committer) error { return nil })); err != nil {
		return nil, nil, err
	}
	d.mu.Lock()
	d.moves.departures[old.id] = f.to.ID()
	d.mu.Unlock()
	if err := d.writeMarker(d.departurePath(old.id, f.to.ID())); err != nil {
		f.uncertain = d.forgetDepartures([]kafka.TopicPartition{old.id}) != nil
		if f.uncertain {
			d.fail(err)
		}
		return nil, nil, err
	}
	old.obsolete.Store(true)
	f.next.obsolete.Store(false)
	prepared := f.next.options.Load()
	old.successor.Store(f.next)
	f.next.options.CompareAndSwap(prepared, old.options.Load()) // unless SetOptions has reached the successor
	old.bound.Store(nil)
	_ = d.committer.call(func(*committer) error { return nil }) // only waits for a completion in flight
	if old.Corrupt() {
		f.next.filesMu.Lock()
		f.next.corruption.saved = []int64{-1} // equals no list, so the file is rewritten or removed
		f.next.filesMu.Unlock()
		f.next.notifyCorrupt()
	}
	f.to.cleanedChanged.Store(true)
	f.to.startsChanged.Store(true)
	f.to.hwChanged.Store(true)
	return f.next, []seglog.Done{{Kind: seglog.Durable, UpTo: f.frozen.end}, {Kind: seglog.LogStarted, UpTo: f.frozen.start}}, nil
}

// Finish deletes the old log after Commit. The metadata must no longer assign the replica to the old
// log directory. After vfs.ErrNoSpace the caller retries.
func (f *Future) Finish() error {
	d := f.from.d
	if err := d.Delete(f.from); err != nil {
		return err
	}
	return d.forgetDepartures([]kafka.TopicPartition{f.from.id})
}

// Discard removes the copy and the arrival marker of a move that was not committed.
func (f *Future) Discard() error {
	d := f.to
	if err := d.Err(); err != nil || f.uncertain || !slices.Contains(d.Arrivals(), f.from.id) {
		return err
	}
	f.stale = true
	if err := cmp.Or(f.clearName(), d.cfg.FS.RemoveAll(f.path)); err != nil {
		return err
	}
	return d.ForgetArrival(f.from.id)
}

// current returns the Partition that holds the log, which differs from p after a move.
func (p *Partition) current() *Partition {
	for next := p.successor.Load(); next != nil; next = p.successor.Load() {
		p = next
	}
	return p
}
