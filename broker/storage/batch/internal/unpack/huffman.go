package unpack

import "math/bits"

const (
	codeBitsMax = 15
	symbolsMax  = 288
)

// huffman is a canonical Huffman code of the deflate format.
type huffman struct {
	// A code of n bits, padded with zeros to codeBitsMax bits, is below limit[n] and not below
	// limit[n-1].
	limit [codeBitsMax + 1]int32
	// The symbols with codes of n bits are sorted[start[n]:start[n+1]], in increasing order.
	start  [codeBitsMax + 2]uint16
	sorted [symbolsMax]uint16
	// codes holds the code of each symbol in the order of the stream, with its first bit lowest.
	codes [symbolsMax]uint16
}

// init builds the code from the code length of each symbol. It reports whether the code is complete,
// which means that every series of bits starts with exactly one code.
func (h *huffman) init(lengths []uint8) bool {
	var count, at, next [codeBitsMax + 1]uint16
	for _, n := range lengths {
		count[n&codeBitsMax]++
	}
	for n := 1; n <= codeBitsMax; n++ {
		at[n], next[n] = h.start[n], uint16(h.limit[n-1]>>(codeBitsMax-n))
		h.start[n+1] = h.start[n] + count[n]
		h.limit[n] = h.limit[n-1] + int32(count[n])<<(codeBitsMax-n)
	}
	for symbol, n := range lengths {
		if n &= codeBitsMax; n != 0 {
			h.sorted[at[n]], h.codes[symbol] = uint16(symbol), bits.Reverse16(next[n])>>(16-n)
			at[n]++
			next[n]++
		}
	}
	return h.limit[codeBitsMax] == 1<<codeBitsMax
}

// ofLength returns the symbols whose codes have n bits.
func (h *huffman) ofLength(n int) []uint16 { return h.sorted[h.start[n]:h.start[n+1]] }

// decode returns the symbol in the lowest bits of b, and the length of its code. If an incomplete
// code has no such symbol, it returns symbolsMax.
func (h *huffman) decode(b uint64) (symbol, n int) {
	code := int32(bits.Reverse16(uint16(b)) >> 1)
	for n = 1; n <= codeBitsMax; n++ {
		if code < h.limit[n] {
			return int(h.sorted[int32(h.start[n])+(code-h.limit[n-1])>>(codeBitsMax-n)]), n
		}
	}
	return symbolsMax, 0
}
