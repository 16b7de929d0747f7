package disk

import (
	"fmt"
	"sync"

	"github.com/cockroachdb/pebble/v2"

	"github.com/moldau/moldau/streams/internal/engine"
)

// Pebble flushes and compacts in the background. It reports an error only to its event listener,
// and then retries indefinitely. A call that waits for such a flush never returns. The store
// therefore records the first background error, fails all later calls with it, and does all waiting
// for flushes itself.

// entryBytes approximates the overhead of an entry in a memtable.
const entryBytes = 64

// failure holds the first background error of a store.
type failure struct {
	once   sync.Once
	cause  error
	failed chan struct{} // closed after cause is set
}

func (s *kv) fail(err error) {
	s.failure.once.Do(func() {
		s.failure.cause = engine.Fatal{Err: fmt.Errorf("a background flush or compaction of %s failed: %w", s.path, err)}
		close(s.failure.failed)
	})
}

func (f *failure) err() error {
	select {
	case <-f.failed:
		return f.cause
	default:
		return nil
	}
}

// await waits until done is closed or the store fails.
func (f *failure) await(done <-chan struct{}) error {
	select {
	case <-done:
		return nil
	case <-f.failed:
		return f.cause
	}
}

// openDB opens the database. Pebble flushes its write-ahead log first, and does not return while
// that flush fails.
func (s *kv) openDB(o *pebble.Options) (*pebble.DB, error) {
	var db *pebble.DB
	var err error
	done := make(chan struct{})
	o.Cache.Ref() // the call may outlive the store
	go func() {
		defer close(done)
		defer o.Cache.Unref()
		db, err = pebble.Open(s.path, o)
	}()
	if failed := s.failure.await(done); failed != nil {
		go func() {
			if <-done; err == nil {
				_ = db.Close() // the caller already has an error
			}
		}()
		return nil, failed
	}
	if err != nil {
		return nil, fmt.Errorf("cannot open %s (is another instance using the directory?): %w", s.path, err)
	}
	return db, nil
}

// reserve makes room for a batch. It limits the unflushed data to two memtables.
func (s *kv) reserve(db *pebble.DB, bytes int) error {
	granted := s.account.Fit(memTableWeight*(s.unflushed+bytes)) / memTableWeight
	if s.unflushed > 0 && s.unflushed+bytes > min(max(granted, memTableBytesMin), memTableBytes) {
		if err := s.startFlush(db); err != nil {
			return err
		}
	}
	s.unflushed += bytes
	return nil
}

// flush writes all batches to SSTables. An ingestion would otherwise wait for that inside Pebble.
func (s *kv) flush(db *pebble.DB) error {
	if s.unflushed > 0 {
		if err := s.startFlush(db); err != nil {
			return err
		}
	}
	return s.awaitFlush()
}

// startFlush waits for the previous flush and starts the next one.
func (s *kv) startFlush(db *pebble.DB) (err error) {
	if err := s.awaitFlush(); err != nil {
		return err
	}
	s.unflushed = 0
	s.flushing, err = db.AsyncFlush()
	return err
}

func (s *kv) awaitFlush() error {
	if s.flushing == nil {
		return nil
	}
	return s.failure.await(s.flushing)
}
