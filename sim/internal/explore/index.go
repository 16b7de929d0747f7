package explore

// index is a hash table from four numbers to one number. It is faster than a map.
type index struct {
	slots []indexSlot
	n     int
}

type indexSlot struct {
	key   [4]uint32
	value uint32 // value + 1; 0 marks a free slot
}

func (x *index) slot(key *[4]uint32) *indexSlot {
	const k = 0x9E3779B97F4A7C15
	h := (uint64(key[0])<<32 | uint64(key[1])) * k
	h = (h ^ h>>32 ^ uint64(key[2])<<32 ^ uint64(key[3])) * k
	mask := uint64(len(x.slots) - 1)
	for i := (h ^ h>>32) & mask; ; i = (i + 1) & mask {
		if s := &x.slots[i]; s.value == 0 || s.key == *key {
			return s
		}
	}
}

// get returns the value of a key, if present.
func (x *index) get(key *[4]uint32) (value uint32, ok bool) {
	if len(x.slots) == 0 {
		return 0, false
	}
	s := x.slot(key)
	return s.value - 1, s.value != 0
}

// put adds a key, which must not be present.
func (x *index) put(key *[4]uint32, value uint32) {
	if x.n*2 >= len(x.slots) {
		old := x.slots
		x.slots = make([]indexSlot, max(1024, 2*len(old)))
		for i := range old {
			if old[i].value != 0 {
				*x.slot(&old[i].key) = old[i]
			}
		}
	}
	*x.slot(key) = indexSlot{*key, value + 1}
	x.n++
}
