package actor

import (
	"github.com/moldau/moldau/linearizability/history"
	"github.com/moldau/moldau/sim/internal/records"
)

// scanName is the client name of scans in the history.
const scanName = "scan"

// Scanner records the contents of replicas as scans, including uncommitted tails. It is not safe
// for concurrent use.
type Scanner struct {
	recorder *Recorder
	reader   BatchReader
	seen     map[scanned]mark
}

// scanned identifies a batch position in a replica.
type scanned struct {
	node   int32
	topic  *Topic
	number int32
	base   int64
}

// mark distinguishes batches at the same position.
type mark struct {
	crc   uint32
	epoch int32
}

// NewScanner returns an empty scanner.
func NewScanner(r *Recorder) *Scanner {
	return &Scanner{recorder: r, seen: map[scanned]mark{}}
}

// Scan records the batches in raw, which is a part of a node's log. It records only new or changed
// batches, unless final is true. It stops at the first torn or corrupt batch, because corruption is
// reported elsewhere. It also stops if the offset goes backward: no checksum covers the base
// offset, and a power loss may zero it and leave the rest of the batch intact.
func (s *Scanner) Scan(node int32, topic *Topic, number int32, raw []byte, final bool) {
	var fresh []history.Record
	flush := func() {
		if len(fresh) > 0 {
			s.record(node, topic, number, fresh, final)
		}
		fresh = nil
	}
	defer flush()
	var next int64
	for len(raw) > 0 {
		b, rest, err := records.Next(raw)
		if err != nil || b.BaseOffset < next {
			return
		}
		next = b.LastOffset() + 1
		at, is := scanned{node, topic, number, b.BaseOffset}, mark{b.CRC, b.LeaderEpoch}
		if known, there := s.seen[at]; there && known == is && !final {
			flush()
			raw = rest
			continue
		}
		if b.Check() != nil {
			return
		}
		if fresh, err = s.reader.take(fresh, b, 0); err != nil {
			return
		}
		s.seen[at] = is
		raw = rest
	}
}

func (s *Scanner) record(node int32, topic *Topic, number int32, records []history.Record, final bool) {
	op := &history.Op{Client: scanName, Node: node, Kind: history.KindScan, Topic: topic.Text(), Partition: number, Read: ReadOf(history.Unknown, records)}
	op.Read.Final = final
	s.recorder.Begin(op)
	s.recorder.End(op, history.OutcomeOK, 0, s.recorder.Now())
}
