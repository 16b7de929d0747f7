package engine

import "encoding/binary"

// Entry is a key-value pair. In a list of changes, a nil value deletes the key.
type Entry struct{ Key, Value []byte }

// The size of a new block follows the size of the data within these limits. A larger entry has its own
// block.
const blockBytesMin, blockBytesMax = 256, 64 << 10

// packed holds entries in blocks of bytes, so the garbage collector does not visit each entry. It never
// overwrites a key or a value, because readers keep them.
//
//	entry: 1 if it is in use | length of the key | length of the value | key | value
type packed struct {
	blocks  []block
	unused  []uint32 // the positions of released blocks
	sparse  []uint32 // the positions of the blocks that tidy will release
	current uint32
	len     int // the number of entries
	bytes   int // the size of their keys and values
}

type block struct {
	data   []byte
	live   int // the bytes of the entries in use
	sparse bool
}

// ref is the position of an entry.
type ref struct{ block, offset uint32 }

func (p *packed) add(key, value []byte) ref {
	size := 1 + 2*binary.MaxVarintLen32 + len(key) + len(value)
	if len(p.blocks) == 0 || size > cap(p.blocks[p.current].data)-len(p.blocks[p.current].data) {
		p.grow(size)
	}
	b := &p.blocks[p.current]
	at := len(b.data)
	header := binary.AppendUvarint(binary.AppendUvarint(append(b.data, 1), uint64(len(key))), uint64(len(value)))
	b.data = append(append(header, key...), value...)
	b.live += len(b.data) - at
	p.len, p.bytes = p.len+1, p.bytes+len(key)+len(value)
	return ref{p.current, uint32(at)}
}

// grow starts a block of at least the given size.
func (p *packed) grow(size int) {
	previous := p.current
	if n := len(p.unused); n > 0 {
		p.current, p.unused = p.unused[n-1], p.unused[:n-1]
	} else {
		p.current, p.blocks = uint32(len(p.blocks)), append(p.blocks, block{})
	}
	p.blocks[p.current] = block{data: make([]byte, 0, max(size, min(max(p.bytes, blockBytesMin), blockBytesMax)))}
	p.check(previous)
}

// read returns an entry, and the offset after it.
func (p *packed) read(r ref) (e Entry, end int) {
	data, at := p.blocks[r.block].data, int(r.offset)+1
	keyLen, n := binary.Uvarint(data[at:])
	valueLen, m := binary.Uvarint(data[at+n:])
	at += n + m
	middle := at + int(keyLen)
	end = middle + int(valueLen)
	return Entry{data[at:middle:middle], data[middle:end:end]}, end
}

func (p *packed) entry(r ref) Entry {
	e, _ := p.read(r)
	return e
}

func (p *packed) free(r ref) {
	e, end := p.read(r)
	b := &p.blocks[r.block]
	b.data[r.offset], b.live = 0, b.live-(end-int(r.offset))
	p.len, p.bytes = p.len-1, p.bytes-len(e.Key)-len(e.Value)
	p.check(r.block)
}

// check marks a block as sparse if less than half of its data is in use.
func (p *packed) check(position uint32) {
	if b := &p.blocks[position]; !b.sparse && position != p.current && 2*b.live < len(b.data) {
		b.sparse, p.sparse = true, append(p.sparse, position)
	}
}

// tidy releases the sparse blocks. It passes their remaining entries to put, which must free them and add
// them again.
func (p *packed) tidy(put func(key, value []byte)) {
	for len(p.sparse) > 0 {
		r := ref{block: p.sparse[len(p.sparse)-1]}
		p.sparse = p.sparse[:len(p.sparse)-1]
		for p.blocks[r.block].live > 0 {
			e, end := p.read(r)
			if p.blocks[r.block].data[r.offset] != 0 {
				put(e.Key, e.Value)
			}
			r.offset = uint32(end)
		}
		p.blocks[r.block], p.unused = block{}, append(p.unused, r.block)
	}
}
