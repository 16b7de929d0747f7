package engine

import (
	"bytes"
	"hash/maphash"
)

// hashed is an unordered map of byte strings. It has a pointer only for each block and each collision.
type hashed struct {
	packed
	hash     func([]byte) uint64
	byHash   map[uint64]ref
	collided map[string]ref // the keys whose hashes were taken when they were added
}

func newHashed() *hashed {
	seed := maphash.MakeSeed()
	return &hashed{hash: func(key []byte) uint64 { return maphash.Bytes(seed, key) }, byHash: map[uint64]ref{}, collided: map[string]ref{}}
}

// get returns the value of key, or nil.
func (h *hashed) get(key []byte) []byte {
	if r, ok := h.byHash[h.hash(key)]; ok {
		if e := h.entry(r); bytes.Equal(e.Key, key) {
			return e.Value
		}
	}
	if r, ok := h.collided[string(key)]; ok {
		return h.entry(r).Value
	}
	return nil
}

// put stores copies of a key and its value. A nil value deletes the key.
func (h *hashed) put(key, value []byte) {
	if r, ok := h.collided[string(key)]; ok {
		h.free(r)
		delete(h.collided, string(key))
	}
	hash := h.hash(key)
	r, taken := h.byHash[hash]
	own := taken && bytes.Equal(h.entry(r).Key, key)
	if own {
		h.free(r)
	}
	switch {
	case value == nil && own:
		delete(h.byHash, hash)
	case value == nil:
	case taken && !own:
		h.collided[string(key)] = h.add(key, value)
	default:
		h.byHash[hash] = h.add(key, value)
	}
}

// entries returns all entries in any order.
func (h *hashed) entries() []Entry {
	all := make([]Entry, 0, h.len)
	for _, r := range h.byHash { //det:ok the caller sorts
		all = append(all, h.entry(r))
	}
	for _, r := range h.collided { //det:ok the caller sorts
		all = append(all, h.entry(r))
	}
	return all
}
