package raftmeta

import (
	"encoding/binary"
	"fmt"
)

// The format of a Raft entry's data, big endian:
//
//	format u8 | term u64 | base offset i64 | one record batch of __cluster_metadata
//
// The entry includes the term because Raft's Apply does not take one. An entry that the same leader
// proposed in an earlier term must be ignored.
const (
	entryFormat    = 1
	entryHeaderLen = 1 + 8 + 8
)

// Entry is the data of one Raft entry.
type Entry struct {
	Term       uint64
	BaseOffset int64
	Batch      []byte // a record batch v2
}

// AppendEntry appends an entry's header to dst. The caller appends the batch.
func AppendEntry(dst []byte, term uint64, baseOffset int64) []byte {
	dst = append(dst, entryFormat)
	dst = binary.BigEndian.AppendUint64(dst, term)
	return binary.BigEndian.AppendUint64(dst, uint64(baseOffset))
}

// ParseEntry decodes an entry. Its batch aliases b.
func ParseEntry(b []byte) (e Entry, err error) {
	if len(b) < entryHeaderLen {
		return e, fmt.Errorf("metadata entry of %d bytes: %w", len(b), ErrDamaged)
	}
	if b[0] != entryFormat {
		return e, fmt.Errorf("metadata entry has format %d, but this binary supports %d: %w", b[0], entryFormat, ErrNewerFormat)
	}
	e.Term = binary.BigEndian.Uint64(b[1:])
	e.BaseOffset = int64(binary.BigEndian.Uint64(b[9:]))
	e.Batch = b[entryHeaderLen:]
	return e, nil
}
