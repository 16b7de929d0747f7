// Package disk provides persistent state stores for a streams application. It uses Pebble, as Kafka
// Streams uses RocksDB.
//
//	streams.Config{Stores: disk.In("/var/lib/shop")}
//
// A commit writes the changes of a store and its changelog offset in one batch. After a crash, an
// instance reads only the changelog records after that offset. Batches are not synced, because the
// changelog restores any writes that a power failure loses.
//
// Large sets of changes, such as those of a restoration, are sorted and ingested as an SSTable
// instead. Ingestion bypasses Pebble's write-ahead log and memtable.
//
// If a background flush or compaction fails, for example on a full disk, all later calls to the
// store return that error and the application stops.
package disk

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"sync"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/bloom"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/moldau/moldau/internal/base/budget"
	"github.com/moldau/moldau/streams"
)

const (
	// The memtable is flushed to an SSTable at a size within these limits, depending on the budget.
	memTableBytesMin, memTableBytes = 128 << 10, 16 << 20
	// memTableWeight is the memory for each byte of that size. Pebble doubles a memtable that is more than half
	// full, and has one more that is being flushed or kept for reuse.
	memTableWeight = 6
	// filterBits is the number of Bloom filter bits per key. It gives a false positive rate of 1%.
	filterBits = 10
)

// offsetKey sorts before all data keys, which start with a letter.
var offsetKey = []byte{0}

var errClosed = errors.New("the store is closed")

type kv struct {
	engine  *Engine
	cache   *pebble.Cache
	account *budget.Account // for the memtables
	leaving sync.Once

	path   string
	fs     vfs.FS // nil for the operating system's file system
	synced bool   // every Apply is durable; other stores recover lost writes from their changelogs
	offset atomic.Int64
	read   atomic.Bool // a key has been read since the store was opened
	loaded int         // tables ingested while compactions are paused; used only by the writer

	failure   failure
	unflushed int             // bytes written since the last flush started; used only by the writer
	flushing  <-chan struct{} // closed when that flush is complete; used only by the writer

	mu sync.RWMutex // queries may read while the writer closes or reopens db
	db *pebble.DB   // nil if closed
}

func options() *pebble.Options {
	o := &pebble.Options{MemTableSize: memTableBytes, L0StopWritesThreshold: 2 * loadedLenMax, Logger: quiet{}}
	o.MemTableStopWritesThreshold = math.MaxInt16             // reserve limits the memtables instead
	o.Levels[0].FilterPolicy = bloom.FilterPolicy(filterBits) // the other levels inherit it
	o.EnsureDefaults()
	return o
}

func (e *Engine) open(path string, fs vfs.FS) (*kv, error) {
	s := &kv{engine: e, path: path, fs: fs, failure: failure{failed: make(chan struct{})}}
	s.cache, s.account = e.join()
	if err := s.reopen(true); err != nil {
		e.leave(s.account)
		return nil, err
	}
	b, err := s.get(offsetKey)
	if err != nil {
		return nil, errors.Join(err, s.Close())
	}
	if len(b) == 8 {
		s.offset.Store(int64(binary.BigEndian.Uint64(b)))
	}
	return s, nil
}

// reopen opens the database with or without compactions. Pebble cannot change that setting while it
// is open.
func (s *kv) reopen(compact bool) (err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := s.close(); err != nil {
		return err
	}
	o := options()
	o.Cache, o.DisableAutomaticCompactions = s.cache, !compact
	o.EventListener.BackgroundError = s.fail
	if s.fs != nil {
		o.FS = s.fs
	}
	s.unflushed, s.flushing = 0, nil
	s.db, err = s.openDB(o)
	return err
}

// with calls f and keeps the store open during the call.
func (s *kv) with(f func(*pebble.DB) error) error {
	s.mu.RLock()
	defer s.mu.RUnlock()
	if s.db == nil {
		return errClosed
	}
	if err := s.failure.err(); err != nil {
		return err
	}
	return f(s.db)
}

func (s *kv) Get(key []byte) ([]byte, error) {
	s.read.Store(true)
	return s.get(key)
}

func (s *kv) get(key []byte) (value []byte, err error) {
	err = s.with(func(db *pebble.DB) error {
		v, closer, err := db.Get(key)
		if errors.Is(err, pebble.ErrNotFound) {
			return nil
		}
		if err != nil {
			return err
		}
		value = append(make([]byte, 0, len(v)), v...)
		return closer.Close()
	})
	return value, err
}

func (s *kv) Range(from, to []byte, limit int) (entries []streams.Entry, err error) {
	if to != nil && bytes.Compare(from, to) >= 0 {
		return nil, nil
	}
	err = s.with(func(db *pebble.DB) error {
		it, err := db.NewIter(&pebble.IterOptions{LowerBound: from, UpperBound: to})
		if err != nil {
			return err
		}
		for it.First(); it.Valid() && len(entries) < limit; it.Next() {
			v, err := it.ValueAndErr()
			if err != nil {
				return errors.Join(err, it.Close())
			}
			entries = append(entries, streams.Entry{Key: bytes.Clone(it.Key()), Value: append(make([]byte, 0, len(v)), v...)})
		}
		return it.Close()
	})
	return entries, err
}

func (s *kv) Apply(changes []streams.Entry, offset int64) error {
	if err := s.pace(isLarge(changes)); err != nil {
		return err
	}
	if err := s.write(changes, offsetEntry(offsetKey, offset)); err != nil {
		return err
	}
	s.offset.Store(offset)
	if s.synced {
		return s.Sync()
	}
	return nil
}

func offsetEntry(key []byte, offset int64) streams.Entry {
	return streams.Entry{Key: key, Value: binary.BigEndian.AppendUint64(nil, uint64(offset))}
}

// isLarge reports whether changes are ingested as an SSTable.
func isLarge(changes []streams.Entry) bool {
	size := 0
	for _, c := range changes {
		size += len(c.Key) + len(c.Value)
	}
	return size >= tableBytesMin
}

// write applies the changes and the offset atomically.
func (s *kv) write(changes []streams.Entry, offset streams.Entry) error {
	return s.with(func(db *pebble.DB) error {
		if isLarge(changes) {
			return s.ingest(db, changes, offset)
		}
		return s.batch(db, changes, offset)
	})
}

// Sync makes all changes applied so far durable against a crash or a power failure.
func (s *kv) Sync() error {
	return s.with(func(db *pebble.DB) error { return db.LogData(nil, pebble.Sync) })
}

// batch writes the changes and the offset through Pebble's write-ahead log.
func (s *kv) batch(db *pebble.DB, changes []streams.Entry, offset streams.Entry) (err error) {
	b := db.NewBatch()
	defer func() { err = errors.Join(err, b.Close()) }()
	for _, c := range changes {
		if c.Value == nil {
			err = b.Delete(c.Key, nil)
		} else {
			err = b.Set(c.Key, c.Value, nil)
		}
		if err != nil {
			return err
		}
	}
	if err := b.Set(offset.Key, offset.Value, nil); err != nil {
		return err
	}
	if err := s.reserve(db, b.Len()+int(b.Count())*entryBytes); err != nil {
		return err
	}
	return b.Commit(pebble.NoSync)
}

func (s *kv) Offset() int64 { return s.offset.Load() }

func (s *kv) Close() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	defer s.leaving.Do(func() { s.engine.leave(s.account) })
	return s.close()
}

func (s *kv) close() error {
	db := s.db
	if s.db = nil; db == nil {
		return nil
	}
	err := db.Close()
	return errors.Join(s.failure.err(), err)
}

// quiet discards Pebble's log messages. Errors are returned or reach the event listener.
type quiet struct{}

func (quiet) Infof(string, ...any)  {}
func (quiet) Errorf(string, ...any) {}
func (quiet) Fatalf(format string, args ...any) {
	panic("pebble: " + fmt.Sprintf(format, args...))
}
