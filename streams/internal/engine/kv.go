package engine

import "sync"

// IndexStore is where an instance remembers whose state it has, and since when. No store of an
// application's can have the name. A state without an entry there is built anew.
const IndexStore = "@tasks"

// KV keeps the committed state of one store of one partition. One task writes;
// queries may read at any time. What it returns nobody changes.
//
// A crash may take a store's last writes, but never an earlier one without the later ones. A store
// that can lose writes should also have a method Sync() error, which makes them durable and may be
// called at any time.
type KV interface {
	// Get returns the value of key, and nil if there is none.
	Get(key []byte) ([]byte, error)
	// Range returns the first limit entries with from <= key < to, in the order
	// of their keys. A nil to is the end.
	Range(from, to []byte, limit int) ([]Entry, error)
	// Apply makes all changes and remembers the offset, or nothing of it.
	Apply(changes []Entry, offset int64) error
	// Offset is the one that the last Apply gave, or 0.
	Offset() int64
	Close() error
}

// Memory is a KV in memory.
type Memory struct {
	mu     sync.RWMutex
	data   sorted
	offset int64
}

// NewMemory returns an empty store.
func NewMemory() *Memory { return &Memory{} }

// Get is KV's.
func (m *Memory) Get(key []byte) ([]byte, error) {
	m.mu.RLock()
	defer m.mu.RUnlock()
	e, _ := m.data.get(key)
	return e.Value, nil
}

// Range is KV's.
func (m *Memory) Range(from, to []byte, limit int) ([]Entry, error) {
	m.mu.RLock()
	defer m.mu.RUnlock()
	var entries []Entry
	m.data.scan(from, to, func(e Entry) bool {
		entries = append(entries, e)
		return len(entries) < limit
	})
	return entries, nil
}

// Apply is KV's.
func (m *Memory) Apply(changes []Entry, offset int64) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, c := range changes {
		if c.Value == nil {
			m.data.remove(c.Key)
		} else {
			m.data.put(c.Key, c.Value)
		}
	}
	m.offset = offset
	return nil
}

// Offset is KV's.
func (m *Memory) Offset() int64 {
	m.mu.RLock()
	defer m.mu.RUnlock()
	return m.offset
}

// Len returns the number of entries and their bytes.
func (m *Memory) Len() (entries, bytes int) {
	m.mu.RLock()
	defer m.mu.RUnlock()
	return m.data.len, m.data.bytes
}

// Close is KV's.
func (m *Memory) Close() error { return nil }
