package logdir

import (
	"cmp"
	"errors"
	"slices"

	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/disk/vfs"
)

// CleanView is the cleaner's snapshot of a log. Its closed segments stay readable while they are
// open.
type CleanView struct {
	Segments []seglog.Segment // the last one is active
	Start    int64
	End      int64
	// Cleaned is the offset up to which the log has been cleaned.
	Cleaned int64
	// Stable is the last stable offset known to the disk worker.
	Stable int64
	Epochs seglog.EpochCache
	// Cuts counts truncations. If it changes, the cleaner's information about the log is stale.
	Cuts int64

	p    *Partition
	segs []*segment
}

// CleanViews takes snapshots of many logs together, between two turns of the append lane. The view
// of a deleted log has no segments.
func (d *Dir) CleanViews(parts []*Partition) ([]CleanView, error) {
	views := make([]CleanView, len(parts))
	err := d.lane.call(func(*lane) {
		for i, p := range parts {
			if p.d == d && !p.deleted.Load() && !p.lane.lost {
				views[i] = p.cleanView()
			}
		}
	})
	return views, cmp.Or(err, d.Err())
}

// cleanView runs on the append lane.
func (p *Partition) cleanView() CleanView {
	t := &p.lane
	v := CleanView{Segments: slices.Clone(t.infos), Start: t.start, End: t.end, Epochs: t.epochs, Cuts: p.cuts.Load(), p: p, segs: p.segments()}
	v.Cleaned = p.cleaned.Load()
	v.Stable = min(p.hw.Load(), t.end)
	if t.producers != nil {
		t.producers.HighWatermark(v.Stable)
		if first := t.producers.FirstUnstable(); first >= 0 {
			v.Stable = min(v.Stable, first)
		}
	}
	return v
}

// Producers returns the log's current producer state.
func (v *CleanView) Producers() (entries []seglog.ProducerEntry, err error) {
	var held seglog.ProducerCopy
	err = v.p.d.lane.call(func(*lane) {
		if t := v.p.lane.producers; t != nil {
			held = t.Copy()
		}
	})
	return held.Entries(), err
}

// Open opens the log file of segment i for reading. The caller must call release.
func (v *CleanView) Open(i int) (f vfs.File, release func(), err error) {
	s := v.segs[i]
	f, err = s.acquire(v.p.d.files)
	return f, s.release, v.unlessChanged(i, v.p.wrapRead(err))
}

// outdated reports whether the log has been truncated, restarted or deleted since the view was taken.
func (v *CleanView) outdated() bool { return v.p.cuts.Load() != v.Cuts || v.p.deleted.Load() }

// unlessChanged replaces the error of a read with ErrChanged if the segment has since been
// truncated or removed.
func (v *CleanView) unlessChanged(i int, err error) error {
	if err != nil && (v.outdated() || !slices.Contains(v.p.segments(), v.segs[i])) {
		return ErrChanged
	}
	return err
}

// Aborted returns the aborted transactions that overlap [from, upTo).
func (v *CleanView) Aborted(from, upTo int64) ([]seglog.AbortedTxn, error) {
	list, err := abortedIn(v.p.segments(), from, upTo)
	if errors.Is(err, ErrOutOfRange) { // a segment was deleted concurrently
		return nil, ErrChanged
	}
	return list, v.p.wrapRead(err)
}
