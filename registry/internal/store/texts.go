package store

import "strings"

const (
	// blockBytes is the size of a block that several texts share.
	blockBytes = 256 << 10
	// sharedBytesMax is the size of the largest text that shares a block. It limits the unused
	// space at the end of a block.
	sharedBytesMax = blockBytes / 16
)

// texts stores many strings in a few large blocks. The bytes of a string never change, so get does
// not copy.
type texts struct {
	blocks  []*strings.Builder
	shared  uint32 // the block that receives the next short text
	added   int    // bytes
	dropped int    // bytes released by a row; another row may still use them
}

// span is the location of a string in texts.
type span struct{ block, at, length uint32 }

func (t *texts) get(s span) string { return t.blocks[s.block].String()[s.at:][:s.length] }

func (t *texts) add(text string) span {
	if len(t.blocks) == 0 || len(text) <= sharedBytesMax && t.blocks[t.shared].Len()+len(text) > blockBytes {
		t.shared = t.newBlock(blockBytes)
	}
	block := t.shared
	if len(text) > sharedBytesMax {
		block = t.newBlock(len(text))
	}
	s := span{block, uint32(t.blocks[block].Len()), uint32(len(text))}
	t.blocks[block].WriteString(text)
	t.added += len(text)
	return s
}

func (t *texts) newBlock(bytes int) uint32 {
	b := &strings.Builder{}
	b.Grow(bytes)
	t.blocks = append(t.blocks, b)
	return uint32(len(t.blocks) - 1)
}

// mostlyDropped reports whether enough text has been dropped to make repacking worthwhile.
func (t *texts) mostlyDropped() bool { return t.dropped > blockBytes && t.dropped > t.added/2 }
