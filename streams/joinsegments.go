package streams

import (
	"encoding/binary"
	"errors"
	"slices"

	"github.com/moldau/moldau/streams/internal/engine"
)

// A segment holds the records of one side of a join that have the same key, fall into the same span of time,
// and arrive between two commits. It is an ordinary entry of a window store, so restores, standbys and stores
// on disk need nothing else.
//
//	key:   key of the records | start of the span | sequence number
//	value: timestamp | for each record: its time minus the start | the length of its value | its value
//
// Without transactions, the store can already have the segments of a commit that was interrupted. A task
// appends to them, because the repeated input may not produce their records again.

const (
	// segmentBytesMax is the size at which a segment is full. A larger record has its own segment.
	segmentBytesMax = 64 << 10
	// spansPerWindow determines the length of a span. A span expires with its last possible record.
	spansPerWindow = 8
	// foundBytesMax limits the segments that one side remembers for further probes.
	foundBytesMax = 4 << 20
	// foundOverheadBytes is the memory for each remembered key or segment, apart from its bytes.
	foundOverheadBytes = 96
)

var errSegment = errors.New("the store of a join has an invalid segment")

// Segmented makes an inner join store the records of a key that arrive between two commits in one entry. It
// applies only with Builder.LikeKafkaStreams. The stores then have another format, so an application cannot
// add or remove the option, or change the window, while it has state.
func (w JoinWindow) Segmented() JoinWindow {
	w.segmented = true
	return w
}

// segments is the store of one side in a task.
type segments struct {
	task     *engine.Task
	store    *engine.Store
	spanMs   int64
	sequence *int64
	commits  int64 // engine.Task.Commits at the last call
	bytesMax int   // of a segment with its key
	key      []byte
	// found saves the range reads for the keys that are probed repeatedly. It is empty after a commit.
	found      map[string]foundSegments
	foundBytes int
}

// foundSegments lists all segments of a key whose spans start from first to last. The value of a segment is nil
// if it has changed since the last commit, because it may grow or be rolled back.
type foundSegments struct {
	first, last int64
	entries     []engine.Entry
}

func newSegments(task *engine.Task, store *engine.Store, spanMs int64, sequence *int64) *segments {
	s := &segments{task: task, store: store, spanMs: spanMs, sequence: sequence, commits: -1}
	task.AddCache(s)
	return s
}

// Bytes implements engine.Cache.
func (s *segments) Bytes() int { return s.foundBytes }

// Drop implements engine.Cache.
func (s *segments) Drop() { s.found, s.foundBytes = nil, 0 }

// follow starts new segments after a commit, so that the changelog gets each record once.
func (s *segments) follow() {
	if s.commits != s.task.Commits {
		s.commits, s.bytesMax = s.task.Commits, min(segmentBytesMax, s.task.Room(s.store.Spec.Topic))
		*s.sequence++
		s.Drop()
	}
}

// add appends a record to a segment, and returns its copy of the value.
func (s *segments) add(key []byte, at int64, value []byte) []byte {
	s.follow()
	start, size := floor(at, s.spanMs), 8+2*binary.MaxVarintLen64+len(value)
	var segment []byte
	for ; ; *s.sequence++ {
		s.key = binary.BigEndian.AppendUint64(append(s.key[:0], key...), uint64(start))
		s.key = binary.BigEndian.AppendUint32(s.key, uint32(*s.sequence))
		segment = s.store.Get(s.key)
		if segment == nil || len(s.key)+len(segment)+size <= s.bytesMax && !s.task.Separate() {
			break
		}
	}
	if !s.store.Changed(s.key) {
		delete(s.found, string(key))
		segment = slices.Clip(segment) // its memory belongs to the committed state
	}
	if len(segment)+size > cap(segment) {
		segment = slices.Grow(segment, len(segment)+size)
	}
	if len(segment) == 0 {
		segment = binary.BigEndian.AppendUint64(segment, uint64(at))
	}
	segment = binary.AppendUvarint(binary.AppendUvarint(segment, uint64(at-start)), uint64(len(value)))
	segment = append(segment, value...)
	s.store.Put(s.key, segment) // a rollback restores the shorter slice
	return slices.Clip(segment[len(segment)-len(value):])
}

// probe calls match for the records with a key and with from <= time <= to. It skips the segments before next. It
// returns if stops reports true for a segment and the number of records before it.
func (s *segments) probe(key, next []byte, from, to int64, match matcher, stops func([]byte, int) bool) {
	if to < max(0, from) {
		return
	}
	s.follow()
	visited := 0
	visit := func(e engine.Entry) bool {
		if stops(e.Key, visited) {
			return false
		}
		visited += matchSegment(e, from, to, match)
		return true
	}
	first, last := floor(max(0, from), s.spanMs), floor(to, s.spanMs)
	found, ok := s.found[string(key)]
	switch {
	case len(next) > 0:
		for full, segment := range s.store.Range(next, versionKey(key, last+1)) {
			if len(full) == len(next) && !visit(engine.Entry{Key: full, Value: segment}) {
				return
			}
		}
	case ok && found.first <= first && last <= found.last:
		for _, e := range found.entries {
			if e.Value == nil {
				e.Value = s.store.Get(e.Key)
			}
			if !visit(e) {
				return
			}
		}
	default:
		s.read(key, first, last, visit)
	}
}

// read calls f for the segments of a key whose spans start from first to last, until it returns false. It remembers
// the segments if they fit.
func (s *segments) read(key []byte, first, last int64, f func(engine.Entry) bool) {
	found, bytes := foundSegments{first: first, last: last}, foundOverheadBytes+len(key)
	for full, segment := range windowsOf(s.store, key, first, last) {
		e := engine.Entry{Key: full, Value: segment}
		if !f(e) {
			return
		}
		if s.store.Changed(full) {
			e.Value = nil
		}
		bytes += foundOverheadBytes + len(e.Key) + len(e.Value)
		if bytes <= foundBytesMax {
			found.entries = append(found.entries, e)
		}
	}
	if bytes > foundBytesMax {
		return
	}
	if s.found == nil || s.foundBytes+bytes > foundBytesMax {
		s.found, s.foundBytes = map[string]foundSegments{}, 0
	}
	s.found[string(key)] = found
	s.foundBytes += bytes
}

// matchSegment calls match for the records of a segment with from <= time <= to, and returns their number.
func matchSegment(e engine.Entry, from, to int64, match matcher) (visited int) {
	if e.Value == nil {
		return 0
	}
	start := timeAt(e.Key[len(e.Key)-12:])
	for rest := e.Value[8:]; len(rest) > 0; {
		offset, n := binary.Uvarint(rest)
		size, m := binary.Uvarint(rest[max(0, n):])
		if n <= 0 || m <= 0 || size > uint64(len(rest)-n-m) {
			panic(Fatal(errSegment))
		}
		value := rest[n+m:][:size:size]
		rest = rest[n+m+len(value):]
		if at := start + int64(offset); from <= at && at <= to {
			match(at, value)
			visited++
		}
	}
	return visited
}
