package iceberg

import (
	"iter"
	"math/bits"
	"slices"
)

// bitmap is a set of numbers, such as row positions in a data file. Its last word is never zero.
type bitmap []uint64

func (b *bitmap) add(position int64) {
	if missing := int(position/64) + 1 - len(*b); missing > 0 {
		*b = append(*b, make(bitmap, missing)...)
	}
	(*b)[position/64] |= 1 << (position % 64)
}

func (b bitmap) has(position int64) bool {
	return position/64 < int64(len(b)) && b[position/64]&(1<<(position%64)) != 0
}

// without returns the positions that another set does not have.
func (b bitmap) without(other bitmap) bitmap {
	rest := slices.Clone(b)
	for i := range min(len(b), len(other)) {
		rest[i] &^= other[i]
	}
	for len(rest) > 0 && rest[len(rest)-1] == 0 {
		rest = rest[:len(rest)-1]
	}
	return rest
}

// all returns the positions in ascending order.
func (b bitmap) all() iter.Seq[int64] {
	return func(yield func(int64) bool) {
		for i, word := range b {
			for ; word != 0; word &= word - 1 {
				if !yield(int64(i*64 + bits.TrailingZeros64(word))) {
					return
				}
			}
		}
	}
}
