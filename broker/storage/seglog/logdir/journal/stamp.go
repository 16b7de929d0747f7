package journal

import (
	"encoding/binary"

	"github.com/moldau/moldau/broker/kafka"
)

// A page that does not start with a header starts with a stamp:
//
//	│ generation u64 │ position u32 │ crc u32 │
//
// Every page thus proves which use of the block wrote it, and a block can be reused without erasing it.
// The pages of a new block have generation 0.
const (
	stampLen       = 16
	pagePayloadLen = PageBytes - stampLen
)

func putStamp(b []byte, generation uint64, position int64) {
	be := binary.BigEndian
	be.PutUint64(b, generation)
	be.PutUint32(b[8:], uint32(position))
	be.PutUint32(b[12:], Castagnoli(b[:12]))
}

// parseStamp decodes the stamp at position. The checksum of zeros is not zero, so a lost page has no stamp.
func parseStamp(b []byte, position int64) (generation uint64, ok bool) {
	be := binary.BigEndian
	return be.Uint64(b), int64(be.Uint32(b[8:])) == position && be.Uint32(b[12:]) == Castagnoli(b[:12])
}

// stampedLen returns the space that the first n bytes of a commit take together with their stamps.
func stampedLen(n int64) int64 {
	if n <= PageBytes {
		return n
	}
	return n + (n-PageBytes+pagePayloadLen-1)/pagePayloadLen*stampLen
}

// removeStamps compacts the first bytes of a commit in place.
func removeStamps(b []byte) []byte {
	n := min(len(b), PageBytes)
	for at := PageBytes; at < len(b); at += PageBytes {
		n += copy(b[n:], b[at+stampLen:min(at+PageBytes, len(b))])
	}
	return b[:n]
}

// Span returns the space that a commit of n bytes takes in a block.
func Span(n int64) int64 { return Pages(stampedLen(n)) }

// Capacity returns how many bytes of commits are certain to fit into n bytes of a block.
func Capacity(n int64) int64 { return n / PageBytes * pagePayloadLen }

// Blank fills pages with the contents of an empty block at the given position. Only the first page of
// the block shows its generation.
func Blank(pages []byte, position int64, generation uint64) {
	clear(pages)
	for at := 0; at < len(pages); at += PageBytes {
		putStamp(pages[at:], 0, position+int64(at))
	}
	if position == 0 {
		h := Head{Kind: KindBlank, Generation: generation}
		h.Put(pages)
	}
}

// Builder encodes one commit: first the list, and then the body.
type Builder struct {
	head    Head
	pages   []byte
	end     int // of the bytes in pages
	listEnd int
	scratch [EntryHeadLen]byte
}

// Begin starts a commit at the given position of a block. pages must have room for all of it: see Span.
func (b *Builder) Begin(pages []byte, generation, sequence uint64, position int64) {
	b.head = Head{Kind: KindCommit, Generation: generation, Sequence: sequence, Position: uint32(position)}
	b.pages, b.end, b.listEnd = pages, HeadLen, HeadLen
}

// List adds a partition to the list.
func (b *Builder) List(id kafka.TopicPartition) {
	b.put(AppendID(b.scratch[:0], id))
	b.head.Count++
	b.listEnd = b.end
}

// Entry adds an append to the partition with the given index in the list.
func (b *Builder) Entry(index int, e *Entry) {
	b.Items(appendEntryHead(b.scratch[:0], index, e))
	b.Items(e.Data.Bytes)
}

// Items adds encoded items to the body.
func (b *Builder) Items(items []byte) {
	b.put(items)
	b.head.BodyLen += uint32(len(items))
}

func (b *Builder) put(p []byte) {
	for len(p) > 0 {
		if b.end%PageBytes == 0 {
			putStamp(b.pages[b.end:], b.head.Generation, int64(b.head.Position)+int64(b.end))
			b.end += stampLen
		}
		n := copy(b.pages[b.end:Pages(int64(b.end))], p)
		b.end, p = b.end+n, p[n:]
	}
}

// Finish returns the pages of the commit.
func (b *Builder) Finish() []byte {
	pages := b.pages[:Pages(int64(b.end))]
	b.pages = nil
	clear(pages[b.end:])
	b.head.ListCRC, b.head.BodyCRC = Castagnoli(pages[HeadLen:b.listEnd]), Castagnoli(pages[b.listEnd:b.end])
	b.head.Put(pages)
	return pages
}
