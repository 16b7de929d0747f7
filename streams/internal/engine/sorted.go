package engine

import (
	"bytes"
	"encoding/binary"
	"slices"
)

func compareKey(e Entry, key []byte) int { return bytes.Compare(e.Key, key) }

// chunkLenMax is the number of entries at which a chunk is split. An insertion moves half a chunk.
const chunkLenMax = 128

// sorted is an ordered map of byte strings, stored as chunks of sorted slots. It has a pointer only for
// each chunk and each block.
type sorted struct {
	packed
	chunks []chunk // none is empty
	last   int     // the chunk of the last change, near which the next one usually is
}

type chunk struct {
	// low is at most the first key, and above the keys of the previous chunk. It is nil in the first chunk.
	low     []byte
	lowHead head
	slots   []slot
}

type slot struct {
	head
	ref
}

// head holds the first 16 bytes of a key, padded with zeros. It decides most comparisons, which then
// do not read the key.
type head struct{ high, low uint64 }

func headOf(key []byte) head {
	if len(key) < 16 {
		var padded [16]byte
		copy(padded[:], key)
		return head{binary.BigEndian.Uint64(padded[:]), binary.BigEndian.Uint64(padded[8:])}
	}
	return head{binary.BigEndian.Uint64(key), binary.BigEndian.Uint64(key[8:])}
}

func (h head) less(other head) bool {
	return h.high < other.high || h.high == other.high && h.low < other.low
}

// sortByKey sorts a list by the keys of its elements.
func sortByKey[T any](list []T, keyOf func(T) []byte) {
	type item struct {
		head
		at int
	}
	items, unsorted := make([]item, len(list)), slices.Clone(list)
	for i, v := range list {
		items[i] = item{headOf(keyOf(v)), i}
	}
	slices.SortFunc(items, func(a, b item) int {
		switch {
		case a.head == b.head:
			return bytes.Compare(keyOf(unsorted[a.at]), keyOf(unsorted[b.at]))
		case a.less(b.head):
			return -1
		}
		return 1
	})
	for i, it := range items {
		list[i] = unsorted[it.at]
	}
}

// above reports whether all keys of the chunk are above key.
func (c *chunk) above(h head, key []byte) bool {
	return h.less(c.lowHead) || h == c.lowHead && bytes.Compare(key, c.low) < 0
}

// chunkOf returns the position of the chunk to which a key belongs.
func (s *sorted) chunkOf(h head, key []byte) int {
	from, to := 0, len(s.chunks)
	if i := s.last; i < to && !s.chunks[i].above(h, key) && (i+1 == to || s.chunks[i+1].above(h, key)) {
		return i
	}
	for to-from > 1 {
		if middle := (from + to) / 2; s.chunks[middle].above(h, key) {
			to = middle
		} else {
			from = middle
		}
	}
	return from
}

// find returns the position of key, or the position at which to insert it.
func (s *sorted) find(h head, key []byte) (chunk, at int, found bool) {
	if len(s.chunks) == 0 {
		return 0, 0, false
	}
	chunk = s.chunkOf(h, key)
	slots := s.chunks[chunk].slots
	for to, middle := len(slots), len(slots)-1; at < to; middle = (at + to) / 2 { // keys often arrive in order
		less := slots[middle].less(h)
		if slots[middle].head == h {
			order := bytes.Compare(s.entry(slots[middle].ref).Key, key)
			if order == 0 {
				return chunk, middle, true
			}
			less = order < 0
		}
		if less {
			at = middle + 1
		} else {
			to = middle
		}
	}
	return chunk, at, false
}

// get returns the value of key, or nil.
func (s *sorted) get(key []byte) []byte {
	chunk, at, found := s.find(headOf(key), key)
	if !found {
		return nil
	}
	return s.entry(s.chunks[chunk].slots[at].ref).Value
}

// put stores copies of a key and its value.
func (s *sorted) put(key, value []byte) {
	h := headOf(key)
	i, at, found := s.find(h, key)
	if len(s.chunks) == 0 {
		s.chunks = append(s.chunks, chunk{})
	}
	c := &s.chunks[i]
	s.last = i
	if found {
		s.free(c.slots[at].ref)
		c.slots[at].ref = s.add(key, value)
		return
	}
	c.slots = slices.Insert(c.slots, at, slot{h, s.add(key, value)})
	if len(c.slots) < chunkLenMax {
		return
	}
	half := len(c.slots) / 2
	if at == len(c.slots)-1 {
		half = at // keys that arrive in order leave the chunks full
	}
	first := c.slots[half]
	next := chunk{bytes.Clone(s.entry(first.ref).Key), first.head, append(make([]slot, 0, chunkLenMax), c.slots[half:]...)}
	c.slots = c.slots[:half]
	s.chunks = slices.Insert(s.chunks, i+1, next)
}

// remove deletes key.
func (s *sorted) remove(key []byte) {
	i, at, found := s.find(headOf(key), key)
	if !found {
		return
	}
	c := &s.chunks[i]
	s.free(c.slots[at].ref)
	s.last, c.slots = i, slices.Delete(c.slots, at, at+1)
	if len(c.slots) > 0 {
		return
	}
	s.chunks = slices.Delete(s.chunks, i, i+1)
	if len(s.chunks) > 0 {
		s.chunks[0].low, s.chunks[0].lowHead = nil, head{} // the first chunk takes all smaller keys
	}
}

// scan calls f for the entries with from <= key < to, until f returns false. A nil to means no
// upper bound.
func (s *sorted) scan(from, to []byte, f func(Entry) bool) {
	i, at, _ := s.find(headOf(from), from)
	end := headOf(to)
	for ; i < len(s.chunks); i, at = i+1, 0 {
		for _, x := range s.chunks[i].slots[at:] {
			if to != nil && end.less(x.head) {
				return
			}
			if e := s.entry(x.ref); to != nil && x.head == end && bytes.Compare(e.Key, to) >= 0 || !f(e) {
				return
			}
		}
	}
}
