package disk

import (
	"math"
	"os"
	"sync"

	"github.com/moldau/moldau/internal/base/budget"
	"github.com/moldau/moldau/streams"
	"github.com/moldau/moldau/streams/internal/engine"
)

// Above is like In, but keeps each partition of a store in memory until it exceeds the given size, or until the
// stores exceed their share of the budget. A small store is restored from its changelog almost immediately. The
// stores on disk share one database, because each open database costs memory, files and goroutines. Each instance
// of an application needs its own call of Above.
func (e *Engine) Above(dir string, bytes int) func(app, store string, partition int32) (streams.KV, error) {
	all := &spillers{engine: e, dir: dir, limit: bytes}
	return all.open
}

// Above calls the method of a new Engine.
func Above(dir string, bytes int) func(app, store string, partition int32) (streams.KV, error) {
	return NewEngine(streams.NewMemory()).Above(dir, bytes)
}

// spillers holds what the stores of one instance share.
type spillers struct {
	engine *Engine
	dir    string
	limit  int
	// index is opened before all other stores. State without an entry in a persistent index would be rebuilt at
	// the next start.
	index  *spilling
	shared shared

	mu      sync.Mutex
	stores  int             // the open stores that started in memory
	account *budget.Account // open while there are such stores
	bytes   int             // their size in memory
}

func (all *spillers) open(app, store string, partition int32) (streams.KV, error) {
	own := pathOf(all.dir, app, store, partition)
	_, err := os.Stat(own)
	if err == nil { // the index, or a store of In or of an earlier version
		return all.engine.In(all.dir)(app, store, partition)
	}
	s := &spilling{all: all, kv: engine.NewMemory()}
	if store == engine.IndexStore {
		s.open = func() (streams.KV, error) { return all.engine.In(all.dir)(app, store, partition) }
		all.index = s
	} else {
		path := pathOf(all.dir, app, sharedStore, 0)
		s.open = func() (streams.KV, error) { return all.shared.open(all.engine, path, store, partition) }
		kv, err := s.existing(path)
		if kv != nil || err != nil {
			return kv, err
		}
	}
	all.mu.Lock()
	defer all.mu.Unlock()
	if all.stores == 0 {
		all.account = all.engine.memory.Open(budget.Caches)
	}
	all.stores++
	return s, nil
}

// resize records the size of a store in memory, and reports whether the stores fit into their share.
func (all *spillers) resize(s *spilling, bytes int) (fits bool) {
	all.mu.Lock()
	defer all.mu.Unlock()
	all.bytes += bytes - s.bytes
	s.bytes = bytes
	return all.bytes <= all.account.Fit(all.bytes)
}

// spilling is a store that moves from memory to disk.
type spilling struct {
	all   *spillers
	open  func() (streams.KV, error)
	bytes int // guarded by all.mu

	writing sync.Mutex // the index has several writers
	closing sync.Once
	mu      sync.RWMutex
	kv      streams.KV
}

// existing returns the store if it is in the shared database, and otherwise nil.
func (s *spilling) existing(path string) (streams.KV, error) {
	_, err := os.Stat(path)
	if os.IsNotExist(err) {
		return nil, nil
	}
	return s.open()
}

func (s *spilling) current() streams.KV {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.kv
}

func (s *spilling) Get(key []byte) ([]byte, error) { return s.current().Get(key) }
func (s *spilling) Offset() int64                  { return s.current().Offset() }

func (s *spilling) Close() error {
	s.closing.Do(func() {
		all := s.all
		all.resize(s, 0)
		all.mu.Lock()
		defer all.mu.Unlock()
		all.stores--
		if all.stores == 0 {
			all.account.Close()
		}
	})
	return s.current().Close()
}

// Sync makes the changes of a store on disk durable. A store in memory is rebuildable.
func (s *spilling) Sync() error { return engine.Sync(s.current()) }

func (s *spilling) Range(from, to []byte, limit int) ([]streams.Entry, error) {
	return s.current().Range(from, to, limit)
}

func (s *spilling) Apply(changes []streams.Entry, offset int64) error {
	s.writing.Lock()
	defer s.writing.Unlock()
	if err := s.current().Apply(changes, offset); err != nil {
		return err
	}
	memory, ok := s.current().(*engine.Memory)
	if !ok {
		return nil
	}
	bytes := memory.Bytes()
	grown := bytes > s.bytes // only writers change it
	fits := s.all.resize(s, bytes)
	if bytes <= s.all.limit && (fits || !grown || s == s.all.index) {
		return nil
	}
	return s.spill()
}

// spill moves the store to disk, in one atomic write. The caller holds s.writing.
func (s *spilling) spill() error {
	memory, ok := s.current().(*engine.Memory)
	if !ok {
		return nil
	}
	if index := s.all.index; index != nil && index != s {
		index.writing.Lock()
		err := index.spill()
		index.writing.Unlock()
		if err != nil {
			return err
		}
	}
	all, _ := memory.Range(nil, nil, math.MaxInt) // reading from memory cannot fail
	kv, err := s.open()
	if err != nil {
		return err
	}
	if err := kv.Apply(all, memory.Offset()); err != nil {
		_ = kv.Close() // returns the same failure
		return err
	}
	s.all.resize(s, 0)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.kv = kv
	return nil
}
