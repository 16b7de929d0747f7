package unpack

import (
	"encoding/binary"
	"hash/crc32"
)

const (
	gzipHeaderLen  = 10
	gzipTrailerLen = 8
	// gzipStart is the magic number, the method deflate, and no flags.
	gzipStart = "\x1f\x8b\x08\x00"
	// wideInputMin is the remaining input, in bytes, from which the widest main table pays for its
	// construction. A shorter input gets narrowBits.
	wideInputMin = 8 << 10
	narrowBits   = 10
	// A stream may have freeBlocks compressed blocks, and one more for each blockBytesMin of input.
	// This limits the time spent on building tables.
	freeBlocks    = 3
	blockBytesMin = 256
)

// Inflater decompresses gzip streams. The zero value is ready for use by one goroutine at a time.
type Inflater struct {
	fast           fastLoop // nil until the first use
	tables         tables
	main, distance huffman
	items          [endOfBlock + entryLengthMax]item
}

// fastLoop decodes symbols at bit pos of src into dst[d:], and returns the new values of d and pos.
type fastLoop func(t *tables, dst, src []byte, d, pos int) (int, int)

// inflation is the state of one call.
type inflation struct {
	dst, src []byte
	d        int // bytes written
	pos      int // bits read
}

// Gzip decompresses src, verifies its checksum and size, and returns the size. It supports what
// producers send, which is one member without optional header fields.
//
// Gzip returns false if src is invalid, does not fit in dst, or is unusual in any way. The caller must
// then use a complete decoder.
func (z *Inflater) Gzip(dst, src []byte) (int, bool) {
	if len(src) < gzipHeaderLen+gzipTrailerLen || string(src[:len(gzipStart)]) != gzipStart {
		return 0, false
	}
	f := inflation{dst: dst, src: src, pos: 8 * gzipHeaderLen}
	if !z.inflate(&f) || (f.pos+7)/8 != len(src)-gzipTrailerLen {
		return 0, false
	}
	trailer := binary.LittleEndian.Uint64(src[len(src)-gzipTrailerLen:])
	return f.d, trailer == uint64(f.d)<<32|uint64(crc32.ChecksumIEEE(dst[:f.d]))
}

// peek returns at least the next 57 bits. A valid stream always has them, because the trailer follows
// the last block.
func (f *inflation) peek() (uint64, bool) {
	if f.pos>>3 > len(f.src)-8 {
		return 0, false
	}
	return binary.LittleEndian.Uint64(f.src[f.pos>>3:]) >> (f.pos & 7), true
}

// low returns the lowest n bits of b.
func low(b uint64, n int) int { return int(b & (1<<n - 1)) }

// inflate decodes all blocks.
func (z *Inflater) inflate(f *inflation) bool {
	const stored, fixed, dynamic = 0, 1, 2
	if z.fast == nil {
		z.fast = inflateLoop()
	}
	for blocks := 0; blocks <= freeBlocks+f.pos/8/blockBytesMin; {
		b, ok := f.peek()
		if !ok {
			return false
		}
		f.pos += 3
		switch b >> 1 & 3 {
		case stored:
			ok = f.stored()
		case fixed:
			blocks++
			ok = z.fixedCodes(f) && z.symbols(f)
		case dynamic:
			blocks++
			ok = z.dynamicCodes(f) && z.symbols(f)
		default:
			return false
		}
		if last := b&1 != 0; last || !ok {
			return ok
		}
	}
	return false
}

// stored copies an uncompressed block.
func (f *inflation) stored() bool {
	f.pos = (f.pos + 7) &^ 7
	b, ok := f.peek()
	n, s := low(b, 16), f.pos/8+4
	if !ok || n != low(^b>>16, 16) || n > len(f.src)-s || n > len(f.dst)-f.d {
		return false
	}
	f.d += copy(f.dst[f.d:], f.src[s:s+n])
	f.pos = 8 * (s + n)
	return true
}

// fixedCodes selects the codes that the format defines.
func (z *Inflater) fixedCodes(f *inflation) bool {
	var lengths [symbolsMax + 32]uint8
	i := 0
	for _, run := range [...]struct{ end, bits int }{{144, 8}, {256, 9}, {280, 7}, {symbolsMax, 8}, {len(lengths), 5}} {
		for ; i < run.end; i++ {
			lengths[i] = uint8(run.bits)
		}
	}
	return z.useCodes(f, lengths[:symbolsMax], lengths[symbolsMax:])
}

// dynamicCodes reads the codes at the start of a block.
func (z *Inflater) dynamicCodes(f *inflation) bool {
	b, ok := f.peek()
	mains, distances, sent := firstLength+low(b, 5), 1+low(b>>5, 5), 4+low(b>>10, 4)
	if !ok || mains > firstLength+lengthSymbols || distances > distanceSymbols {
		return false
	}
	f.pos += 14
	if b, ok = f.peek(); !ok {
		return false
	}
	order := [...]uint8{16, 17, 18, 0, 8, 7, 9, 6, 10, 5, 11, 4, 12, 3, 13, 2, 14, 1, 15}
	var header [len(order)]uint8
	for i, symbol := range order[:sent] {
		header[symbol] = uint8(b >> (3 * i) & 7)
	}
	f.pos += 3 * sent
	var lengths [firstLength + lengthSymbols + distanceSymbols]uint8
	return z.main.init(header[:]) && f.codeLengths(&z.main, lengths[:mains+distances]) &&
		z.useCodes(f, lengths[:mains], lengths[mains:mains+distances])
}

// codeLengths fills lengths with the run-length encoded values of the complete code h.
func (f *inflation) codeLengths(h *huffman, lengths []uint8) bool {
	const repeat, fewZeros, manyZeros = 16, 17, 18
	for i := 0; i < len(lengths); {
		b, ok := f.peek()
		symbol, n := h.decode(b)
		value, count, extra := uint8(symbol), 1, 0
		switch {
		case !ok, symbol == repeat && i == 0:
			return false
		case symbol == repeat:
			value, count, extra = lengths[i-1], 3, 2
		case symbol == fewZeros:
			value, count, extra = 0, 3, 3
		case symbol == manyZeros:
			value, count, extra = 0, 11, 7
		}
		f.pos += n + extra
		end := i + count + low(b>>n, extra)
		if end > len(lengths) {
			return false
		}
		for ; i < end; i++ {
			lengths[i] = value
		}
	}
	return true
}

// useCodes checks the codes of a block and builds their tables. As in zlib, the distance code may be
// incomplete only if it is empty or has a single code of one bit.
func (z *Inflater) useCodes(f *inflation, main, distance []uint8) bool {
	if main[endOfBlock] == 0 || !z.main.init(main) {
		return false
	}
	if !z.distance.init(distance) {
		if used := int(z.distance.start[codeBitsMax+1]); used > 1 || used != len(z.distance.ofLength(1)) {
			return false
		}
	}
	width := mainBitsMax
	if len(f.src)-f.pos/8 < wideInputMin {
		width = narrowBits
	}
	z.buildMain(main, width)
	z.buildDistances()
	return true
}

// symbols decodes the symbols of a block, including its end.
func (z *Inflater) symbols(f *inflation) bool {
	for {
		f.d, f.pos = z.fast(&z.tables, f.dst, f.src, f.d, f.pos)
		b, ok := f.peek()
		symbol, n := z.main.decode(b)
		f.pos += n
		switch {
		case !ok, symbol >= firstLength+lengthSymbols, symbol < endOfBlock && f.d == len(f.dst):
			return false
		case symbol == endOfBlock:
			return true
		case symbol < endOfBlock:
			f.dst[f.d] = byte(symbol)
			f.d++
		case !z.match(f, symbol, b>>n):
			return false
		}
	}
}

// match copies the match of a length symbol. b holds the bits that follow the symbol.
func (z *Inflater) match(f *inflation, symbol int, b uint64) bool {
	length, lengthBits := lengthOf(symbol - firstLength)
	length += low(b, lengthBits)
	b >>= lengthBits
	symbol, n := z.distance.decode(b)
	if symbol >= distanceSymbols {
		return false
	}
	distance, extra := distanceOf(symbol)
	ok := copyMatch(f.dst, f.d, distance+low(b>>n, extra), length)
	f.d += length
	f.pos += lengthBits + n + extra
	return ok
}

// inflatePortable is the fast loop of deflate in Go.
func inflatePortable(t *tables, dst, src []byte, d, pos int) (int, int) {
	for pos>>3 <= len(src)-8 && d <= len(dst)-2 {
		b := binary.LittleEndian.Uint64(src[pos>>3:]) >> (pos & 7)
		e := t.main[b&t.mainMask%uint64(len(t.main))]
		if e&careful == careful {
			break
		}
		binary.LittleEndian.PutUint16(dst[d:], uint16(e>>8))
		at, used, length := d+int(e>>6&3), e&63, int(e>>24)
		if length != 0 {
			b >>= used
			e = t.distance[b%uint64(len(t.distance))]
			if !copyMatch(dst, at, int(e>>16)+low(b, int(e&63))>>(e>>8&63), length) {
				break
			}
			used += e & 63
		}
		d, pos = at+length, pos+int(used)
	}
	return d, pos
}
