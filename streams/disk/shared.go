package disk

import (
	"encoding/binary"
	"errors"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/moldau/moldau/streams"
)

// sharedStore names the directory of the database that the stores of Above share. No store can have this name.
const sharedStore = "@stores"

// shared is a database with a section for each partition of a store.
//
//	key: name of the store | 0 | partition, 4 bytes | 0 | key in the store
type shared struct {
	mu       sync.Mutex // held by the writer of the database, and while it is opened or closed
	db       *kv
	sections int // the open ones
}

// section is one partition of a store in a shared database.
type section struct {
	shared *shared
	db     *kv
	prefix []byte
	offset atomic.Int64
	closed atomic.Bool
}

func (d *shared) open(e *Engine, path, store string, partition int32) (streams.KV, error) {
	s := &section{shared: d}
	s.prefix = append(binary.BigEndian.AppendUint32(append([]byte(store), 0), uint32(partition)), 0)
	err := d.attach(e, path, s)
	if err != nil {
		return nil, err
	}
	b, err := s.Get(offsetKey)
	if err != nil {
		return nil, errors.Join(err, s.Close())
	}
	if len(b) == 8 {
		s.offset.Store(int64(binary.BigEndian.Uint64(b)))
	}
	return s, nil
}

func (d *shared) attach(e *Engine, path string, s *section) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.sections == 0 {
		db, err := e.create(path)
		if err != nil {
			return err
		}
		d.db = db
	}
	d.sections++
	s.db = d.db
	return nil
}

func (s *section) Get(key []byte) ([]byte, error) {
	if s.closed.Load() {
		return nil, errClosed
	}
	return s.db.Get(slices.Concat(s.prefix, key))
}

func (s *section) Range(from, to []byte, limit int) ([]streams.Entry, error) {
	if s.closed.Load() {
		return nil, errClosed
	}
	end := slices.Concat(s.prefix, to)
	if to == nil {
		end[len(end)-1]++
	}
	entries, err := s.db.Range(slices.Concat(s.prefix, from), end, limit)
	for i := range entries {
		entries[i].Key = entries[i].Key[len(s.prefix):]
	}
	return entries, err
}

func (s *section) Apply(changes []streams.Entry, offset int64) error {
	if s.closed.Load() {
		return errClosed
	}
	size := 0
	for _, c := range changes {
		size += len(s.prefix) + len(c.Key)
	}
	keys, prefixed := make([]byte, 0, size), make([]streams.Entry, len(changes))
	for i, c := range changes {
		start := len(keys)
		keys = append(append(keys, s.prefix...), c.Key...)
		prefixed[i] = streams.Entry{Key: keys[start:], Value: c.Value}
	}
	s.shared.mu.Lock()
	defer s.shared.mu.Unlock()
	err := s.db.write(prefixed, offsetEntry(slices.Concat(s.prefix, offsetKey), offset))
	if err == nil {
		s.offset.Store(offset)
	}
	return err
}

func (s *section) Offset() int64 { return s.offset.Load() }

// Sync makes the changes of all sections durable.
func (s *section) Sync() error { return s.db.Sync() }

func (s *section) Close() error {
	if s.closed.Swap(true) {
		return nil
	}
	d := s.shared
	d.mu.Lock()
	defer d.mu.Unlock()
	d.sections--
	if d.sections > 0 {
		return nil
	}
	return d.db.Close()
}
