package engine

import (
	"bytes"
	"encoding/binary"
	"hash/maphash"
	"slices"
)

const (
	// cacheBytesMax is how much committed state a store caches. If the cache is larger after a
	// commit, the store drops the whole cache.
	cacheBytesMax = 8 << 20
	// cellBytes is the memory overhead of a cell, excluding its key and value.
	cellBytes = 128
)

// cell is the cached state of one key.
type cell struct {
	local   []byte   // dataPrefix followed by the key
	value   []byte   // nil if the key has no value
	stored  bool     // the committed state has the key
	unread  bool     // Insert has assumed that stored is false
	inCache bool     // in Store.cells
	changed bool     // since the last commit
	listed  bool     // in Store.touched, even if the change was undone
	keyed   bool     // ranges.byKey has the key whenever it is new and has a value
	untimed bool     // ranges.byTime omits the key, which was new and had no value
	expired bool     // its last change was Expire
	cause   Cause    // cause of its last change
	headers []Header // of its last change, until the commit; see StoreSpec.Headers
	hash    keyHash
	short   [36]byte // holds local if it fits, which saves an allocation and a cache miss
}

func newCell(key []byte, hash keyHash) *cell {
	c := &cell{hash: hash}
	c.local = slices.Clip(append(append(c.short[:0], dataPrefix), key...))
	return c
}

func (c *cell) key() []byte { return c.local[1:] }

func (c *cell) bytes() int { return cellBytes + 2*len(c.local) + len(c.value) }

// Store is the working state of a task: the changes since the last commit, on top of the committed
// state. The task is the only writer of the committed state while it is open, so the store can
// cache reads.
//
// Reading or writing a key takes one hash map lookup. The changes are sorted only for a range read
// (see ranges.go) and for the commit of windows.
type Store struct {
	Spec *StoreSpec
	base KV
	task *Task

	seed   maphash.Seed
	cells  table[*cell] // all changed keys, and some keys that were read
	cached int          // size of cells in bytes
	whole  bool         // cells has every key of the committed state
	last   *cell        // a Put usually follows a Get of the same key

	touched []*cell // since the last commit
	dirty   int     // size of touched in bytes
	ordered []*cell // caches the result of changed until the next change
	ranges  ranges
	closed  []closedWindow // since the last commit
}

func openStore(spec *StoreSpec, base KV, task *Task) (*Store, error) {
	s := &Store{Spec: spec, base: base, task: task, seed: maphash.MakeSeed()}
	if base.Offset() > 0 {
		return s, nil
	}
	first, err := base.Range([]byte{dataPrefix}, nil, 1)
	s.whole = len(first) == 0
	return s, err
}

// Get returns the value of key, prefixed with its timestamp, or nil if there is none.
func (s *Store) Get(key []byte) []byte { return s.cell(key).value }

// cell returns the cell of a key, reading the committed state if necessary.
func (s *Store) cell(key []byte) *cell {
	if s.last != nil && bytes.Equal(s.last.key(), key) {
		return s.last
	}
	c, hash := s.lookUp(key)
	if c == nil {
		c = newCell(key, hash)
		if !s.whole {
			value, err := s.base.Get(c.local)
			s.task.must(err)
			c.value, c.stored = value, value != nil
			if c.stored && s.cached <= cacheBytesMax {
				s.keep(c)
				s.task.spend(c.bytes())
			}
		}
	}
	s.last = c
	return c
}

// lookUp returns the cached cell of a key, or nil, and the hash of the key.
func (s *Store) lookUp(key []byte) (*cell, keyHash) {
	hash := shortHash(maphash.Bytes(s.seed, key))
	at := s.cells.find(hash, func(c *cell) bool { return bytes.Equal(c.key(), key) })
	if at < 0 {
		return nil, hash
	}
	return s.cells.slots[at].value, hash
}

func (s *Store) keep(c *cell) {
	c.inCache = true
	s.cells.insert(c.hash, c)
	s.cached += c.bytes()
}

// Put sets the value of key. A nil value deletes the key. The store retains the slice.
func (s *Store) Put(key, value []byte) {
	if value != nil && s.task.Closed != nil {
		s.task.admit(s.Spec.Topic, len(key)+len(value)-s.Spec.Kind.unlogged())
	}
	c := s.cell(key)
	if c.unread && value == nil { // the changelog needs a tombstone if the key was not new
		old, err := s.base.Get(c.local)
		s.task.must(err)
		c.unread, c.stored = false, old != nil
	}
	if !c.inCache {
		s.keep(c)
	}
	dirty := s.dirty
	if !c.listed {
		c.listed = true
		s.touched = append(s.touched, c)
		s.dirty += c.bytes()
	}
	s.task.undo = append(s.task.undo, undo{store: s, cell: c, value: c.value, changed: c.changed, cause: c.cause, headers: c.headers})
	s.set(c, value, true)
	c.cause, c.expired, c.headers = s.task.cause, false, nil
	if s.Spec.Headers && value != nil {
		c.headers = s.task.Now.Headers
	}
	s.task.spend(max(0, s.dirty-dirty))
}

// Insert is like Put for a key with a new sequence number. It does not read the committed state, which has such a
// key only if a commit without a transaction was interrupted.
func (s *Store) Insert(key, value []byte) {
	c, hash := s.lookUp(key)
	if c == nil {
		c = newCell(key, hash)
		c.unread = !s.whole
		defer func() { s.last = nil }() // if Put fails, Get must read the key
	}
	s.last = c
	s.Put(key, value)
}

// Changed reports whether a key has changed since the last commit.
func (s *Store) Changed(key []byte) bool {
	c := s.last
	if c == nil || !bytes.Equal(c.key(), key) {
		c, _ = s.lookUp(key)
	}
	return c != nil && c.changed
}

func (s *Store) set(c *cell, value []byte, changed bool) {
	if !c.stored && (value == nil) != (c.value == nil) {
		s.reorder(c, value != nil)
	}
	s.cached += len(value) - len(c.value)
	s.dirty += len(value) - len(c.value)
	c.value, c.changed, s.ordered = value, changed, nil
}

// changed returns the cells that a commit writes. It omits a window that was created and deleted
// between two commits. Windows and versions are in key order, and other keys are in the order of
// their first changes.
func (s *Store) changed() []*cell {
	if s.ordered == nil {
		s.ordered = make([]*cell, 0, len(s.touched))
		for _, c := range s.touched {
			if c.changed && (c.value != nil || c.stored || s.Spec.Kind == KeyValue) {
				s.ordered = append(s.ordered, c)
			}
		}
		if s.Spec.Kind != KeyValue {
			sortByKey(s.ordered, func(c *cell) []byte { return c.local })
		}
	}
	return s.ordered
}

// changes appends the changelog messages to out.
func (s *Store) changes(out []Message, partition int32) []Message {
	if s.Spec.Topic == "" {
		return out
	}
	out = slices.Grow(out, len(s.changed()))
	for _, c := range s.changed() {
		m := Message{Topic: s.Spec.Topic, Partition: partition, Key: c.key(), Time: s.task.StreamTime, Headers: c.headers, cause: c.cause}
		if c.value != nil {
			m.Time, m.Value = int64(binary.BigEndian.Uint64(c.value)), c.value[8:]
		}
		if s.Spec.Kind == Versioned {
			if c.value == nil {
				continue // a dropped old version, which compaction drops too
			}
			m.Key = m.Key[:len(m.Key)-8]
			if m.Value = m.Value[1:]; c.value[8] == 0 {
				m.Value = nil
			}
		}
		out = append(out, m)
	}
	return out
}

// committed moves the changes into the committed state.
func (s *Store) committed(offset int64) error {
	changed := s.changed()
	size := len(changed)
	if s.Spec.Kind != KeyValue { // a window also has an entry in the index
		size *= 2
	}
	entries := make([]Entry, 0, size)
	for _, c := range changed {
		entries = append(entries, Entry{c.local, c.value})
	}
	for _, c := range changed {
		if has := c.value != nil; has != c.stored {
			entries = s.Spec.Kind.indexed(entries, c.key(), has)
		}
		entries = s.Spec.withHeaders(entries, c.key(), c.headers)
	}
	s.clean()
	if len(entries) == 0 && offset <= s.base.Offset() {
		return nil
	}
	return s.base.Apply(entries, max(offset, s.base.Offset()))
}

// dropCache frees the cache, unless the store has uncommitted changes.
func (s *Store) dropCache() {
	if len(s.touched) > 0 {
		return
	}
	s.whole = s.whole && s.cells.len == 0
	s.cells, s.cached, s.touched, s.last, s.ranges = table[*cell]{}, 0, nil, nil, ranges{}
}

// clean marks the changed cells as committed.
func (s *Store) clean() {
	for _, c := range s.touched {
		c.stored, c.changed, c.listed, c.keyed, c.untimed, c.headers = c.value != nil, false, false, false, false, nil
		c.unread = false
		if !c.stored {
			s.cached -= c.bytes()
		}
	}
	if s.cached > cacheBytesMax {
		s.cached, s.whole = 0, false
	}
	if s.cached == 0 {
		s.cells.reset()
	}
	for _, c := range s.touched {
		if !c.stored && s.cells.len > 0 {
			s.cells.remove(s.cells.find(c.hash, func(other *cell) bool { return other == c }))
		}
	}
	clear(s.touched)
	s.closed = nil
	s.touched, s.ordered, s.last, s.dirty, s.ranges = s.touched[:0], nil, nil, 0, ranges{}
}
