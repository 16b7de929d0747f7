package engine

import (
	"bytes"
	"hash/maphash"
)

// hashed is an unordered map of byte strings. It has a pointer only for each block.
type hashed struct {
	packed
	hash func([]byte) uint64
	refs table[ref]
}

func newHashed() *hashed {
	seed := maphash.MakeSeed()
	return &hashed{hash: func(key []byte) uint64 { return maphash.Bytes(seed, key) }}
}

// get returns the value of key, or nil.
func (h *hashed) get(key []byte) []byte {
	var e Entry
	at := h.refs.find(shortHash(h.hash(key)), func(r ref) bool {
		e = h.entry(r)
		return bytes.Equal(e.Key, key)
	})
	if at < 0 {
		return nil
	}
	return e.Value
}

// put stores copies of a key and its value. A nil value deletes the key.
func (h *hashed) put(key, value []byte) {
	hash := shortHash(h.hash(key))
	at := h.refs.find(hash, func(r ref) bool { return bytes.Equal(h.entry(r).Key, key) })
	if at >= 0 {
		h.free(h.refs.slots[at].value)
	}
	switch {
	case at >= 0 && value != nil:
		h.refs.slots[at].value = h.add(key, value)
	case at >= 0:
		h.refs.remove(at)
	case value != nil:
		h.refs.insert(hash, h.add(key, value))
	}
}

// entries returns all entries in any order.
func (h *hashed) entries() []Entry {
	all := make([]Entry, 0, h.len)
	for _, s := range h.refs.slots {
		if s.hash != 0 {
			all = append(all, h.entry(s.value))
		}
	}
	return all
}
