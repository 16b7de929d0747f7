package raftmeta

import (
	"errors"
	"fmt"

	"github.com/moldau/moldau/disk/vfs"
)

// DeleteRange deletes the entries from low to high, inclusive. The range must be at one end of the
// log. Entries at the front are removed from disk only with their whole segment. Those that share a
// segment with retained entries reappear after a restart, which is harmless because a snapshot
// covers them.
func (s *LogStore) DeleteRange(low, high uint64) error {
	return outlive(func() error { return s.deleteRange(low, high) })
}

func (s *LogStore) deleteRange(low, high uint64) error {
	defer s.guard.enter()()
	s.write.Lock()
	defer s.write.Unlock()
	if err := s.failure(); err != nil {
		return err
	}
	first, _ := s.FirstIndex()
	last, _ := s.LastIndex()
	if first == 0 || low > high || high < first || low > last {
		return nil
	}
	low, high = max(low, first), min(high, last)
	var err error
	switch {
	case low == first && high == last:
		s.mu.Lock()
		s.first = 0
		s.mu.Unlock()
		if err = s.empty(); errors.Is(err, vfs.ErrNoSpace) {
			return nil // retried before the next entry is stored, which also needs space
		}
	case high == last:
		err = s.deleteBack(low)
	case low == first:
		err = s.deleteFront(high + 1)
	default:
		return fmt.Errorf("cannot delete raft entries %d to %d: that would leave a gap in the log of entries %d to %d", low, high, first, last)
	}
	if errors.Is(err, vfs.ErrNotReplaced) && errors.Is(err, vfs.ErrNoSpace) {
		return err // Raft rejects the replacement entries, and the leader resends them
	}
	if err != nil {
		return s.fail(err)
	}
	return nil
}

// deleteFront makes keep the first index.
func (s *LogStore) deleteFront(keep uint64) error {
	s.mu.Lock()
	s.first = keep
	s.mu.Unlock()
	for len(s.segments) > 1 && s.segments[0].next() <= keep {
		if err := s.dropSegment(0); err != nil {
			return err
		}
		s.guard.progressed()
	}
	return nil
}

// empty removes all entries from the files. It keeps the first segment, with no entries.
func (s *LogStore) empty() error {
	s.emptied = true
	if err := s.deleteBack(s.segments[0].first); err != nil {
		return err
	}
	s.emptied = false
	return nil
}

// deleteBack makes from-1 the last index.
func (s *LogStore) deleteBack(from uint64) error {
	for n := len(s.segments); n > 1 && s.segments[n-1].first >= from; n = len(s.segments) {
		if err := s.dropSegment(n - 1); err != nil {
			return err
		}
	}
	seg := s.segments[len(s.segments)-1]
	i := from - seg.first
	if i >= uint64(len(seg.entries)) {
		return nil
	}
	end := seg.entries[i].offset
	file, err := s.shorten(seg, end, from-1)
	if err != nil {
		return err
	}
	s.mu.Lock()
	old := seg.file
	seg.file, seg.entries, seg.end = &segmentFile{File: file}, seg.entries[:i], end
	s.mu.Unlock()
	return s.drop(old)
}

// shorten replaces a segment's file with a copy of its first end bytes. last is the index of the
// last entry in them. Truncating in place is not safe. A power loss could leave zeros at the
// truncation point, followed by intact entries. Those entries would prove that the zeroed range had
// been synced, which looks like corruption.
func (s *LogStore) shorten(seg *segment, end int64, last uint64) (vfs.File, error) {
	kept := make([]byte, end)
	if _, err := seg.file.ReadAt(kept, 0); err != nil {
		return nil, fmt.Errorf("read raft log to shorten it: %w", err)
	}
	kept = appendMark(kept, last)
	// Guarantee (Raft): deleted entries never reappear after newer ones.
	if err := vfs.ReplaceFile(s.fsys, s.dir, segmentName(seg.first), kept); err != nil {
		return nil, fmt.Errorf("shorten raft log: %w", err)
	}
	file, err := s.fsys.Open(s.dir + "/" + segmentName(seg.first))
	if err != nil {
		return nil, fmt.Errorf("open shortened raft log: %w", err)
	}
	return file, nil
}

// dropSegment removes segment i, durably.
func (s *LogStore) dropSegment(i int) error {
	s.mu.Lock()
	seg := s.segments[i]
	s.segments = append(s.segments[:i:i], s.segments[i+1:]...)
	s.mu.Unlock()
	if err := s.drop(seg.file); err != nil {
		return fmt.Errorf("close segment of raft log: %w", err)
	}
	return s.unlink(s.dir + "/" + segmentName(seg.first))
}
