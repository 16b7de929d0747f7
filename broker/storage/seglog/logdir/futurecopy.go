package logdir

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/broker/storage/seglog/logdir/durable"
	"github.com/moldau/moldau/disk/vfs"
	"github.com/moldau/moldau/internal/simhook/bound"
)

const (
	// copyBytes is the size of one read of a copy.
	copyBytes = 256 << 10
	// copySyncBytes is the number of bytes after which a copy is synced, so that the syncs of
	// producers do not queue behind much data.
	copySyncBytes = 4 << 20
)

// logView is the state of a log between two turns of the append lane.
type logView struct {
	segs       []*segment
	infos      []seglog.Segment
	versions   []int64 // see segment.version
	holes      [][]Hole
	epochs     []seglog.EpochStart
	start, end int64
	cuts       int64
	rejecting  bool
	producers  seglog.ProducerCopy // only in a frozen view
}

// logView runs on the append lane.
func (p *Partition) logView() *logView {
	t := &p.lane
	v := &logView{
		segs: p.segments(), infos: slices.Clone(t.infos), epochs: t.epochs.Entries(),
		start: t.start, end: t.end, cuts: p.cuts.Load(), rejecting: t.rejecting,
	}
	for _, s := range v.segs {
		v.versions, v.holes = append(v.versions, s.version()), append(v.holes, s.knownHoles())
	}
	return v
}

// version returns a number that changes when existing bytes of the segment may have changed.
func (s *segment) version() int64 { return int64(s.index.Cuts()) + s.p.Repairs() }

// copier keeps the files in a future directory equal to those of a log.
type copier struct {
	from *Partition
	to   *Dir
	path string

	bytes      atomic.Int64 // of the copied .log files
	segs       []*segmentCopy
	epochs     []seglog.EpochStart
	others     map[string]int64 // the sizes of the copied files that belong to no segment
	cuts       int64            // when others were copied
	buf, again []byte
}

// segmentCopy is the state of one segment's copy.
type segmentCopy struct {
	of      *segment
	version int64
	size    int64 // bytes of .log that are copied and durable
	aborts  int   // entries of the transaction index that are copied and durable
	closed  bool  // the copy is complete
}

// failed handles an error of the target. Any error other than a full disk takes it offline.
func (c *copier) failed(err error) error {
	if err != nil && !errors.Is(err, vfs.ErrNoSpace) {
		c.to.fail(err)
	}
	return err
}

// copy makes the files match a view. It returns ErrChanged if the log has lost bytes of the view.
func (c *copier) copy(v *logView, pace func(int) error) error {
	if err := cmp.Or(c.from.d.Err(), c.to.Err(), c.dropOutdated(v)); err != nil {
		return err
	}
	for i, s := range v.segs {
		at := slices.IndexFunc(c.segs, func(sc *segmentCopy) bool { return sc.of == s })
		if at < 0 {
			at, c.segs = len(c.segs), append(c.segs, &segmentCopy{of: s, version: v.versions[i]})
		}
		err := c.copySegment(c.segs[at], v.infos[i].Size, i < len(v.segs)-1, pace)
		if err != nil && c.to.Err() == nil && (!slices.Contains(c.from.segments(), s) || c.from.Version() < 0 || c.from.cuts.Load() != v.cuts) {
			return fmt.Errorf("%w: %w", ErrChanged, err)
		}
		if err != nil {
			return err
		}
	}
	if !slices.Equal(c.epochs, v.epochs) {
		if err := c.to.disk.ReplaceEpochs(c.path, v.epochs); err != nil {
			return c.failed(err)
		}
		c.epochs = v.epochs
	}
	return c.copyOthers(v, pace)
}

// dropOutdated removes the copies of segments that were deleted, replaced or truncated.
func (c *copier) dropOutdated(v *logView) error {
	for i := len(c.segs) - 1; i >= 0; i-- {
		sc := c.segs[i]
		if at := slices.Index(v.segs, sc.of); at >= 0 && v.versions[at] == sc.version {
			continue
		}
		for _, suffix := range seglog.SegmentSuffixes() {
			name := seglog.FileName(sc.of.base, suffix)
			if err := durable.IgnoreMissing(c.to.cfg.FS.Remove(c.path + "/" + name)); err != nil {
				return c.failed(err)
			}
			delete(c.others, name)
		}
		c.bytes.Add(-sc.size)
		c.segs = slices.Delete(c.segs, i, i+1)
	}
	return nil
}

// left returns the number of bytes of the log that are not copied.
func (c *copier) left() (bytes int64) {
	for _, s := range c.from.segments() {
		bytes += s.size.Load()
		if at := slices.IndexFunc(c.segs, func(sc *segmentCopy) bool { return sc.of == s }); at >= 0 && c.segs[at].version == s.version() {
			bytes -= c.segs[at].size
		}
	}
	return bytes
}

// copySegment copies a segment up to size, and its indexes.
func (c *copier) copySegment(sc *segmentCopy, size int64, closed bool, pace func(int) error) error {
	s, fsys := sc.of, c.from.d.cfg.FS
	if sc.closed {
		return nil
	}
	if size > sc.size || closed {
		var source vfs.File
		if size > sc.size { // an empty segment may have no file
			f, err := s.acquire(fsys)
			if err != nil {
				return err
			}
			defer s.release()
			source = f
		}
		from := sc.size
		wrote := func(n int64) {
			sc.size += n
			c.bytes.Add(n)
		}
		err := c.copyFile(source, seglog.FileName(s.base, seglog.LogSuffix), from, size, pace, wrote)
		if errors.Is(err, errCopyDropped) {
			wrote(from - sc.size)
		}
		if err != nil {
			return err
		}
	}
	if err := c.copyIndexes(sc, closed); err != nil {
		return err
	}
	sc.closed = closed
	return nil
}

// copyFile copies the bytes [from, to) of source into a file of the future directory and syncs it.
// It reports each written piece to wrote.
func (c *copier) copyFile(source vfs.File, name string, from, to int64, pace func(int) error, wrote func(int64)) (err error) {
	if c.buf == nil {
		c.buf, c.again = make([]byte, copyBytes), make([]byte, copyBytes)
	}
	f, err := durable.OpenOrCreate(c.to.cfg.FS, c.path+"/"+name)
	if err != nil {
		return c.failed(err)
	}
	// This sync guarantees that every byte that counts as copied is durable before the move is committed.
	defer func() { err = cmp.Or(c.failed(cmp.Or(c.sync(f), f.Close())), err) }()
	for at, synced := from, from; at < to; {
		n := min(bound.Of[int64]("log.move-bytes", copyBytes, 512, 8192), to-at)
		if err := pace(int(n)); err != nil {
			return err
		}
		if err := durable.ReadTwice(source, c.buf[:n], c.again[:n], at); err != nil {
			return err
		}
		if _, err := f.WriteAt(c.buf[:n], at); err != nil {
			return c.failed(err)
		}
		wrote(n)
		if at += n; at-synced >= bound.Of[int64]("log.move-sync-bytes", copySyncBytes, 4096, 32768) {
			if err := c.sync(f); err != nil {
				return err
			}
			synced = at
		}
	}
	return nil
}

// errCopyDropped means that the full target may have dropped the unsynced bytes of a file.
var errCopyDropped = errors.New("the copy must be written again")

// sync makes a file of the copy durable. A failed sync takes the target offline, unless it lacked space.
func (c *copier) sync(f vfs.File) error {
	err := c.to.disk.Sync(f, durable.PromiseSegment)
	if vfs.IsFull(err) {
		return fmt.Errorf("%w: %w", errCopyDropped, err)
	}
	if err != nil {
		c.to.fail(err)
	}
	return err
}

// copyIndexes writes the indexes of a segment, including the entries that wait in memory.
func (c *copier) copyIndexes(sc *segmentCopy, closed bool) error {
	s := sc.of
	offsets, times, err := s.index.Contents(c.from.d.cfg.FS, s)
	if err != nil {
		return err
	}
	if sc.size > 0 {
		// The indexes of the active segment are rebuildable, and are not synced in the source either.
		err = cmp.Or(c.writeFile(seglog.FileName(s.base, seglog.TimeIndexSuffix), times, closed), c.writeFile(seglog.FileName(s.base, seglog.IndexSuffix), offsets, closed))
		if err != nil {
			return err
		}
	}
	txns, err := s.abortedTransactions()
	if err != nil || len(txns) == sc.aborts {
		return err
	}
	var entries []byte
	for _, t := range txns {
		entries = seglog.AppendTxnEntry(entries, t)
	}
	if err := c.writeFile(seglog.FileName(s.base, seglog.TxnIndexSuffix), entries, true); err != nil {
		return err
	}
	sc.aborts = len(txns)
	return nil
}

// writeFile replaces the contents of a file of the future directory.
func (c *copier) writeFile(name string, data []byte, sync bool) error {
	f, err := durable.OpenOrCreate(c.to.cfg.FS, c.path+"/"+name)
	if err != nil {
		return c.failed(err)
	}
	if _, err = f.WriteAt(data, 0); err == nil {
		err = f.Truncate(int64(len(data)))
	}
	if err == nil && sync {
		err = c.sync(f)
	}
	return c.failed(cmp.Or(err, f.Close()))
}

// copyOthers copies the producer snapshots of the segments and Moldau's own files.
func (c *copier) copyOthers(v *logView, pace func(int) error) error {
	list, err := c.from.d.cfg.FS.List(c.from.path())
	if err != nil {
		return err
	}
	wanted := map[string]int64{}
	for _, info := range list {
		base, suffix, _ := seglog.ParseFileName(info.Name)
		snapshot := suffix == seglog.SnapshotSuffix && slices.ContainsFunc(v.segs, func(s *segment) bool { return s.base == base })
		if snapshot || strings.HasPrefix(info.Name, "moldau.") && !info.Dir && !strings.HasSuffix(info.Name, durable.TmpSuffix) {
			wanted[info.Name] = info.Size
		}
	}
	for _, name := range slices.Sorted(maps.Keys(c.others)) {
		if size, found := wanted[name]; found && size == c.others[name] && c.cuts == v.cuts && name != seglog.StandingFile && name != seglog.CorruptFile {
			continue
		}
		if err := durable.IgnoreMissing(c.to.cfg.FS.Remove(c.path + "/" + name)); err != nil {
			return c.failed(err)
		}
		delete(c.others, name)
	}
	if c.cuts = v.cuts; c.others == nil {
		c.others = map[string]int64{}
	}
	for _, name := range slices.Sorted(maps.Keys(wanted)) {
		if _, copied := c.others[name]; !copied {
			if err := c.copyOther(name, pace); err != nil {
				return err
			}
		}
	}
	return nil
}

// copyOther copies a whole file, unless it has been removed.
func (c *copier) copyOther(name string, pace func(int) error) (err error) {
	source, err := c.from.d.cfg.FS.OpenRead(c.from.path() + "/" + name)
	if err != nil {
		return durable.IgnoreMissing(err)
	}
	defer func() { err = cmp.Or(err, source.Close()) }()
	size, err := source.Size()
	if err != nil {
		return err
	}
	c.others[name] = 0
	err = c.copyFile(source, name, 0, size, pace, func(n int64) { c.others[name] += n })
	if errors.Is(err, errCopyDropped) {
		delete(c.others, name)
	}
	return err
}
