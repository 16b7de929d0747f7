package unpack

// The symbols of deflate's two codes.
const (
	endOfBlock      = 256
	firstLength     = 257
	lengthSymbols   = 29
	distanceSymbols = 30
)

// lengthOf returns the smallest match length of a length symbol, counted from firstLength, and the
// number of its extra bits.
func lengthOf(i int) (base, extra int) {
	switch {
	case i < 8:
		return 3 + i, 0
	case i == lengthSymbols-1:
		return 258, 0
	}
	extra = i/4 - 1
	return 3 + (4+i&3)<<extra, extra
}

// distanceOf returns the smallest distance of a distance symbol, and the number of its extra bits.
func distanceOf(i int) (base, extra int) {
	if i < 4 {
		return 1 + i, 0
	}
	extra = i/2 - 1
	return 1 + (2+i&1)<<extra, extra
}

// An entry of the main table describes up to two symbols: one or two literals, a match length with its
// extra bits, or a literal and then such a length.
//
//	bits 0-5: input bits · 6-7: number of literals · 8-23: the literals · 24-31: match length, or 0
//
// An entry of the distance table describes one symbol:
//
//	bits 0-7: input bits with the extra bits · 8-15: input bits without them · 16-31: smallest distance
//
// The fast loop stops at the main entry careful, and at the distance entry 0.
const (
	oneLiteral     = 1 << 6
	careful        = 3 << 6
	entryLengthMax = 255

	mainBitsMax  = 12
	distanceBits = 10
)

// tables holds the lookup tables of the fast loop, which are indexed by the next bits of the input.
// The assembly code depends on the layout.
type tables struct {
	main     [1 << mainBitsMax]uint32
	distance [1 << distanceBits]uint32
	mainMask uint64
}

// item is a literal, or a match length with its extra bits.
type item struct {
	code   uint32
	entry  uint32 // as the first symbol of an entry
	second uint32 // what the item adds to the entry of a preceding literal
}

// buildMain fills the main table for an index of the given width. The table for n bits is two copies
// of the table for n-1 bits, plus the entries that need exactly n bits.
func (z *Inflater) buildMain(lengths []uint8, width int) {
	t := &z.tables.main
	t[0], z.tables.mainMask = careful, 1<<width-1
	var literals, all [mainBitsMax + 1][]item // by their number of bits
	items := z.items[:0]
	for n := 1; n <= width; n++ {
		copy(t[1<<(n-1):], t[:1<<(n-1)])
		first := len(items)
		items = z.appendLiterals(items, n)
		literals[n] = items[first:]
		items = z.appendLengths(items, lengths[firstLength:], n)
		all[n] = items[first:]
		for _, it := range all[n] {
			t[it.code] = it.entry
		}
		for m := 1; m < n; m++ {
			for _, a := range literals[m] {
				for _, b := range all[n-m] {
					t[(a.code|b.code<<(m&15))%uint32(len(t))] = a.entry + b.second
				}
			}
		}
	}
}

// appendLiterals appends the literals whose codes have n bits.
func (z *Inflater) appendLiterals(items []item, n int) []item {
	for _, symbol := range z.main.ofLength(n) {
		if symbol < endOfBlock {
			size := oneLiteral | uint32(n)
			items = append(items, item{uint32(z.main.codes[symbol]), uint32(symbol)<<8 | size, uint32(symbol)<<16 | size})
		}
	}
	return items
}

// appendLengths appends the match lengths that take n bits together with their extra bits. lengths
// holds the code lengths of the length symbols.
func (z *Inflater) appendLengths(items []item, lengths []uint8, n int) []item {
	for i, bits := range lengths[:min(len(lengths), lengthSymbols)] {
		if bits == 0 || int(bits) > n {
			continue
		}
		if base, extra := lengthOf(i); int(bits)+extra == n {
			for more := 0; more < 1<<extra && base+more <= entryLengthMax; more++ {
				entry := uint32(base+more)<<24 | uint32(n)
				items = append(items, item{uint32(z.main.codes[firstLength+i]) | uint32(more)<<bits, entry, entry})
			}
		}
	}
	return items
}

// buildDistances fills the distance table in the same way as buildMain.
func (z *Inflater) buildDistances() {
	t := &z.tables.distance
	t[0] = 0
	for n := 1; n <= distanceBits; n++ {
		copy(t[1<<(n-1):], t[:1<<(n-1)])
		for _, symbol := range z.distance.ofLength(n) {
			if symbol < distanceSymbols {
				base, extra := distanceOf(int(symbol))
				t[z.distance.codes[symbol]] = uint32(base)<<16 | uint32(n)<<8 | uint32(n+extra)
			}
		}
	}
}
