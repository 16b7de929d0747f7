package segfile

import (
	"cmp"
	"errors"
	"io"
	"sort"

	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/disk/vfs"
	"github.com/moldau/moldau/internal/simhook/bound"
)

// indexed returns the last offset index entry at or below offset. If there is none it returns the
// zero entry, which represents the start of the segment.
func (r *Reader) indexed(offset int64) (seglog.IndexEntry, error) {
	return r.searchOffsets(func(n int, at func(int) seglog.IndexEntry) (seglog.IndexEntry, bool) {
		return seglog.SearchIndex(n, at, offset)
	})
}

// indexedBelow returns the last entry of the offset index at or below position, or the zero entry.
func (r *Reader) indexedBelow(position int64) (seglog.IndexEntry, error) {
	return r.searchOffsets(func(n int, at func(int) seglog.IndexEntry) (seglog.IndexEntry, bool) {
		count, e := front(n, at, func(e seglog.IndexEntry) bool { return e.Position <= position })
		return e, count > 0
	})
}

// front counts the entries that satisfy fits and returns the last of them. They must precede all
// other entries.
func front[E any](n int, at func(int) E, fits func(E) bool) (count int, last E) {
	if count = sort.Search(n, func(i int) bool { return !fits(at(i)) }); count > 0 {
		last = at(count - 1)
	}
	return count, last
}

// searchOffsets looks for an entry of the offset index, and returns the zero entry if there is none.
func (r *Reader) searchOffsets(search func(n int, at func(int) seglog.IndexEntry) (seglog.IndexEntry, bool)) (seglog.IndexEntry, error) {
	x := r.index
	var e seglog.IndexEntry
	err := x.search(func() (found bool) {
		e, found = search(len(x.offsets), func(i int) seglog.IndexEntry { return x.offsets[i] })
		return found
	}, func(offsetsIn, _ int) (err error) {
		e = seglog.IndexEntry{}
		found, ok, err := searchFile(r.fsys, r.seg.Name(seglog.IndexSuffix), offsetsIn, seglog.IndexEntryLen, func(n int, at func(int) []byte) (seglog.IndexEntry, bool) {
			return search(n, func(i int) seglog.IndexEntry { return seglog.IndexEntryAt(at(i), r.base, 0) })
		})
		if ok && found.Position >= 0 && found.Position < r.seg.Size() { // otherwise the entry is corrupt and would hide the rest of the segment
			e = found
		}
		return err
	})
	return e, err
}

// lastTime returns the last time index entry that satisfies fits. Such entries must precede all
// other entries.
func (r *Reader) lastTime(fits func(seglog.TimeEntry) bool) (e seglog.TimeEntry, ok bool, err error) {
	x := r.index
	search := func(n int, at func(int) seglog.TimeEntry) (seglog.TimeEntry, bool) {
		count, e := front(n, at, fits)
		return e, count > 0
	}
	err = x.search(func() bool {
		e, ok = search(len(x.times), func(i int) seglog.TimeEntry { return x.times[i] })
		return ok
	}, func(_, timesIn int) (err error) {
		e, ok, err = searchFile(r.fsys, r.seg.Name(seglog.TimeIndexSuffix), timesIn, seglog.TimeEntryLen, func(n int, at func(int) []byte) (seglog.TimeEntry, bool) {
			return search(n, func(i int) seglog.TimeEntry { return seglog.TimeEntryAt(at(i), r.base, 0) })
		})
		return err
	})
	return e, ok, err
}

// search searches the entries in memory first and then the files, passing their entry counts to
// inFiles. It starts over if the index was truncated concurrently.
func (x *Index) search(inMemory func() bool, inFiles func(offsetsIn, timesIn int) error) error {
	for {
		x.mu.RLock()
		found, offsetsIn, timesIn, cuts := inMemory(), x.offsetsIn, x.timesIn, x.cuts
		x.mu.RUnlock()
		if found {
			return nil
		}
		err := inFiles(offsetsIn, timesIn)
		x.mu.RLock()
		same := x.cuts == cuts
		x.mu.RUnlock()
		if same {
			return err
		}
	}
}

// indexReadMax is the size up to which a search reads an index file in one piece.
const indexReadMax = 32 << 10

// searchFile opens an index file of n entries and runs search on them. An unreadable file counts as
// empty, because an index is only an optimization.
func searchFile[E any](fsys vfs.FS, file string, n, entryLen int, search func(n int, at func(i int) []byte) (E, bool)) (e E, ok bool, err error) {
	if e, ok, err = readIndexFile(fsys, file, n, entryLen, search); errors.Is(err, vfs.ErrNoFiles) {
		return e, false, err
	}
	return e, ok && err == nil, nil
}

func readIndexFile[E any](fsys vfs.FS, file string, n, entryLen int, search func(n int, at func(i int) []byte) (E, bool)) (e E, ok bool, err error) {
	if n == 0 {
		return e, false, nil
	}
	f, err := fsys.OpenRead(file)
	if err != nil {
		return e, false, err
	}
	defer func() { err = cmp.Or(err, f.Close()) }()
	size, err := f.Size()
	if err != nil {
		return e, false, err
	}
	n = min(n, int(size)/entryLen)
	whole := n*entryLen <= bound.Of("log.index-read-bytes", indexReadMax, 1, 64)
	buf := make([]byte, entryLen)
	if whole {
		buf = make([]byte, n*entryLen)
		if _, err := f.ReadAt(buf, 0); err != nil && !errors.Is(err, io.EOF) {
			return e, false, err
		}
	}
	var failed error
	e, ok = search(n, func(i int) []byte {
		if whole {
			return buf[i*entryLen:]
		}
		if _, err := f.ReadAt(buf, int64(i)*int64(entryLen)); err != nil && !errors.Is(err, io.EOF) {
			failed = err
		}
		return buf
	})
	return e, ok, failed
}
