package engine

import (
	"bytes"
	"slices"
	"sync"
)

// Memory is an in-memory KV.
//
// Most stores are only read by key, and a window store reads ranges only of its time index. Memory
// therefore groups the keys by their first byte, and keeps each group in a hash map until a range
// read needs its order.
type Memory struct {
	mu     sync.RWMutex
	groups []*keyGroup // in key order
	offset int64
}

// keyGroup holds the entries whose keys have the same first byte.
type keyGroup struct {
	first   byte
	hashed  *hashed // nil once the entries are in ordered
	ordered sorted
}

// NewMemory returns an empty store.
func NewMemory() *Memory { return &Memory{} }

func firstByte(key []byte) byte {
	if len(key) == 0 {
		return 0
	}
	return key[0]
}

// find returns the position of the group of a key, or the position at which to insert that group.
func (m *Memory) find(key []byte) (at int, found bool) {
	first := firstByte(key)
	for at < len(m.groups) && m.groups[at].first < first {
		at++
	}
	return at, at < len(m.groups) && m.groups[at].first == first
}

// Get implements KV.
func (m *Memory) Get(key []byte) ([]byte, error) {
	m.mu.RLock()
	defer m.mu.RUnlock()
	at, found := m.find(key)
	if !found {
		return nil, nil
	}
	g := m.groups[at]
	if g.hashed != nil {
		return g.hashed.get(key), nil
	}
	return g.ordered.get(key), nil
}

// Range implements KV.
func (m *Memory) Range(from, to []byte, limit int) ([]Entry, error) {
	m.mu.RLock()
	entries, ok := m.scan(from, to, limit, false)
	m.mu.RUnlock()
	if !ok {
		m.mu.Lock()
		defer m.mu.Unlock()
		entries, _ = m.scan(from, to, limit, true)
	}
	return entries, nil
}

// scan returns the result of Range. It returns false if it needs to sort a group and may not.
func (m *Memory) scan(from, to []byte, limit int, maySort bool) (entries []Entry, ok bool) {
	at, _ := m.find(from)
	for _, g := range m.groups[at:] {
		if len(entries) >= limit || to != nil && g.first > 0 && bytes.Compare([]byte{g.first}, to) >= 0 {
			break
		}
		if g.hashed != nil && g.hashed.len > 0 {
			if !maySort {
				return nil, false
			}
			g.sort()
		}
		g.ordered.scan(from, to, func(e Entry) bool {
			entries = append(entries, e)
			return len(entries) < limit
		})
	}
	return entries, true
}

func (g *keyGroup) sort() {
	all := g.hashed.entries()
	sortByKey(all, func(e Entry) []byte { return e.Key })
	for _, e := range all {
		g.ordered.put(e.Key, e.Value)
	}
	g.hashed = nil
}

// Apply implements KV.
func (m *Memory) Apply(changes []Entry, offset int64) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, c := range changes {
		at, found := m.find(c.Key)
		if !found {
			m.groups = slices.Insert(m.groups, at, &keyGroup{first: firstByte(c.Key), hashed: newHashed()})
		}
		m.groups[at].apply(c)
	}
	for _, g := range m.groups {
		if g.hashed != nil {
			g.hashed.tidy(g.hashed.put)
		}
		g.ordered.tidy(g.ordered.put)
	}
	m.offset = offset
	return nil
}

func (g *keyGroup) apply(c Entry) {
	switch {
	case g.hashed != nil:
		g.hashed.put(c.Key, c.Value)
	case c.Value == nil:
		g.ordered.remove(c.Key)
	default:
		g.ordered.put(c.Key, c.Value)
	}
}

// Offset implements KV.
func (m *Memory) Offset() int64 {
	m.mu.RLock()
	defer m.mu.RUnlock()
	return m.offset
}

// Len returns the number of entries and their total size.
func (m *Memory) Len() (entries, bytes int) {
	m.mu.RLock()
	defer m.mu.RUnlock()
	for _, g := range m.groups {
		all := &g.ordered.packed
		if g.hashed != nil {
			all = &g.hashed.packed
		}
		entries, bytes = entries+all.len, bytes+all.bytes
	}
	return entries, bytes
}

// entryBytes is the memory overhead of an entry, excluding its key and value.
const entryBytes = 64

// Bytes estimates the memory that the store uses.
func (m *Memory) Bytes() int {
	entries, bytes := m.Len()
	return entries*entryBytes + bytes
}

// Close implements KV.
func (m *Memory) Close() error { return nil }
