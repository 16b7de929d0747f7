package logdir

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"sync/atomic"

	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/broker/storage/seglog/logdir/durable"
	"github.com/moldau/moldau/broker/storage/seglog/logdir/segfile"
	"github.com/moldau/moldau/disk/vfs"
	"github.com/moldau/moldau/internal/base/longlock"
)

// This file finds and isolates corrupt bytes. A run of such bytes is a hole. No read returns a byte
// of a known hole, and the batches around the hole stay readable. repair.go and rewrite.go fill holes.

// Hole is a run of corrupt bytes in a segment.
type Hole = segfile.Hole

// HoleError is the error of a read that starts in a known hole. It matches ErrCorrupt.
type HoleError = segfile.HoleError

// scrubsMax is the maximum number of scans of a segment whose scans disagree.
const scrubsMax = 4

// errUnsteady means that no two consecutive scans of a segment found the same holes.
var errUnsteady = errors.New("repeated reads of a segment return different bytes")

// corruptionState is a partition's state for finding and repairing holes.
type corruptionState struct {
	pending   atomic.Bool   // see Partition.Corrupt
	finds     atomic.Int64  // counts the scrubs that updated holes
	repairs   atomic.Int64  // see Partition.Repairs
	isolating longlock.Lock // held while a reader scrubs a segment
	saved     []int64       // the segments that seglog.CorruptFile lists; guarded by filesMu
}

// Corrupt lists the partitions that have holes or suspect segments, or whose record of holes is out
// of date.
func (d *Dir) Corrupt() []*Partition {
	return slices.DeleteFunc(d.partitions(), func(p *Partition) bool { return !p.Corrupt() || p.deleted.Load() || p.obsolete.Load() })
}

// Corrupt reports whether the log may have holes. CheckSuspects updates the result.
func (p *Partition) Corrupt() bool { return p.corruption.pending.Load() }

// Repairs returns a number that changes after each repair of the log.
func (p *Partition) Repairs() int64 { return p.corruption.repairs.Load() }

// Suspect requests a check of the segment that contains offset. It does not block.
func (p *Partition) Suspect(offset int64) {
	segs := p.segments()
	if i := segmentAt(segs, offset); i >= 0 {
		segs[i].markSuspect()
	}
}

// Suspect requests a check of the extent's segment, in which the caller found an invalid batch.
func (e *Extent) Suspect() {
	if e.memory == nil {
		e.s.markSuspect()
	}
}

func (s *segment) markSuspect() {
	s.suspect.Store(true)
	s.p.notifyCorrupt()
}

func (p *Partition) notifyCorrupt() {
	p.corruption.pending.Store(true)
	if notify := p.d.cfg.OnCorrupt; notify != nil {
		notify()
	}
}

// View takes a snapshot of the log. It returns ErrNotFound if the log is deleted.
func (p *Partition) View() (*CleanView, error) {
	views, err := p.d.CleanViews([]*Partition{p})
	if err == nil && len(views[0].Segments) == 0 {
		err = ErrNotFound
	}
	if err != nil {
		return nil, err
	}
	return &views[0], nil
}

// Holes returns the known holes of segment i in ascending order. The caller must not modify them.
func (v *CleanView) Holes(i int) []Hole { return v.segs[i].knownHoles() }

func (s *segment) knownHoles() []Hole {
	if holes := s.holes.Load(); holes != nil {
		return *holes
	}
	return nil
}

// setHoles replaces the segment's holes. The caller is the append lane, or runs while the lane waits.
func (s *segment) setHoles(holes []Hole) {
	s.p.ends.clear() // a read may have trusted a corrupt length
	if len(holes) == 0 {
		s.holes.Store(nil)
		return
	}
	s.holes.Store(&holes)
}

// dropHoles forgets the holes for which drop returns true. The caller is as for setHoles.
func (s *segment) dropHoles(drop func(Hole) bool) {
	s.setHoles(slices.DeleteFunc(slices.Clone(s.knownHoles()), drop))
}

// avoidHoles ends a read of the segment before the next hole. It fails if the read starts in a hole.
func (s *segment) avoidHoles(plan *seglog.ReadPlan) error {
	for _, h := range s.knownHoles() {
		switch {
		case h.To <= plan.From:
		case h.From <= max(plan.From, s.base):
			return &HoleError{Hole: h}
		case h.From < plan.UpTo:
			plan.UpTo, plan.End = h.From, seglog.Unknown()
		}
	}
	return nil
}

// Isolate checks whether an ErrCorrupt from a read means that the log has holes. It reads the whole
// segment, and reports whether the segment has holes. It returns false if an index was wrong, if the
// read error was transient, or if the segment has since been truncated or deleted.
func (p *Partition) Isolate(found error) bool {
	if known := new(HoleError); errors.As(found, &known) {
		return true
	}
	var in *segmentError
	return errors.As(found, &in) && p.IsolateAt(in.base)
}

// IsolateAt is like Isolate for the segment that contains offset.
func (p *Partition) IsolateAt(offset int64) bool {
	before := p.corruption.finds.Load()
	p.corruption.isolating.Lock()
	defer p.corruption.isolating.Unlock()
	v, err := p.View()
	if err != nil {
		return false
	}
	i := segmentAt(v.segs, offset)
	if i < 0 {
		return false
	}
	if p.corruption.finds.Load() == before || len(v.Holes(i)) == 0 { // otherwise a concurrent reader has just scanned the segment
		_ = v.Scrub(i, nil) // the caller returns the error of its own read
	}
	return len(v.Holes(i)) > 0
}

// CheckSuspects scrubs the suspect segments and updates the record of holes on disk. It returns a
// view of the log.
func (p *Partition) CheckSuspects() (*CleanView, error) {
	v, err := p.View()
	if err != nil {
		return nil, err
	}
	for i, s := range v.segs {
		if s.suspect.Swap(false) {
			if err := v.Scrub(i, nil); errors.Is(err, ErrChanged) {
				s.suspect.Store(true)
			}
		}
	}
	if err := p.saveCorrupt(); err != nil {
		return nil, err
	}
	p.corruption.pending.Store(false)
	if slices.ContainsFunc(p.segments(), func(s *segment) bool { return s.suspect.Load() || s.holes.Load() != nil }) {
		p.corruption.pending.Store(true)
	}
	return v, nil
}

// Scrub reads segment i and replaces its known holes with the holes that it finds. pace is as in
// CleanJob, and may be nil. ErrChanged means that the segment was truncated or removed.
func (v *CleanView) Scrub(i int, pace func(bytes int) error) error {
	p, s, size := v.p, v.segs[i], v.Segments[i].Size
	holes, err := v.findHoles(i, pace)
	if err != nil || len(holes)+len(s.knownHoles()) == 0 {
		return v.unlessChanged(i, err)
	}
	err = v.onLane(i, func() error {
		later := slices.DeleteFunc(slices.Clone(s.knownHoles()), func(h Hole) bool { return h.Position < size })
		s.setHoles(slices.Concat(holes, later))
		p.corruption.finds.Add(1)
		return nil
	})
	if err != nil {
		return err
	}
	defer p.notifyCorrupt()
	if err := p.saveCorrupt(); err != nil {
		return err
	}
	// Recovery truncates a log at the first corrupt batch that the marks do not cover. That would also
	// remove the valid batches after the hole, which other replicas may need for their own repair.
	return p.d.saveMarks()
}

// findHoles scans segment i until two consecutive scans agree, because a single read can be wrong.
// One scan suffices if it finds nothing new.
func (v *CleanView) findHoles(i int, pace func(int) error) ([]Hole, error) {
	info := &v.Segments[i]
	if info.Size == 0 { // its file may not exist
		return nil, nil
	}
	f, release, err := v.Open(i)
	if err != nil {
		return nil, err
	}
	defer release()
	scrub := segfile.Scrub{File: f, Base: info.Base, End: v.SegmentEnd(i), Size: info.Size, HasEpoch: v.hasEpoch, Pace: pace}
	before := v.Holes(i)
	for range scrubsMax {
		holes, err := scrub.Holes()
		if err != nil || len(holes) == 0 || slices.Equal(holes, before) {
			return holes, v.p.wrapRead(err)
		}
		before, scrub.Pace = holes, nil // readers are exposed until the holes are confirmed
	}
	return nil, v.p.wrapRead(fmt.Errorf("%s: %w", f.Name(), errUnsteady))
}

// SegmentEnd returns the offset after the last batch of segment i.
func (v *CleanView) SegmentEnd(i int) int64 {
	if i+1 < len(v.Segments) {
		return v.Segments[i+1].Base
	}
	return v.End
}

// hasEpoch reports whether a batch has the leader epoch that the log has at the batch's offsets. The
// log does not know the epochs of deleted offsets.
func (v *CleanView) hasEpoch(h *batch.Header) bool {
	last := min(h.LastOffset(), v.End-1)
	epoch := v.Epochs.EpochOf(last)
	return last < v.Start || epoch < 0 || epoch == h.LeaderEpoch
}

// onLane calls fn on the append lane, unless segment i has been truncated or removed.
func (v *CleanView) onLane(i int, fn func() error) error {
	err := ErrChanged
	called := v.p.d.lane.call(func(*lane) {
		if p := v.p; p.cuts.Load() == v.Cuts && !p.deleted.Load() && !p.lane.lost && slices.Contains(p.segments(), v.segs[i]) {
			err = fn()
		}
	})
	return cmp.Or(called, err)
}

// saveMarks writes marks that cover everything that has been written.
func (d *Dir) saveMarks() error {
	return d.background.call(func() error { return d.background.checkpoint(wantMarks | wantSync) })
}

// saveCorrupt records which segments have holes, so that the next start scrubs them before it serves
// them. A full disk only postpones the record.
func (p *Partition) saveCorrupt() error {
	p.filesMu.Lock()
	defer p.filesMu.Unlock()
	var bases []int64
	for _, s := range p.segments() {
		if s.holes.Load() != nil {
			bases = append(bases, s.base)
		}
	}
	d, c := p.d, &p.corruption
	if slices.Equal(bases, c.saved) || p.deleted.Load() || d.Err() != nil {
		return d.Err()
	}
	var err error
	if len(bases) == 0 { // a file that reappears after a crash only causes a needless scan
		err = durable.IgnoreMissing(d.cfg.FS.Remove(p.path() + "/" + seglog.CorruptFile))
	} else {
		err = d.disk.ReplaceFile(p.path(), seglog.CorruptFile, seglog.EncodeCorrupt(bases), durable.PromiseStandingContents, durable.PromiseStandingEntry)
	}
	if err == nil {
		c.saved = bases
	} else if err = durable.IgnoreGoneOrFull(err); err != nil {
		d.fail(err)
	}
	return err
}

// restoreHoles scrubs the segments that had holes when the last process ended. It scrubs all
// segments if their list is unreadable. The append lane must not know the partition yet.
func (p *Partition) restoreHoles() {
	text, err := vfs.ReadFile(p.d.files, p.path()+"/"+seglog.CorruptFile, durable.SmallFileMax)
	if errors.Is(err, fs.ErrNotExist) {
		return
	}
	bases, ok := seglog.DecodeCorrupt(text)
	v := p.cleanView()
	for i, s := range v.segs {
		if !ok || slices.Contains(bases, s.base) {
			holes, err := v.findHoles(i, nil)
			s.setHoles(holes)
			s.suspect.Store(err != nil)
		}
	}
	p.corruption.saved = []int64{-1} // equals no list, so the file is rewritten or removed
	p.corruption.pending.Store(true)
}

// isolateForCut scrubs the segment that contains offset while the append lane waits for a
// truncation. It reports whether the segment has holes.
func (p *Partition) isolateForCut(offset int64) bool {
	v := p.cleanView()
	i := segmentAt(v.segs, offset)
	if p.d.cfg.OnCorrupt == nil || i < 0 { // nothing would fill the holes
		return false
	}
	holes, err := v.findHoles(i, nil)
	if err != nil || len(holes) == 0 {
		return false
	}
	v.segs[i].setHoles(holes)
	v.segs[i].markSuspect() // the check records the holes that survive the truncation
	return true
}
