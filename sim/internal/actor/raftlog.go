package actor

import (
	"encoding/binary"
	"hash/crc32"

	"github.com/moldau/moldau/linearizability/history"
)

// Sizes in a segment of the Raft log. Package raftmeta describes the format.
const (
	raftHeaderLen = 24
	raftPrefixLen = 8 // length and checksum of the body
	raftFixedLen  = 37
	raftTermAt    = 8  // in the body, after the index
	raftKindAt    = 32 // after the node-local fields
)

// RaftScanner records the Raft log entries on the controllers' disks, including uncommitted
// entries. It is not safe for concurrent use.
type RaftScanner struct {
	recorder *Recorder
	seen     map[raftPosition]history.Record
}

// raftPosition identifies an entry on a node.
type raftPosition struct {
	node  int32
	index int64
}

// NewRaftScanner returns an empty scanner.
func NewRaftScanner(r *Recorder) *RaftScanner {
	return &RaftScanner{recorder: r, seen: map[raftPosition]history.Record{}}
}

// Scan records the new or changed entries of a segment, up to the first torn entry.
func (s *RaftScanner) Scan(node int32, raw []byte) {
	var fresh []history.Record
	eachRaftEntry(raw, func(index int64, term int32, content []byte) {
		entry := history.Record{Offset: index, Epoch: term, Value: hash(content), ProducerID: history.Unknown, ProducerEpoch: history.Unknown, Sequence: history.Unknown}
		if at := (raftPosition{node, index}); s.seen[at] != entry {
			s.seen[at] = entry
			fresh = append(fresh, entry)
		}
	})
	if len(fresh) == 0 {
		return
	}
	op := &history.Op{Client: scanName, Node: node, Kind: history.KindRaftLog, Read: ReadOf(history.Unknown, fresh)}
	s.recorder.Begin(op)
	s.recorder.End(op, history.OutcomeOK, 0, s.recorder.Now())
}

// LastRaftEntry returns the index and term of the last complete entry in a segment, or zeros if
// there is none.
func LastRaftEntry(raw []byte) (index int64, term int32) {
	eachRaftEntry(raw, func(i int64, t int32, _ []byte) { index, term = i, t })
	return index, term
}

// eachRaftEntry calls take for each entry of a segment, up to the first torn entry.
func eachRaftEntry(raw []byte, take func(index int64, term int32, content []byte)) {
	for raw = raw[min(raftHeaderLen, len(raw)):]; len(raw) >= raftPrefixLen+raftFixedLen; {
		size := int(binary.BigEndian.Uint32(raw)) + raftPrefixLen
		if size < raftPrefixLen+raftFixedLen || size > len(raw) {
			return
		}
		body := raw[raftPrefixLen:size]
		if crc32.Checksum(body, crc32.MakeTable(crc32.Castagnoli)) != binary.BigEndian.Uint32(raw[4:]) {
			return
		}
		take(int64(binary.BigEndian.Uint64(body)), int32(binary.BigEndian.Uint64(body[raftTermAt:])), body[raftKindAt:])
		raw = raw[size:]
	}
}

// ReadOf returns a read that contains only records.
func ReadOf(position int64, records []history.Record) *history.Read {
	return &history.Read{
		Position: position, LeaderEpoch: history.Unknown, HighWatermark: history.Unknown, LastStable: history.Unknown, LogStart: history.Unknown, Records: records,
	}
}
