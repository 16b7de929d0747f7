package journal

import (
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/storage/seglog"
)

// moldau.marks is a big-endian file that holds each partition's newest synced-through mark S and
// the point from which recovery must scan.
//
//	| magic u32 | version u16 | reserved u16 | generation u64 | sequence u64 | count u32 | count × entry | crc u32 |
//	entry: topic id 16, partition i32, S i64, log start i64, as of u64, flags u8,
//	       and with flag 1, the resume point:
//	       end i64, count u32 × segment, count u32 × epoch, count u32 × producer
//	segment: base, size, max timestamp, its offset, first timestamp, created, bytes since index,
//	         indexed timestamp: i64 each; index entries u32, time entries u32
//	epoch: epoch i32, offset i64
//	producer: as in a producer snapshot, without its head; count u8 × batch before the last
//	batch: last sequence i32, offset delta i32, last offset i64, timestamp i64
//
// Commits up to the sequence number are done, which means that their bytes are in synced segments.
// No block had a higher generation when the file was written. "As of" is the sequence number of the
// last commit when the entry was created. Later truncations void the entry's resume point.
//
// Up to version 3, a producer has no state for reopening a transaction whose marker is truncated.
// Version 2, which is still readable, has at most 4 batches before a producer's last batch.
const (
	MarksFile    = "moldau.marks"
	marksMagic   = 0x4d4f4c4d // "MOLM"
	marksVersion = 4

	marksVersionMin = 2 // oldest readable version

	marksHeadLen    = 4 + 2 + 2 + 8 + 8 + 4
	marksEntryMin   = 16 + 4 + 8 + 8 + 8 + 1
	marksSegmentLen = 8*8 + 4 + 4
	marksEpochLen   = 4 + 8
)

// MarksEntry is a partition's entry in moldau.marks.
type MarksEntry struct {
	Id     kafka.TopicPartition
	Synced int64 // S
	Start  int64 // log start
	AsOf   uint64
	Resume *Resume // nil: scan from the recovery point
}

// Resume is the state of a log at a point from which recovery may start scanning: the end of the
// last listed segment.
type Resume struct {
	End       int64
	Segments  []seglog.Segment
	Epochs    []seglog.EpochStart
	Producers []seglog.ProducerEntry
}

// Last returns the segment that contains the resume point.
func (x *Resume) Last() *seglog.Segment { return &x.Segments[len(x.Segments)-1] }

// MarksHead is the header of moldau.marks.
type MarksHead struct {
	Generation uint64
	Sequence   uint64
}

// EncodeMarksEntry appends an entry.
func EncodeMarksEntry(b []byte, e *MarksEntry) []byte {
	be := binary.BigEndian
	b = AppendID(b, e.Id)
	b = be.AppendUint64(b, uint64(e.Synced))
	b = be.AppendUint64(b, uint64(e.Start))
	b = be.AppendUint64(b, e.AsOf)
	if e.Resume == nil {
		return append(b, 0)
	}
	b = append(b, 1)
	b = be.AppendUint64(b, uint64(e.Resume.End))
	b = be.AppendUint32(b, uint32(len(e.Resume.Segments)))
	for i := range e.Resume.Segments {
		s := &e.Resume.Segments[i]
		for _, v := range [...]int64{s.Base, s.Size, s.MaxTimestamp, s.MaxTimestampOffset, s.FirstTimestamp, s.Created, s.SinceIndex, s.IndexedTimestamp} {
			b = be.AppendUint64(b, uint64(v))
		}
		b = be.AppendUint32(b, uint32(s.IndexEntries))
		b = be.AppendUint32(b, uint32(s.TimeEntries))
	}
	b = be.AppendUint32(b, uint32(len(e.Resume.Epochs)))
	for _, x := range e.Resume.Epochs {
		b = be.AppendUint32(b, uint32(x.Epoch))
		b = be.AppendUint64(b, uint64(x.Offset))
	}
	b = be.AppendUint32(b, uint32(len(e.Resume.Producers)))
	for i := range e.Resume.Producers {
		b = e.Resume.Producers[i].AppendTo(b)
	}
	return b
}

// EncodeMarks builds the file from encoded entries. It calls entries twice.
func EncodeMarks(h MarksHead, count int, entries func(yield func([]byte) bool)) []byte {
	be := binary.BigEndian
	size := 32 // the head and the checksum
	entries(func(e []byte) bool {
		size += len(e)
		return true
	})
	b := be.AppendUint32(make([]byte, 0, size), marksMagic)
	b = be.AppendUint16(b, marksVersion)
	b = be.AppendUint16(b, 0)
	b = be.AppendUint64(b, h.Generation)
	b = be.AppendUint64(b, h.Sequence)
	b = be.AppendUint32(b, uint32(count))
	entries(func(e []byte) bool {
		b = append(b, e...)
		return true
	})
	return be.AppendUint32(b, Castagnoli(b))
}

// ErrMarksVersion means that a newer version wrote the file.
var ErrMarksVersion = errors.New("unsupported moldau.marks version")

// CutsLeaveAborts reports whether a decoded file comes from a release that truncated logs without
// truncating their transaction indexes. All releases up to version 3 of the file did.
func CutsLeaveAborts(b []byte) bool { return binary.BigEndian.Uint16(b[4:]) <= 3 }

// DecodeMarks decodes moldau.marks.
func DecodeMarks(b []byte) (MarksHead, map[kafka.TopicPartition]*MarksEntry, error) {
	be := binary.BigEndian
	if len(b) < marksHeadLen+4 || be.Uint32(b) != marksMagic {
		return MarksHead{}, nil, fmt.Errorf("invalid moldau.marks file of %d bytes", len(b))
	}
	if got, want := Castagnoli(b[:len(b)-4]), be.Uint32(b[len(b)-4:]); got != want {
		return MarksHead{}, nil, fmt.Errorf("moldau.marks: stored checksum %08x, computed %08x", want, got)
	}
	if v := be.Uint16(b[4:]); v < marksVersionMin || v > marksVersion {
		return MarksHead{}, nil, fmt.Errorf("%w: %d, expected %d to %d", ErrMarksVersion, v, marksVersionMin, marksVersion)
	}
	r := &reader{b: b[8 : len(b)-4]}
	h := MarksHead{Generation: r.u64(), Sequence: r.u64()}
	n := r.count(marksEntryMin)
	entries := make(map[kafka.TopicPartition]*MarksEntry, n)
	for range n {
		e := r.entry()
		if r.short {
			break
		}
		entries[e.Id] = e
	}
	if r.short || len(r.b) != 0 || len(entries) != n {
		return MarksHead{}, nil, fmt.Errorf("moldau.marks: %d of %d entries, %d bytes left", len(entries), n, len(r.b))
	}
	return h, entries, nil
}

// reader decodes numbers from b. At the end of the input it sets short and returns zeros.
type reader struct {
	b     []byte
	short bool
}

func (r *reader) take(n int) []byte {
	if r.short || n > len(r.b) {
		r.short = true
		return make([]byte, min(n, seglog.ProducerLen))
	}
	b := r.b[:n]
	r.b = r.b[n:]
	return b
}

func (r *reader) u8() byte    { return r.take(1)[0] }
func (r *reader) u32() uint32 { return binary.BigEndian.Uint32(r.take(4)) }
func (r *reader) u64() uint64 { return binary.BigEndian.Uint64(r.take(8)) }
func (r *reader) i64() int64  { return int64(r.u64()) }

// count reads the length of a list whose elements have at least size bytes, and checks that the
// input is long enough.
func (r *reader) count(size int) int {
	n := int64(r.u32())
	if r.short || n*int64(size) > int64(len(r.b)) {
		r.short = true
		return 0
	}
	return int(n)
}

func (r *reader) entry() *MarksEntry {
	e := &MarksEntry{Id: idAt(r.take(ListEntryLen)), Synced: r.i64(), Start: r.i64(), AsOf: r.u64()}
	switch flags := r.u8(); {
	case r.short || flags == 0:
		return e
	case flags != 1:
		r.short = true
		return e
	}
	x := &Resume{End: r.i64()}
	e.Resume = x
	x.Segments = make([]seglog.Segment, r.count(marksSegmentLen))
	for i := range x.Segments {
		s := &x.Segments[i]
		s.Base, s.Size, s.MaxTimestamp, s.MaxTimestampOffset = r.i64(), r.i64(), r.i64(), r.i64()
		s.FirstTimestamp, s.Created, s.SinceIndex, s.IndexedTimestamp = r.i64(), r.i64(), r.i64(), r.i64()
		s.IndexEntries, s.TimeEntries = int(r.u32()), int(r.u32())
	}
	x.Epochs = make([]seglog.EpochStart, r.count(marksEpochLen))
	for i := range x.Epochs {
		x.Epochs[i] = seglog.EpochStart{Epoch: int32(r.u32()), Offset: r.i64()}
	}
	x.Producers = make([]seglog.ProducerEntry, r.count(seglog.ProducerLen))
	for i := range x.Producers {
		x.Producers[i] = r.producer()
	}
	r.short = r.short || !x.consistent()
	return e
}

func (r *reader) producer() (e seglog.ProducerEntry) {
	rest, ok := r.b, !r.short
	if ok {
		e, rest, ok = seglog.TakeProducer(r.b)
	}
	r.b, r.short = rest, !ok
	return e
}

// consistent reports whether the fields agree with each other.
func (x *Resume) consistent() bool {
	if len(x.Segments) == 0 {
		return false
	}
	last := int64(-1)
	for i := range x.Segments {
		s := &x.Segments[i]
		if s.Base <= last || s.Size < 0 || s.IndexEntries < 0 || s.TimeEntries < 0 {
			return false
		}
		last = s.Base
	}
	epoch := seglog.EpochStart{Epoch: -1, Offset: -1}
	for _, e := range x.Epochs {
		if e.Epoch <= epoch.Epoch || e.Offset <= epoch.Offset {
			return false
		}
		epoch = e
	}
	return x.End >= last
}
