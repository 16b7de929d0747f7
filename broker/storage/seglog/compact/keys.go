package compact

import (
	"hash/maphash"
	"math/bits"

	"github.com/moldau/moldau/internal/simhook/bound"
)

// Keys maps each key to the offset of its newest record, in bounded memory. It stores a 128-bit
// hash of each key with private random seeds, so collisions are negligible and clients cannot
// provoke them.
type Keys struct {
	slots    []slot
	slotsMax int
	len      int
	fill     float64 // maximum load factor
	seeds    [2]maphash.Seed
	fetched  uint64 // see prefetch
}

// slot holds one key. hi and lo are zero in a free slot.
type slot struct {
	hi, lo uint64
	offset int64
}

const (
	slotBytes = 24
	// slotsFirst is the initial size of the table.
	slotsFirst = 1 << 10
	// growth is the factor by which the table grows. The old table stays allocated while it grows.
	growth = 4
)

// NewKeys returns a map that uses at most the given number of bytes and has the maximum load factor
// fill.
func NewKeys(bytes int64, fill float64) *Keys {
	k := &Keys{
		slotsMax: bound.Of("cleaner.key-slots", int(max(bytes/slotBytes*(growth-1)/growth, 16)), 3, 48), fill: min(max(fill, 0.1), 0.95),
		seeds: [2]maphash.Seed{maphash.MakeSeed(), maphash.MakeSeed()},
	}
	k.slots = make([]slot, min(slotsFirst, k.slotsMax))
	return k
}

// Len returns the number of keys.
func (k *Keys) Len() int { return k.len }

// Used returns the used fraction of the maximum size.
func (k *Keys) Used() float64 { return float64(k.len) / float64(k.slotsMax) }

// Reset removes all keys.
func (k *Keys) Reset() {
	k.len = 0
	clear(k.slots)
}

func (k *Keys) hash(key []byte) (hi, lo uint64) {
	hi, lo = maphash.Bytes(k.seeds[0], key), maphash.Bytes(k.seeds[1], key)
	return hi, lo | 1 // never equal to a free slot
}

// find returns the slot of a key, or the free slot where the key belongs.
func find(slots []slot, hi, lo uint64) *slot {
	at, _ := bits.Mul64(hi, uint64(len(slots)))
	for i := int(at); ; {
		s := &slots[i]
		if s.lo == lo && s.hi == hi || s.lo == 0 {
			return s
		}
		if i++; i == len(slots) {
			i = 0
		}
	}
}

// hashedKey is a record's key in a batched lookup.
type hashedKey struct {
	hi, lo uint64
	offset int64
}

// prefetch loads the slots of many keys into the CPU cache. The map is larger than the cache, so
// individual lookups would each stall on memory, whereas these loads overlap. The returned sum
// keeps the compiler from removing the loads.
func (k *Keys) prefetch(list []hashedKey) (sum uint64) {
	for i := range list {
		at, _ := bits.Mul64(list[i].hi, uint64(len(k.slots)))
		sum += k.slots[at].lo
	}
	return sum
}

// put adds a record. Offsets must be ascending. If the map is full, put adds nothing and returns
// false.
func (k *Keys) put(hi, lo uint64, offset int64) bool {
	s := find(k.slots, hi, lo)
	if s.lo == 0 {
		if k.len > 0 && float64(k.len+1) > k.fill*float64(len(k.slots)) { // one key always fits, so that a pass advances
			if !k.grow() {
				return false
			}
			s = find(k.slots, hi, lo)
		}
		s.hi, s.lo = hi, lo
		k.len++
	}
	s.offset = offset
	return true
}

// newest returns the offset of a key's newest record, or -1 if the key is not in the map.
func (k *Keys) newest(hi, lo uint64) int64 {
	if s := find(k.slots, hi, lo); s.lo != 0 {
		return s.offset
	}
	return -1
}

func (k *Keys) grow() bool {
	n := min(growth*len(k.slots), k.slotsMax)
	if n <= len(k.slots) {
		return false
	}
	old := k.slots
	k.slots = make([]slot, n)
	for i := range old {
		if old[i].lo != 0 {
			*find(k.slots, old[i].hi, old[i].lo) = old[i]
		}
	}
	return true
}
