package logdir

import (
	"errors"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/broker/storage/tail"
	"github.com/moldau/moldau/disk/vfs"
)

// A busy partition keeps the newest bytes of its active segment in memory, and package tail writes them
// to the file later. The journal is their only stored copy until then. Every user of a segment's handle
// sees the tail through segmentFile. Access by the file's name must close the tail first.

// errBufferedByConfig is the reason for buffered writes if Config.Buffered is set.
var errBufferedByConfig = errors.New("moldau.disk.direct is false")

// writeMode is how a log directory writes. Only writesUnprobed ever changes.
type writeMode = int32

const (
	writesBuffered writeMode = iota
	writesUnprobed           // buffered, because the probe for direct writes has found the disk full
	writesDirect
)

// chooseWrites decides whether the log directory uses direct writes and tails.
func (d *Dir) chooseWrites(fsys vfs.FS) {
	direct, ok := fsys.(vfs.DirectFS)
	var buffered error
	switch {
	case d.cfg.Buffered:
		buffered = errBufferedByConfig
	case !ok:
		buffered = errors.New("direct writes need Linux")
	default:
		d.directFS = direct
		buffered = d.probeDirect()
	}
	d.tails = tail.NewWriter(tail.Config{Arena: d.cfg.Tails, FS: d.directFS, Clock: d.cfg.Clock, Fail: d.fail, Failed: d.failed})
	d.cfg.Events.Emit(writesChosen{Dir: d.cfg.Path, Buffered: buffered})
}

// probeDirect sets the write mode. It returns the reason if the writes are buffered.
func (d *Dir) probeDirect() error {
	err := d.directFS.CheckDirect(d.cfg.Path)
	switch {
	case err == nil:
		d.mode.Store(writesDirect)
	case errors.Is(err, vfs.ErrNoSpace):
		d.mode.Store(writesUnprobed)
	default:
		d.mode.Store(writesBuffered)
	}
	return err
}

// repeatProbe completes the choice of a log directory that was full when it was opened.
func (d *Dir) repeatProbe() {
	if d.mode.Load() != writesUnprobed || !d.hasSpaceToGrow() {
		return
	}
	buffered := d.probeDirect()
	if !errors.Is(buffered, vfs.ErrNoSpace) {
		d.cfg.Events.Emit(writesChosen{Dir: d.cfg.Path, Buffered: buffered})
	}
}

// direct returns the file system for direct writes, or nil if all writes use the page cache.
func (d *Dir) direct() vfs.DirectFS {
	if d.mode.Load() != writesDirect {
		return nil
	}
	return d.directFS
}

// keepInTail adds appends to the tail of the active segment s, which is pinned. It opens or enlarges
// the tail if the appends call for that. It returns false if the caller must write the bytes to the file.
func (l *lane) keepInTail(s *segment, data [][]byte, bytes int, position int64) bool {
	p := s.p
	if l.d.direct() == nil || l.d.cfg.Tails == nil || p.options.Load().Durability != kafka.DurabilitySync {
		return false
	}
	t := s.tail.Load()
	has := tail.None
	if t != nil {
		has = t.Size()
	}
	if has != tail.Large {
		if needs := p.lane.rate.Add(l.d.cfg.Tails, l.now, bytes); needs > has && l.mayOpenTail(s, needs) {
			t = l.openTail(s, needs)
		}
	}
	return t != nil && t.IsOpen() && t.Append(data, position, l.now)
}

// mayOpenTail reports whether memory, disk space and descriptors suffice for a tail.
func (l *lane) mayOpenTail(s *segment, size tail.Size) bool {
	d := l.d
	switch {
	case s.holes.Load() != nil, !d.cfg.Tails.HasRoom(size):
		return false
	case size == tail.Large && !d.hasDescriptorForTail():
		return false
	}
	return d.space.full(l.now) == 0 && d.hasSpaceToGrow()
}

// openTail opens the tail of s with a size, after closing a smaller one. It returns nil if that fails.
func (l *lane) openTail(s *segment, size tail.Size) *tail.Tail {
	t := s.tail.Load()
	if t == nil {
		t = l.d.tails.New(&s.p.readers)
		s.tail.Store(t)
	}
	if t.Close() != nil || !t.Open(size, s.pin.(*segmentFile).File, s.Name(seglog.LogSuffix), l.now) {
		return nil // the caller's write returns any error
	}
	return t
}

// hasDescriptorForTail reports whether the open file limit allows another large tail. Each needs a
// second descriptor, which cannot be closed when descriptors run out.
func (d *Dir) hasDescriptorForTail() bool {
	const few, handlesPerTail = 4, 4
	open, _ := d.tails.Stats()
	return open < max(few, d.cfg.HandlesMax/handlesPerTail)
}

// hasTail reports whether appends to p go to memory. Only the append lane may call it.
func (p *Partition) hasTail() bool {
	segs := *p.segs.Load()
	t := segs[len(segs)-1].tail.Load()
	return t != nil && t.IsOpen()
}

// closeTail makes the file of the active segment complete. Only the append lane may call it, and it
// must do so before it unpins the segment.
func (p *Partition) closeTail() error {
	segs := p.segments()
	return segs[len(segs)-1].closeTail()
}

func (s *segment) closeTail() error {
	if t := s.tail.Load(); t != nil {
		return t.Close()
	}
	return nil
}

// dropTail is like closeTail, but also forgets the bytes in memory, because the file is about to change.
func (s *segment) dropTail() error {
	if t := s.tail.Load(); t != nil {
		return t.Drop()
	}
	return nil
}

// noteJournaled tells the tail that the item's bytes are durable.
func (it *item) noteJournaled() {
	if len(it.entries) == 0 {
		return
	}
	last, s := &it.entries[len(it.entries)-1], it.segments[len(it.segments)-1]
	if t := s.tail.Load(); t != nil && s.base == last.Segment {
		t.Durable(last.Position + int64(len(last.Data.Bytes)))
	}
}

// segmentFile is the .log of a segment together with its tail.
type segmentFile struct {
	vfs.File
	s *segment
}

// withTail wraps the result of opening the segment's .log.
func (s *segment) withTail(f vfs.File, err error) (vfs.File, error) {
	if err != nil {
		return nil, err
	}
	return &segmentFile{File: f, s: s}, nil
}

// serving returns the file from which a reader gets n bytes at off. That is the plain file, which sendfile
// can use, unless some of the bytes are in memory.
func (f *segmentFile) serving(off, n int64) vfs.File {
	if t := f.s.tail.Load(); t != nil && t.Serves(off, n) {
		return f
	}
	return f.File
}

// ReadAt implements io.ReaderAt.
func (f *segmentFile) ReadAt(p []byte, off int64) (int, error) {
	if t := f.s.tail.Load(); t != nil {
		return t.ReadAt(f.File, p, off)
	}
	return f.File.ReadAt(p, off)
}

// WriteAt implements io.WriterAt.
func (f *segmentFile) WriteAt(p []byte, off int64) (int, error) {
	n, err := f.WriteVecAt([][]byte{p}, off)
	return int(n), err
}

// WriteVecAt implements vfs.File. It may only append.
func (f *segmentFile) WriteVecAt(bufs [][]byte, off int64) (int64, error) {
	if t := f.s.tail.Load(); t != nil {
		return t.WriteThrough(f.File, bufs, off)
	}
	return f.File.WriteVecAt(bufs, off)
}

// Truncate implements vfs.File.
func (f *segmentFile) Truncate(size int64) error {
	if err := f.s.dropTail(); err != nil {
		return err
	}
	return f.s.truncateFile(f.File, size)
}

// Sync implements vfs.File.
func (f *segmentFile) Sync() error {
	start := f.s.beginSync()
	if t := f.s.tail.Load(); t != nil {
		if err := t.DrainForSync(); err != nil {
			return err
		}
	}
	err := f.File.Sync() // the caller states the guarantee
	if vfs.IsFull(err) {
		err = f.s.resync(start, err)
	}
	if err == nil {
		f.s.endSync(start)
	}
	return err
}
