package logdir

import (
	"errors"
	"fmt"
	"io/fs"
	"slices"

	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/broker/storage/seglog/logdir/segfile"
	"github.com/moldau/moldau/disk/vfs"
	"github.com/moldau/moldau/internal/base/reuse"
)

// Extent is a range of whole batches in one file. It keeps the file open until Release, even if its
// segment is deleted.
type Extent struct {
	File vfs.File
	Off  int64
	Len  int64
	// Next is one past the last offset of the range, or higher if no batch has the offsets in
	// between. It is -1 if unknown.
	Next int64

	s      *segment
	cuts   int64
	home   *reuse.Pool[Extent] // may be nil
	memory *memory             // set instead of s if the bytes are not in a segment
	// These are embedded so that a read allocates nothing else.
	found  segfile.Range
	reader segfile.Reader
}

// Valid reports whether the bytes are still those that the plan allowed, which holds if no
// truncation of the partition has started or finished since Read. Call it after copying or sending
// the bytes, and before the response counts as complete. If it returns false, close the connection
// or respond with an error.
func (e *Extent) Valid() bool { return e.memory != nil || e.s.p.cuts.Load() == e.cuts }

// Release releases the file. The Extent must not be used afterwards.
func (e *Extent) Release() {
	e.releaseCopy()
	if e.memory != nil {
		e.memory.release()
	} else {
		e.s.release()
	}
	e.s, e.File = nil, nil
}

// Recycle is like Release, and lets a later read reuse the Extent. Nobody may read even its offsets afterwards.
func (e *Extent) Recycle() {
	e.Release()
	e.home.Put(e)
}

// Read finds the bytes that plan allows: whole batches of one segment, starting with the batch that
// contains plan.From and ending at or below plan.UpTo. It returns nil, nil if there is nothing to
// read, because From equals UpTo or because the first batch exceeds MaxBytes and AtLeastOne is not
// set. The error is ErrOutOfRange, ErrCorrupt, ErrOffline or a file system error.
func (p *Partition) Read(plan seglog.ReadPlan) (e *Extent, err error) {
	if err := p.d.Err(); err != nil {
		return nil, err
	}
	err = p.retried(func(segs []*segment) error {
		if e != nil { // from before a move
			e.Release()
		}
		e, err = segs[0].p.read(segs, plan)
		return err
	})
	return e, err
}

// retried calls read with the current segments, and retries if a segment was exchanged or deleted
// concurrently, or if the log has moved to another log directory.
func (p *Partition) retried(read func(segs []*segment) error) error {
	for {
		p = p.current()
		segs := p.segs.Load()
		err := read(p.segments())
		if p.successor.Load() != nil {
			continue // the old files may have been renamed during the read
		}
		if !errors.Is(err, ErrOutOfRange) && !errors.Is(err, fs.ErrNotExist) || segs == p.segs.Load() {
			return err
		}
	}
}

// read implements Read.
func (p *Partition) read(segs []*segment, plan seglog.ReadPlan) (*Extent, error) {
	cuts := p.cuts.Load()
	if plan.From >= plan.UpTo {
		return nil, nil
	}
	i := segmentAt(segs, plan.From)
	if i < 0 {
		return nil, fmt.Errorf("read %s-%d at offset %d: %w", p.topic, p.id.Partition, plan.From, ErrOutOfRange)
	}
	searches := plan.Start.Segment < 0 || segs[i].cleaned
	if searches {
		plan.Start = p.ends.find(segs[i], plan.From, cuts)
		p.ends.shorten(&plan, segs[i], cuts)
	}
	for ; i < len(segs) && segs[i].base < plan.UpTo; i++ {
		e, found, err := p.readSegment(segs[i], &plan)
		if err != nil {
			return nil, fmt.Errorf("read %s-%d at offset %d: %w", p.topic, p.id.Partition, plan.From, err)
		}
		if e != nil {
			e.cuts = cuts
		}
		if e != nil && searches { // otherwise the log probably knows the position of the next read too
			p.ends.note(e)
		}
		if found {
			return e, nil
		}
	}
	return nil, nil
}

// segmentAt returns the index of the segment that contains offset, or -1 if offset is below all
// segments.
func segmentAt(segs []*segment, offset int64) int {
	i, found := slices.BinarySearchFunc(segs, offset, func(s *segment, offset int64) int { return int(min(1, max(-1, s.base-offset))) })
	if found {
		return i
	}
	return i - 1
}

// readSegment is like Read for one segment. found is false if the segment has nothing at or above
// plan.From.
func (p *Partition) readSegment(s *segment, plan *seglog.ReadPlan) (e *Extent, found bool, err error) {
	size := s.size.Load()
	if size == 0 {
		return nil, false, nil
	}
	if s.holes.Load() != nil {
		if err := s.avoidHoles(plan); err != nil {
			return nil, true, err
		}
	}
	f, err := s.acquire(p.d.files)
	if err != nil {
		if errors.Is(err, fs.ErrNotExist) {
			return nil, false, ErrOutOfRange
		}
		return nil, false, err
	}
	e = p.d.extents.Get()
	*e = Extent{File: f, s: s, home: &p.d.extents}
	e.reader = s.reader(p.d.files, f, size)
	e.reader.SkipHoles()
	found, err = e.reader.Find(&e.found, plan)
	e.reader = segfile.Reader{}
	e.Off, e.Len, e.Next = e.found.Off, e.found.Len, e.found.Next
	if err != nil || !found || e.Len == 0 {
		e.Release()
		return nil, found, inSegment(s, err)
	}
	if err := p.unreadIn(e); err != nil {
		e.Release()
		return nil, true, err
	}
	e.File = f.(*segmentFile).serving(e.Off, e.Len)
	return e, true, nil
}
