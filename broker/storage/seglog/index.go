package seglog

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"math"
	"slices"
	"sort"

	"github.com/moldau/moldau/internal/base/invariant"
)

// A segment's index files consist of fixed-length big-endian entries. Offsets are relative to the
// segment's base offset.
//
//	.index      | last offset i32 | position i32 |
//	.timeindex  | timestamp i64 | last offset i32 |
//	.txnindex   | version i16 = 0 | producer i64 | first i64 | last i64 | last stable i64 |
//
// The first two files are preallocated while the segment is active, so zeroed entries follow the
// last real entry. Offset 0 at position 0 is never an entry, because an entry is written only after
// index.interval.bytes of batches. Kafka also cannot distinguish timestamp 0 at offset 0 from
// preallocated space.
const (
	IndexEntryLen = 8
	TimeEntryLen  = 12
	TxnEntryLen   = 34
)

// AppendIndexEntry appends the encoding of e for the segment at base.
func AppendIndexEntry(dst []byte, base int64, e IndexEntry) []byte {
	dst = binary.BigEndian.AppendUint32(dst, uint32(relative(base, e.Offset)))
	invariant.Check(e.Position >= 0 && e.Position <= math.MaxInt32, "index position %d", e.Position)
	return binary.BigEndian.AppendUint32(dst, uint32(e.Position))
}

// AppendTimeEntry appends the encoding of e for the segment at base.
func AppendTimeEntry(dst []byte, base int64, e TimeEntry) []byte {
	dst = binary.BigEndian.AppendUint64(dst, uint64(e.Timestamp))
	return binary.BigEndian.AppendUint32(dst, uint32(relative(base, e.Offset)))
}

// AppendTxnEntry appends the bytes of a transaction index entry.
func AppendTxnEntry(dst []byte, t AbortedTxn) []byte {
	dst = binary.BigEndian.AppendUint16(dst, 0)
	dst = binary.BigEndian.AppendUint64(dst, uint64(t.ProducerID))
	dst = binary.BigEndian.AppendUint64(dst, uint64(t.FirstOffset))
	dst = binary.BigEndian.AppendUint64(dst, uint64(t.LastOffset))
	return binary.BigEndian.AppendUint64(dst, uint64(t.LastStableOffset))
}

// relative returns offset as an index stores it. Appends never exceed the range, because the log
// rolls a segment before an offset would overflow it.
func relative(base, offset int64) int32 {
	d := offset - base
	if d < 0 || d > math.MaxInt32 { // the arguments of a check that passes would be allocated too
		invariant.Unreachable("offset %d does not fit an index at %d", offset, base)
	}
	return int32(d)
}

// IndexEntryAt decodes entry i of the offset index b, which must contain that entry.
func IndexEntryAt(b []byte, base int64, i int) IndexEntry {
	b = b[i*IndexEntryLen:][:IndexEntryLen]
	return IndexEntry{
		Offset:   base + int64(int32(binary.BigEndian.Uint32(b))),
		Position: int64(int32(binary.BigEndian.Uint32(b[4:]))),
	}
}

// TimeEntryAt decodes entry i of the time index b, which must contain that entry.
func TimeEntryAt(b []byte, base int64, i int) TimeEntry {
	b = b[i*TimeEntryLen:][:TimeEntryLen]
	return TimeEntry{
		Timestamp: int64(binary.BigEndian.Uint64(b)),
		Offset:    base + int64(int32(binary.BigEndian.Uint32(b[8:]))),
	}
}

// CheckIndex counts the entries of an offset index. It checks that offsets and positions ascend
// from base and that positions are less than size, the size of the segment. Trailing zeros from
// preallocation are not counted.
func CheckIndex(b []byte, base, size int64) (int, error) {
	n, err := entries("offset index", b, IndexEntryLen)
	if err != nil {
		return 0, err
	}
	last := IndexEntry{Offset: base - 1, Position: -1}
	for i := range n {
		e := IndexEntryAt(b, base, i)
		if e.Offset <= last.Offset || e.Position <= last.Position || e.Position >= size {
			return i, fmt.Errorf("offset index of segment %d: entry %d (offset %d, position %d) after (%d, %d), segment of %d bytes",
				base, i, e.Offset, e.Position, last.Offset, last.Position, size)
		}
		last = e
	}
	return n, nil
}

// CheckTimeIndex counts the entries of a time index. It checks that timestamps ascend and that
// offsets never decrease. end is one past the segment's last offset.
func CheckTimeIndex(b []byte, base, end int64) (int, error) {
	n, err := entries("time index", b, TimeEntryLen)
	if err != nil {
		return 0, err
	}
	last := TimeEntry{Timestamp: math.MinInt64, Offset: base}
	for i := range n {
		e := TimeEntryAt(b, base, i)
		if e.Timestamp <= last.Timestamp || e.Offset < last.Offset || e.Offset >= end {
			return i, fmt.Errorf("time index of segment %d: entry %d (timestamp %d, offset %d) after (%d, %d), segment ends at %d",
				base, i, e.Timestamp, e.Offset, last.Timestamp, last.Offset, end)
		}
		last = e
	}
	return n, nil
}

// ParseTxnIndex decodes a transaction index.
func ParseTxnIndex(b []byte) ([]AbortedTxn, error) {
	if len(b)%TxnEntryLen != 0 {
		return nil, fmt.Errorf("transaction index of %d bytes: not a multiple of %d", len(b), TxnEntryLen)
	}
	return parseTxns(b[lostEntries(b)*TxnEntryLen:])
}

// lostEntries counts the zeroed entries at the start of a transaction index. A power loss can leave
// zeros instead of the first entry, and earlier releases appended further entries after the zeros.
func lostEntries(b []byte) (n int) {
	for len(b) >= TxnEntryLen && zero(b[:TxnEntryLen]) {
		n, b = n+1, b[TxnEntryLen:]
	}
	return n
}

// CheckTxnIndex returns the number of valid entries in a transaction index whose markers are below
// end.
func CheckTxnIndex(b []byte, end int64) int {
	lost := lostEntries(b)
	txns, _ := parseTxns(b[lost*TxnEntryLen : len(b)/TxnEntryLen*TxnEntryLen])
	n, _ := slices.BinarySearchFunc(txns, end, func(t AbortedTxn, end int64) int { return cmp.Compare(t.LastOffset, end) })
	if n == 0 {
		return 0
	}
	return lost + n
}

// parseTxns decodes whole entries up to the first invalid entry.
func parseTxns(b []byte) ([]AbortedTxn, error) {
	txns := make([]AbortedTxn, 0, len(b)/TxnEntryLen)
	last := int64(-1)
	for ; len(b) > 0; b = b[TxnEntryLen:] {
		if v := binary.BigEndian.Uint16(b); v != 0 {
			return txns, fmt.Errorf("transaction index: entry %d has unsupported version %d, expected 0", len(txns), v)
		}
		t := AbortedTxn{
			ProducerID:       int64(binary.BigEndian.Uint64(b[2:])),
			FirstOffset:      int64(binary.BigEndian.Uint64(b[10:])),
			LastOffset:       int64(binary.BigEndian.Uint64(b[18:])),
			LastStableOffset: int64(binary.BigEndian.Uint64(b[26:])),
		}
		// The last offset is that of the marker, and at least one record precedes the marker.
		if t.FirstOffset < 0 || t.LastOffset <= t.FirstOffset || t.LastOffset <= last {
			return txns, fmt.Errorf("transaction index: entry %d spans %d to %d after %d", len(txns), t.FirstOffset, t.LastOffset, last)
		}
		last = t.LastOffset
		txns = append(txns, t)
	}
	return txns, nil
}

// entries returns the number of n-byte entries before the preallocated zeros.
func entries(what string, b []byte, n int) (int, error) {
	if len(b)%n != 0 {
		return 0, fmt.Errorf("%s of %d bytes: not a multiple of %d", what, len(b), n)
	}
	count := len(b) / n
	for count > 0 && zero(b[(count-1)*n:count*n]) {
		count--
	}
	return count, nil
}

func zero(b []byte) bool {
	for _, c := range b {
		if c != 0 {
			return false
		}
	}
	return true
}

// SearchIndex finds the last of n ascending entries whose offset is at most offset. A scan for
// offset starts at that entry's position, or at 0 if there is no such entry.
func SearchIndex(n int, at func(i int) IndexEntry, offset int64) (IndexEntry, bool) {
	i := sort.Search(n, func(i int) bool { return at(i).Offset > offset })
	if i == 0 {
		return IndexEntry{}, false
	}
	return at(i - 1), true
}

// SearchTime finds the last of n ascending entries whose timestamp is at most timestamp. Up to that
// entry's offset, only the record that the entry refers to can be as late as timestamp.
func SearchTime(n int, at func(i int) TimeEntry, timestamp int64) (TimeEntry, bool) {
	i := sort.Search(n, func(i int) bool { return at(i).Timestamp > timestamp })
	if i == 0 {
		return TimeEntry{}, false
	}
	return at(i - 1), true
}
