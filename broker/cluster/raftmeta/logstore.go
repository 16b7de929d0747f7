package raftmeta

import (
	"errors"
	"fmt"
	"runtime"
	"sort"
	"sync"

	"github.com/hashicorp/raft"

	"github.com/moldau/moldau/broker/storage/seal"
	"github.com/moldau/moldau/disk/vfs"
	"github.com/moldau/moldau/internal/base/longlock"
	"github.com/moldau/moldau/internal/simhook/bound"
)

// LogStore stores the Raft log in append-only segments. Reads may run concurrently with one writer.
// mu is never held during a file system call, so readers and the writer do not wait for each
// other's I/O.
type LogStore struct {
	fsys  vfs.FS
	dir   string
	guard *Guard
	keys  *seal.Keys // nil unless the store is encrypted
	roll  int64      // segment size in bytes at which a new segment starts

	reserve *Reserve // may be nil

	write longlock.Lock // held by StoreLogs, DeleteRange and Close
	buf   []byte        // the writer's buffer

	mu       sync.RWMutex
	segments []*segment // sorted by first index, without gaps; the holder of write may read it without mu
	first    uint64     // lowest index that is not deleted; 0 when empty
	failed   error      // once set, nothing more is written
	emptied  bool       // the first segment still contains deleted entries; owned by the writer
}

var (
	_ raft.LogStore          = (*LogStore)(nil)
	_ raft.MonotonicLogStore = (*LogStore)(nil)
)

// openLog opens the log in dir and truncates a torn tail. If fresh is set, no term was ever stored,
// and openLog creates the log if necessary. Otherwise the log must exist, although it may be empty.
func openLog(fsys vfs.FS, dir string, guard *Guard, fresh bool) (*LogStore, error) {
	infos, err := fsys.List(dir)
	if err != nil {
		return nil, fmt.Errorf("list raft log: %w", err)
	}
	var firsts []uint64
	for _, info := range infos {
		if first, ok := parseSegmentName(info.Name); ok && !info.Dir {
			firsts = append(firsts, first)
		}
	}
	sort.Slice(firsts, func(i, j int) bool { return firsts[i] < firsts[j] })
	s := &LogStore{fsys: fsys, dir: dir, guard: guard, roll: bound.Of[int64]("quorum.segment-bytes", segmentBytesMax, 1024, 16384)}
	for i, first := range firsts {
		if err := s.load(first, i == len(firsts)-1); err != nil {
			return nil, errors.Join(err, s.Close())
		}
	}
	if len(s.segments) == 0 {
		if !fresh {
			return nil, fmt.Errorf("%s: no raft log segment (%s*) found: %w", dir, segmentPrefix, ErrDamaged)
		}
		if err := s.begin(); err != nil {
			return nil, errors.Join(err, s.Close())
		}
	}
	s.setFirst()
	return s, nil
}

// begin creates the first segment, with no entries.
func (s *LogStore) begin() error {
	name := segmentName(1)
	// Guarantee: if a term exists, so does a log, so a lost log is detected.
	if err := vfs.ReplaceFile(s.fsys, s.dir, name, appendSegmentHeader(nil, 1)); err != nil {
		return fmt.Errorf("create raft log: %w", err)
	}
	file, err := s.fsys.Open(s.dir + "/" + name)
	if err != nil {
		return fmt.Errorf("create raft log: %w", err)
	}
	s.segments = []*segment{{first: 1, file: &segmentFile{File: file}, end: segmentHeaderLen}}
	return nil
}

// load opens the next segment. An empty segment is kept only if it is the only one.
func (s *LogStore) load(first uint64, last bool) error {
	path := s.dir + "/" + segmentName(first)
	seg, err := openSegment(s.fsys, path, first, last)
	if errors.Is(err, errTornSegment) {
		if len(s.segments) == 0 {
			return fmt.Errorf("%s: no segment header: %w", path, ErrDamaged)
		}
		return s.unlink(path)
	}
	if err != nil {
		return err
	}
	if len(seg.entries) == 0 && last && len(s.segments) > 0 {
		return errors.Join(seg.file.Close(), s.unlink(path))
	}
	if len(s.segments) == 1 && len(s.segments[0].entries) == 0 { // the log continues at another index
		if err := s.dropSegment(0); err != nil {
			return errors.Join(err, seg.file.Close())
		}
	}
	if n := len(s.segments); n > 0 && s.segments[n-1].next() != first {
		err = fmt.Errorf("raft log in %s: entries from %d to %d are missing: %w",
			s.dir, s.segments[n-1].next(), first-1, ErrDamaged)
	}
	s.segments = append(s.segments, seg)
	return err
}

// setFirst derives the lowest index from the segments. The caller holds mu or has exclusive access.
func (s *LogStore) setFirst() {
	s.first = 0
	if len(s.segments) > 0 && s.lastLocked() >= s.segments[0].first {
		s.first = s.segments[0].first
	}
}

func (s *LogStore) lastLocked() uint64 {
	if len(s.segments) == 0 {
		return 0
	}
	return s.segments[len(s.segments)-1].next() - 1
}

// unlink removes a file and makes that durable.
func (s *LogStore) unlink(path string) error {
	if err := s.fsys.Remove(path); err != nil {
		return fmt.Errorf("remove segment of raft log: %w", err)
	}
	// Guarantee: segments are removed one at a time from one end, so no crash leaves a gap.
	if err := s.fsys.SyncDir(s.dir); err != nil {
		return fmt.Errorf("sync raft log directory: %w", err)
	}
	return nil
}

// IsMonotonic reports that the log does not allow gaps.
func (s *LogStore) IsMonotonic() bool { return true }

// FirstIndex returns the lowest index in the log, or 0 if the log is empty.
func (s *LogStore) FirstIndex() (uint64, error) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.first, nil
}

// LastIndex returns the highest index in the log, or 0 if the log is empty.
func (s *LogStore) LastIndex() (uint64, error) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	if s.first == 0 {
		return 0, nil
	}
	return s.lastLocked(), nil
}

// LastCommand returns the highest index of an entry for the FSM, or 0 if there is none.
func (s *LogStore) LastCommand() uint64 { return s.last(raft.LogCommand) }

// last returns the highest index of an entry of the given kind, or 0 if there is none.
func (s *LogStore) last(kind raft.LogType) uint64 {
	s.mu.RLock()
	defer s.mu.RUnlock()
	for i := len(s.segments) - 1; i >= 0 && s.first > 0; i-- {
		seg := s.segments[i]
		for j := len(seg.entries) - 1; j >= 0; j-- {
			index := seg.first + uint64(j)
			if index < s.first {
				return 0
			}
			if seg.entries[j].kind == kind {
				return index
			}
		}
	}
	return 0
}

// GetLog reads one entry. It returns raft.ErrLogNotFound if the log does not contain it.
//
// Raft panics if it cannot read its log. On any other error, GetLog therefore reports the failure
// to the node, which stops, and terminates the calling goroutine.
func (s *LogStore) GetLog(index uint64, l *raft.Log) error {
	err := s.getLog(index, l)
	if err != nil && !errors.Is(err, raft.ErrLogNotFound) {
		s.guard.Fail(err)
		runtime.Goexit()
	}
	return err
}

func (s *LogStore) getLog(index uint64, l *raft.Log) error {
	s.mu.Lock()
	if s.first == 0 || index < s.first || index > s.lastLocked() {
		s.mu.Unlock()
		return raft.ErrLogNotFound
	}
	seg := s.segments[s.find(index)]
	file := seg.file
	from, end := seg.bytes(index)
	file.readers++
	s.mu.Unlock()
	defer s.release(file)
	if err := readEntry(file, index, from, end, l); err != nil {
		return err
	}
	return s.openEntry(l)
}

// release drops a reader's reference to a file.
func (s *LogStore) release(file *segmentFile) {
	s.mu.Lock()
	file.readers--
	last := file.removed && file.readers == 0
	s.mu.Unlock()
	if last {
		_ = file.Close() // the contents are no longer needed
	}
}

// drop closes a file that has been removed from the log. If it has readers, the last reader closes
// it.
func (s *LogStore) drop(file *segmentFile) error {
	s.mu.Lock()
	file.removed = true
	unused := file.readers == 0
	s.mu.Unlock()
	if !unused {
		return nil
	}
	return file.Close()
}

// find returns the position of the segment that contains index. index must be in the log.
func (s *LogStore) find(index uint64) int {
	return sort.Search(len(s.segments), func(i int) bool { return s.segments[i].first > index }) - 1
}

// StoreLog stores one entry durably.
func (s *LogStore) StoreLog(l *raft.Log) error { return s.StoreLogs([]*raft.Log{l}) }

// StoreLogs appends entries and returns when they are durable. A failed write leaves none of its
// entries in the log.
func (s *LogStore) StoreLogs(logs []*raft.Log) error {
	if len(logs) == 0 {
		return nil
	}
	defer s.guard.enter()()
	s.write.Lock()
	defer s.write.Unlock()
	if err := s.failure(); err != nil {
		return err
	}
	if s.emptied {
		if err := s.empty(); errors.Is(err, vfs.ErrNoSpace) {
			return err
		} else if err != nil {
			return s.fail(err)
		}
	}
	last, _ := s.LastIndex()
	if last != 0 && logs[0].Index != last+1 {
		return fmt.Errorf("store raft entry %d: the log ends at %d", logs[0].Index, last)
	}
	seg, err := s.tail(logs[0].Index)
	if err != nil {
		return err
	}
	start := seg.end
	buf, positions := s.buf[:0], make([]entryPosition, 0, len(logs))
	if start == 0 {
		buf = appendSegmentHeader(buf, seg.first)
	}
	for i, l := range logs {
		if l.Index != logs[0].Index+uint64(i) {
			return fmt.Errorf("store raft entry %d: expected index %d", l.Index, logs[0].Index+uint64(i))
		}
		if l, err = s.sealEntry(l); err != nil {
			return err
		}
		seg.plain = seg.plain || s.keys == nil && l.Type == raft.LogCommand
		if len(l.Data)+len(l.Extensions)+entryFixedLen > entryBodyBytesMax {
			return fmt.Errorf("store raft entry %d: larger than %d bytes", l.Index, entryBodyBytesMax)
		}
		positions = append(positions, entryPosition{offset: start + int64(len(buf)), kind: l.Type})
		buf = appendEntry(buf, l, last)
	}
	if cap(buf) <= writerBufferBytesMax {
		s.buf = buf
	}
	if err := s.writeDurably(seg, buf, start); err != nil {
		return err
	}
	seg.mark(start+int64(len(buf)), logs[len(logs)-1].Index)
	s.stored(seg, positions, start+int64(len(buf)))
	if len(s.segments) == 2 && len(s.segments[0].entries) == 0 {
		if err := s.dropSegment(0); err != nil {
			return s.fail(err)
		}
	}
	return nil
}

// stored records entries that were written to seg, which now ends at byte end.
func (s *LogStore) stored(seg *segment, positions []entryPosition, end int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if seg.end == 0 {
		s.segments = append(s.segments, seg)
	}
	if s.first == 0 {
		s.first = seg.next()
	}
	seg.entries = append(seg.entries, positions...)
	seg.end = end
}

// writerBufferBytesMax is the maximum size of the buffer that is retained between writes.
const writerBufferBytesMax = 1 << 20

// tail returns the segment to append to. If there is none or the last one is full, it returns a new
// segment with end 0 that is not yet in segments. The caller holds write.
func (s *LogStore) tail(index uint64) (*segment, error) {
	if n := len(s.segments); n > 0 && s.segments[n-1].end < min(s.roll, s.reserve.compactBytes()) && s.segments[n-1].next() == index {
		return s.segments[n-1], nil
	}
	file, err := s.fsys.Create(s.dir + "/" + segmentName(index))
	if err != nil {
		return nil, fmt.Errorf("create segment of raft log: %w", err)
	}
	return &segment{first: index, file: &segmentFile{File: file}}, nil
}

// writeDurably writes b at the end of the segment and syncs it. For a new segment it also syncs the
// directory. A failed write, or a sync that lacks space, is rolled back, so the next write can succeed
// once there is space. Any other failed sync fails the store permanently.
func (s *LogStore) writeDurably(seg *segment, b []byte, at int64) error {
	if _, err := seg.file.WriteAt(b, at); err != nil {
		return s.rollBack(seg, at, fmt.Errorf("write raft log: %w", err))
	}
	// Guarantee (Raft): an entry that this node counts toward a majority is durable.
	if err := seg.file.Sync(); err != nil {
		err = fmt.Errorf("sync raft log: %w", err)
		if vfs.IsFull(err) { // only the new entries can have been dropped
			return s.rollBack(seg, at, err)
		}
		return s.fail(err)
	}
	if at == 0 {
		// Guarantee (Raft): the name of the file that holds the entry is durable too.
		if err := s.fsys.SyncDir(s.dir); err != nil {
			return s.fail(fmt.Errorf("sync raft log directory: %w", err))
		}
	}
	return nil
}

// rollBack removes the bytes of a write at position at, which has failed with err. It returns that error.
func (s *LogStore) rollBack(seg *segment, at int64, err error) error {
	if at == 0 {
		return errors.Join(err, seg.file.Close(), s.fsys.Remove(s.dir+"/"+segmentName(seg.first)))
	}
	if cutErr := s.guard.space.retry(func() error { return seg.truncate(at) }); cutErr != nil {
		return s.fail(errors.Join(err, cutErr))
	}
	return err
}

// fail puts the store into the failed state with err.
func (s *LogStore) fail(err error) error {
	s.mu.Lock()
	if s.failed == nil {
		s.failed = fmt.Errorf("%w: %w", ErrFailed, err)
	}
	s.mu.Unlock()
	s.guard.Fail(err)
	return err
}

func (s *LogStore) failure() error {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.failed
}

// Close closes the files. Nothing is written after it.
func (s *LogStore) Close() (err error) {
	s.write.Lock()
	defer s.write.Unlock()
	s.mu.Lock()
	left := s.segments
	s.segments, s.first = nil, 0
	if s.failed == nil {
		s.failed = ErrClosed
	}
	s.mu.Unlock()
	for _, seg := range left {
		err = errors.Join(err, s.drop(seg.file))
	}
	return err
}
