package journal

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/storage/buffer"
	"github.com/moldau/moldau/disk/vfs"
)

// Journal blocks are fixed-size files that are reused. Each use has its own generation, and the
// sequence numbers of commits only increase. All numbers are big-endian.
//
//	block:  │ commit │ commit │ ... │ pages of earlier generations │
//
//	commit (starts on a page boundary, takes whole pages):
//	┌───────┬─────────┬──────┬────────────┬──────────┬──────────┬───────┬──────────┬─────────┬─────────┬──────────┐
//	│ magic │ version │ kind │ generation │ sequence │ position │ count │ list crc │ body    │ body    │ head crc │
//	│ u32   │ u16     │ u16  │ u64        │ u64      │ u32      │ u32   │ u32      │ len u32 │ crc u32 │ u32      │
//	├───────┴─────────┴──────┴────────────┴──────────┴──────────┴───────┴──────────┴─────────┴─────────┴──────────┤
//	│ list: count × { topic id 16, partition i32 }: the partitions of the entries, cuts and log starts            │
//	├─────────────────────────────────────────────────────────────────────────────────────────────────────────────┤
//	│ body: items, each a kind u8 and                                                                             │
//	│   1 entry      list index u32, segment i64, position i64, first offset i64, last offset i64, len u32, bytes │
//	│   2 cut        list index u32, offset i64                                                                   │
//	│   3 log start  list index u32, offset i64                                                                   │
//	│   4 mark       topic id 16, partition i32, S i64                                                            │
//	└─────────────────────────────────────────────────────────────────────────────────────────────────────────────┘
//
// Every further page of a commit starts with a stamp, which the checksums of the list and the body
// include: see stamp.go. A header fits into one sector, which a disk writes atomically. A block is
// empty if its first page is blank (a header of kind 2) or holds a commit that moldau.marks declares
// done.
//
// Version 1 has no stamps. Instead, every page is blanked before each use of the block.
const (
	// FilePrefix is the prefix of the block files.
	FilePrefix = "moldau.journal-"
	// PageBytes is the unit of the journal's layout.
	PageBytes = 4096

	magic = 0x4d4f4c4a // "MOLJ"

	versionUnstamped = 1
	version          = 2

	HeadLen       = 48
	ListEntryLen  = 20
	EntryHeadLen  = 1 + 4 + 8 + 8 + 8 + 8 + 4
	OffsetItemLen = 1 + 4 + 8
	MarkItemLen   = 1 + 16 + 4 + 8
)

type pageKind uint16

const (
	KindCommit pageKind = 1
	KindBlank  pageKind = 2
)

type itemKind uint8

const (
	ItemEntry    itemKind = 1
	ItemCut      itemKind = 2
	ItemLogStart itemKind = 3
	ItemMark     itemKind = 4
)

// Head is the header of a commit or of a blank page.
type Head struct {
	Kind       pageKind
	Generation uint64
	Sequence   uint64
	Position   uint32
	Count      uint32
	ListCRC    uint32
	BodyLen    uint32
	BodyCRC    uint32

	unstamped bool // the block has version 1
}

// Castagnoli returns the CRC-32C of b. The standard library caches the table.
func Castagnoli(b []byte) uint32 { return crc32.Checksum(b, crc32.MakeTable(crc32.Castagnoli)) }

// Put writes h into b, which has HeadLen bytes.
func (h *Head) Put(b []byte) {
	be := binary.BigEndian
	be.PutUint32(b[0:], magic)
	be.PutUint16(b[4:], version)
	be.PutUint16(b[6:], uint16(h.Kind))
	be.PutUint64(b[8:], h.Generation)
	be.PutUint64(b[16:], h.Sequence)
	be.PutUint32(b[24:], h.Position)
	be.PutUint32(b[28:], h.Count)
	be.PutUint32(b[32:], h.ListCRC)
	be.PutUint32(b[36:], h.BodyLen)
	be.PutUint32(b[40:], h.BodyCRC)
	be.PutUint32(b[44:], Castagnoli(b[:44]))
}

// errNoHead means that the bytes are not a journal header.
var errNoHead = errors.New("not a journal page header")

// ErrVersion means that a newer version wrote the journal.
var ErrVersion = errors.New("unsupported journal version")

// ErrFull means that the writer had no room for a commit, and that recovery will not find that commit.
var ErrFull = fmt.Errorf("the journal is full: %w", vfs.ErrNoSpace)

// ParseHead decodes the header at position. The header's Position field must match.
func ParseHead(b []byte, position int64) (Head, error) {
	be := binary.BigEndian
	if len(b) < HeadLen || be.Uint32(b) != magic || be.Uint32(b[44:]) != Castagnoli(b[:44]) {
		return Head{}, errNoHead
	}
	v := be.Uint16(b[4:])
	if v != version && v != versionUnstamped {
		return Head{}, fmt.Errorf("%w: %d, expected %d", ErrVersion, v, version)
	}
	h := Head{
		Kind: pageKind(be.Uint16(b[6:])), Generation: be.Uint64(b[8:]), Sequence: be.Uint64(b[16:]),
		Position: be.Uint32(b[24:]), Count: be.Uint32(b[28:]), ListCRC: be.Uint32(b[32:]),
		BodyLen: be.Uint32(b[36:]), BodyCRC: be.Uint32(b[40:]), unstamped: v == versionUnstamped,
	}
	if int64(h.Position) != position || h.Kind != KindCommit && h.Kind != KindBlank {
		return Head{}, errNoHead
	}
	return h, nil
}

// Size returns the length of the commit in bytes, rounded up to whole pages.
func (h *Head) Size() int64 {
	_, end := h.ends()
	return Pages(end)
}

// ends returns where the list and the body end, relative to the start of the commit.
func (h *Head) ends() (list, body int64) {
	list = HeadLen + int64(h.Count)*ListEntryLen
	body = list + int64(h.BodyLen)
	if h.unstamped {
		return list, body
	}
	return stampedLen(list), stampedLen(body)
}

// Pages rounds up to whole pages.
func Pages(n int64) int64 { return (n + PageBytes - 1) / PageBytes * PageBytes }

// AppendID appends a topic id and partition number.
func AppendID(b []byte, id kafka.TopicPartition) []byte {
	b = append(b, id.Topic[:]...)
	return binary.BigEndian.AppendUint32(b, uint32(id.Partition))
}

func idAt(b []byte) (id kafka.TopicPartition) {
	copy(id.Topic[:], b)
	id.Partition = int32(binary.BigEndian.Uint32(b[16:]))
	return id
}

// Entry is one append in a journal commit.
type Entry struct {
	Segment, Position, First, Last int64
	Data                           buffer.Slice
}

func AppendEntry(b []byte, index int, e *Entry) []byte {
	return append(appendEntryHead(b, index, e), e.Data.Bytes...)
}

func appendEntryHead(b []byte, index int, e *Entry) []byte {
	b = append(b, byte(ItemEntry))
	b = binary.BigEndian.AppendUint32(b, uint32(index))
	b = binary.BigEndian.AppendUint64(b, uint64(e.Segment))
	b = binary.BigEndian.AppendUint64(b, uint64(e.Position))
	b = binary.BigEndian.AppendUint64(b, uint64(e.First))
	b = binary.BigEndian.AppendUint64(b, uint64(e.Last))
	return binary.BigEndian.AppendUint32(b, uint32(len(e.Data.Bytes)))
}

func AppendOffsetItem(b []byte, kind itemKind, index int, offset int64) []byte {
	b = append(b, byte(kind))
	b = binary.BigEndian.AppendUint32(b, uint32(index))
	return binary.BigEndian.AppendUint64(b, uint64(offset))
}

func AppendMark(b []byte, id kafka.TopicPartition, s int64) []byte {
	b = AppendID(append(b, byte(ItemMark)), id)
	return binary.BigEndian.AppendUint64(b, uint64(s))
}

// Item is a decoded item. Data aliases the block.
type Item struct {
	Kind                           itemKind
	id                             kafka.TopicPartition
	Segment, Position, First, Last int64
	Offset                         int64 // of a truncation, a log start or a mark
	Data                           []byte
	Sequence                       uint64
}

// parseList decodes a commit's partition list. b holds exactly the list's entries.
func parseList(b []byte) []kafka.TopicPartition {
	ids := make([]kafka.TopicPartition, 0, len(b)/ListEntryLen)
	for ; len(b) >= ListEntryLen; b = b[ListEntryLen:] {
		ids = append(ids, idAt(b))
	}
	return ids
}

// ParseBody decodes the items of a commit with valid checksums. An error therefore means a bug in
// the writer.
func ParseBody(b []byte, ids []kafka.TopicPartition, sequence uint64, take func(Item)) error {
	be := binary.BigEndian
	for len(b) > 0 {
		it := Item{Kind: itemKind(b[0]), Sequence: sequence}
		need := OffsetItemLen
		switch it.Kind {
		case ItemEntry:
			need = EntryHeadLen
		case ItemMark:
			need = MarkItemLen
		case ItemCut, ItemLogStart:
		default:
			return fmt.Errorf("journal commit %d: item of unknown kind %d", sequence, b[0])
		}
		if len(b) < need {
			return fmt.Errorf("journal commit %d: item of %d bytes, %d are left", sequence, need, len(b))
		}
		if it.Kind == ItemMark {
			it.id, it.Offset = idAt(b[1:]), int64(be.Uint64(b[21:]))
			b = b[need:]
			take(it)
			continue
		}
		index := be.Uint32(b[1:])
		if int64(index) >= int64(len(ids)) {
			return fmt.Errorf("journal commit %d: item of partition %d of %d", sequence, index, len(ids))
		}
		it.id = ids[index]
		if it.Kind != ItemEntry {
			it.Offset = int64(be.Uint64(b[5:]))
			b = b[need:]
			take(it)
			continue
		}
		it.Segment, it.Position = int64(be.Uint64(b[5:])), int64(be.Uint64(b[13:]))
		it.First, it.Last = int64(be.Uint64(b[21:])), int64(be.Uint64(b[29:]))
		n := int64(be.Uint32(b[37:]))
		b = b[need:]
		if n > int64(len(b)) || it.Segment < 0 || it.Position < 0 || it.First < it.Segment || it.Last < it.First {
			return fmt.Errorf("journal commit %d: entry of %d bytes at offsets %d to %d of segment %d", sequence, n, it.First, it.Last, it.Segment)
		}
		it.Data = b[:n:n]
		b = b[n:]
		take(it)
	}
	return nil
}
