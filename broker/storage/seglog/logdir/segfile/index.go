package segfile

import (
	"cmp"
	"sync"

	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/broker/storage/seglog/logdir/durable"
	"github.com/moldau/moldau/disk/vfs"
	"github.com/moldau/moldau/internal/base/longlock"
	"github.com/moldau/moldau/internal/simhook/bound"
)

// Index is a segment's offset index and time index. It consists of the entries in the two files and
// the newest entries, which wait in memory. Both files are rebuildable: recovery recreates them
// from the batches. The zero value is the index of an empty segment. Its methods may be called
// concurrently.
//
// Neither the append lane nor a reader waits while another goroutine reads or writes these files,
// because mu is never held during a file system call. The files only grow, except when they are
// truncated. A search detects a truncation from the counter cuts.
type Index struct {
	files longlock.Lock // held while the files are written or truncated; acquired before mu

	mu        sync.RWMutex
	offsets   []seglog.IndexEntry // not yet in .index
	times     []seglog.TimeEntry  // not yet in .timeindex
	offsetsIn int                 // entries in .index
	timesIn   int                 // entries in .timeindex
	cuts      int
	filesMade bool // guarded by files
}

// Found initializes a new Index with the entry counts of a recovered segment. offsets and times are
// the newest entries, which are not yet in the files.
func (x *Index) Found(info *seglog.Segment, offsets []seglog.IndexEntry, times []seglog.TimeEntry) {
	x.offsets, x.times = offsets, times
	x.offsetsIn, x.timesIn = info.IndexEntries-len(offsets), info.TimeEntries-len(times)
}

// Written initializes a new Index whose two files exist and contain all the entries that info
// counts.
func (x *Index) Written(info *seglog.Segment) {
	x.offsetsIn, x.timesIn, x.filesMade = info.IndexEntries, info.TimeEntries, true
}

// indexPendingMax is the number of entries that may wait in memory before they are written. Only a
// busy partition reaches it, because every checkpoint writes far fewer.
const indexPendingMax = 1024

// Add appends entries, and reports whether so many are waiting that the caller should Flush.
func (x *Index) Add(offsets []seglog.IndexEntry, times []seglog.TimeEntry) bool {
	if len(offsets) == 0 && len(times) == 0 {
		return false
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	x.offsets = append(x.offsets, offsets...)
	x.times = append(x.times, times...)
	return max(len(x.offsets), len(x.times)) >= bound.Of("log.index-pending", indexPendingMax, 1, 4)
}

// Waiting counts the entries of the offset index that are not in its file yet.
func (x *Index) Waiting() int {
	x.mu.RLock()
	defer x.mu.RUnlock()
	return len(x.offsets)
}

// Flush writes the waiting entries to the index files, without a sync. If another goroutine is
// writing the files, Flush leaves the entries for the next call. If final is set, it waits instead,
// and creates the files even if there are no entries.
func (x *Index) Flush(fsys vfs.FS, s Segment, final bool) error {
	if final {
		x.files.Lock()
	} else if !x.files.TryLock() {
		return nil
	}
	defer x.files.Unlock()
	return x.write(fsys, s, final)
}

// write is Flush with the files locked.
func (x *Index) write(fsys vfs.FS, s Segment, final bool) error {
	base := s.Base()
	evenEmpty := final && !x.filesMade
	x.mu.RLock()
	offsets, times := len(x.offsets), len(x.times)
	var index, timeIndex []byte
	for _, e := range x.offsets {
		index = seglog.AppendIndexEntry(index, base, e)
	}
	for _, e := range x.times {
		timeIndex = seglog.AppendTimeEntry(timeIndex, base, e)
	}
	indexEnd, timeIndexEnd := int64(x.offsetsIn)*seglog.IndexEntryLen, int64(x.timesIn)*seglog.TimeEntryLen
	x.mu.RUnlock()
	// Write the time index first, so that a crash of the process leaves no offset entry without its
	// time entry.
	if err := durable.AppendTo(fsys, s.Name(seglog.TimeIndexSuffix), timeIndex, timeIndexEnd, evenEmpty); err != nil {
		return err
	}
	x.wrote(0, times)
	if err := durable.AppendTo(fsys, s.Name(seglog.IndexSuffix), index, indexEnd, evenEmpty); err != nil {
		return err
	}
	x.wrote(offsets, 0)
	x.filesMade = x.filesMade || final
	return nil
}

// wrote records that the given numbers of waiting entries are now in the files.
func (x *Index) wrote(offsets, times int) {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.offsetsIn += offsets
	x.offsets = append(x.offsets[:0], x.offsets[offsets:]...)
	x.timesIn += times
	x.times = append(x.times[:0], x.times[times:]...)
}

// Cut drops the entries that info no longer counts. It needs no disk space, because waiting entries
// stay in memory.
func (x *Index) Cut(fsys vfs.FS, s Segment, info *seglog.Segment) error {
	x.files.Lock()
	defer x.files.Unlock()
	x.mu.Lock()
	x.offsets, x.offsetsIn = keepEntries(x.offsets, x.offsetsIn, info.IndexEntries)
	x.times, x.timesIn = keepEntries(x.times, x.timesIn, info.TimeEntries)
	offsets, times := int64(x.offsetsIn), int64(x.timesIn)
	x.cuts++
	x.mu.Unlock()
	if err := durable.TruncateTo(fsys, s.Name(seglog.IndexSuffix), offsets*seglog.IndexEntryLen); err != nil {
		return err
	}
	return durable.TruncateTo(fsys, s.Name(seglog.TimeIndexSuffix), times*seglog.TimeEntryLen)
}

// keepEntries keeps the first n index entries. The first inFile entries are in a file, and the
// waiting entries follow them.
func keepEntries[E any](waiting []E, inFile, n int) (left []E, leftInFile int) {
	return waiting[:min(max(0, n-inFile), len(waiting))], min(n, inFile)
}

// Cuts returns the number of calls of Cut.
func (x *Index) Cuts() int {
	x.mu.RLock()
	defer x.mu.RUnlock()
	return x.cuts
}

// Contents returns what the two files would hold after a Flush.
func (x *Index) Contents(fsys vfs.FS, s Segment) (offsets, times []byte, err error) {
	x.files.Lock()
	defer x.files.Unlock()
	x.mu.RLock()
	offsetsIn, timesIn := x.offsetsIn*seglog.IndexEntryLen, x.timesIn*seglog.TimeEntryLen
	for _, e := range x.offsets {
		offsets = seglog.AppendIndexEntry(offsets, s.Base(), e)
	}
	for _, e := range x.times {
		times = seglog.AppendTimeEntry(times, s.Base(), e)
	}
	x.mu.RUnlock()
	if offsets, err = withWaiting(fsys, s.Name(seglog.IndexSuffix), offsetsIn, offsets); err == nil {
		times, err = withWaiting(fsys, s.Name(seglog.TimeIndexSuffix), timesIn, times)
	}
	return offsets, times, err
}

// withWaiting returns up to size bytes of an index file, with the waiting entries at position size.
func withWaiting(fsys vfs.FS, name string, size int, waiting []byte) (b []byte, err error) {
	b, have := make([]byte, size), int64(0)
	if f, failed := fsys.OpenRead(name); failed != nil {
		err = durable.IgnoreMissing(failed)
	} else {
		if have, err = f.Size(); err == nil && min(have, int64(size)) > 0 {
			n := min(have, int64(size))
			err = durable.ReadTwice(f, b[:n], make([]byte, n), 0)
		}
		err = cmp.Or(err, f.Close())
	}
	if len(waiting) == 0 {
		return b[:min(have, int64(size))], err
	}
	return append(b, waiting...), err
}
