package raftmeta

import (
	"errors"
	"fmt"

	"github.com/hashicorp/raft"

	"github.com/moldau/moldau/disk/vfs"
)

// segmentBytesMax is the size at which a new segment starts. A segment may exceed it by one
// StoreLogs call.
const segmentBytesMax = 8 << 20

// segmentFileBytesMax is the maximum size of a segment that the store reads into memory when it
// opens.
const segmentFileBytesMax = 256 << 20

// segment is one open file of the Raft log, with the positions of its entries. Invariant: entry i
// has index first+i, and end is the position of the next entry.
type segment struct {
	first   uint64
	file    *segmentFile
	entries []entryPosition
	end     int64
	// sealed and plain record the forms of the command entries, until Protect is called.
	sealed, plain bool
}

type entryPosition struct {
	offset int64
	kind   raft.LogType
}

// segmentFile stays open until it has been removed from the log and has no readers. The store's mu
// guards all fields except the file.
type segmentFile struct {
	vfs.File
	readers int
	removed bool // removed from the log
}

// next returns the index after the last entry.
func (s *segment) next() uint64 { return s.first + uint64(len(s.entries)) }

// bytes returns the byte range of the entry at index, which must be in the segment.
func (s *segment) bytes(index uint64) (from, end int64) {
	i := index - s.first
	if i+1 < uint64(len(s.entries)) {
		return s.entries[i].offset, s.entries[i+1].offset
	}
	return s.entries[i].offset, s.end
}

// readEntry reads the entry at index into l. from and end are its byte range.
func readEntry(file vfs.File, index uint64, from, end int64, l *raft.Log) error {
	b := make([]byte, end-from)
	if _, err := file.ReadAt(b, from); err != nil {
		return fmt.Errorf("read raft entry %d: %w", index, err)
	}
	if err := decodeEntry(b, l); err != nil {
		return fmt.Errorf("%s: index %d: %w", file.Name(), index, err)
	}
	if l.Index != index {
		return fmt.Errorf("%s: found entry %d, expected %d: %w", file.Name(), l.Index, index, ErrDamaged)
	}
	return nil
}

// errTornSegment means that the last segment contains nothing that was acknowledged.
var errTornSegment = errors.New("torn segment")

// openSegment reads a segment and indexes its entries. If last is set, it truncates a torn tail,
// and returns errTornSegment if the header is incomplete.
func openSegment(fsys vfs.FS, path string, first uint64, last bool) (s *segment, err error) {
	data, err := vfs.ReadFile(fsys, path, segmentFileBytesMax)
	if err != nil {
		return nil, fmt.Errorf("open raft log: %w", err)
	}
	if err := checkSegmentHeader(data, first); err != nil {
		if last && errors.Is(err, ErrDamaged) && !provesSynced(data, first) {
			return nil, errTornSegment
		}
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	s = &segment{first: first, end: segmentHeaderLen}
	synced := markedSynced(data)
	for s.end < int64(len(data)) {
		h, ok := parseHead(data[s.end:])
		if !ok || h.index != s.next() {
			break
		}
		s.entries = append(s.entries, entryPosition{offset: s.end, kind: h.kind})
		s.noteSealing(h.kind, data[s.end:s.end+h.size])
		s.end += h.size
		synced = max(synced, h.synced)
	}
	torn := int64(len(data))-s.end > markLen
	// An empty segment may be the first of several. A power loss can restore its torn tail after
	// the log has continued in another segment.
	if torn && (!last && len(s.entries) > 0 || provesSynced(data[s.end:], s.next())) {
		return nil, fmt.Errorf("%s: entry %d at byte %d: %w", path, s.next(), s.end, ErrDamaged)
	}
	file, err := fsys.Open(path)
	if err != nil {
		return nil, fmt.Errorf("open raft log: %w", err)
	}
	s.file = &segmentFile{File: file}
	if torn {
		if err := s.truncate(s.end); err != nil {
			return nil, errors.Join(err, s.file.Close())
		}
	}
	if last && len(s.entries) > 0 {
		if err := s.resync(data[:s.end], synced); err != nil {
			return nil, errors.Join(err, s.file.Close())
		}
	}
	return s, nil
}

// resync rewrites the entries of the last segment after the index synced, and syncs them. If the previous
// process did not sync its newest entries, they are readable but not on disk. If its sync failed, the kernel
// considers those pages clean, so they must be written again. Rewriting the others could take more space
// than a full disk has.
func (s *segment) resync(data []byte, synced uint64) error {
	from := int64(0)
	if synced >= s.first {
		_, from = s.bytes(min(synced, s.next()-1))
	}
	if _, err := s.file.WriteAt(data[from:], from); err != nil {
		return fmt.Errorf("rewrite raft log: %w", err)
	}
	// Guarantee (Raft): every entry that this node has counts toward a majority, so it is durable.
	// Truncated bytes never reappear after newer entries.
	if err := s.file.Sync(); err != nil {
		return fmt.Errorf("sync raft log at startup: %w", err)
	}
	s.mark(int64(len(data)), s.next()-1)
	return nil
}

// mark writes a sync mark after the last entry, which ends at byte end. If that fails, for example
// on a full disk, later corruption of the entry looks like a torn write. Nothing else depends on
// the mark.
func (s *segment) mark(end int64, synced uint64) {
	_, _ = s.file.WriteAt(appendMark(nil, synced), end)
}

// truncate truncates the file at byte end. The sync after the next write makes that durable.
func (s *segment) truncate(end int64) error {
	if err := s.file.Truncate(end); err != nil {
		return fmt.Errorf("truncate raft log: %w", err)
	}
	s.end = end
	return nil
}
