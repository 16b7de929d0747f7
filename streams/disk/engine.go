package disk

import (
	"fmt"
	"os"
	"path/filepath"
	"sync"

	"github.com/cockroachdb/pebble/v2"

	"github.com/moldau/moldau/internal/base/budget"
	"github.com/moldau/moldau/streams"
	"github.com/moldau/moldau/streams/internal/engine"
)

// cacheBytesMin is the size of the block cache if the budget allows nothing.
const cacheBytesMin = 8 << 20

// Engine opens stores that share a block cache and a memory budget. A process with several applications should
// have one Engine.
type Engine struct {
	memory *streams.Memory

	mu    sync.Mutex
	cache *pebble.Cache // Pebble shrinks it by the size of the memtables
	users int
}

// NewEngine returns an Engine for the budget in streams.Config.Memory.
func NewEngine(memory *streams.Memory) *Engine { return &Engine{memory: memory} }

// In returns a function for streams.Config.Stores. It keeps each store in its own directory,
// dir/APPLICATION/STORE-PARTITION.
func (e *Engine) In(dir string) func(app, store string, partition int32) (streams.KV, error) {
	return func(app, store string, partition int32) (streams.KV, error) {
		s, err := e.create(pathOf(dir, app, store, partition))
		if err != nil {
			return nil, err
		}
		s.synced = store == engine.IndexStore
		return s, nil
	}
}

// In calls the method of a new Engine.
func In(dir string) func(app, store string, partition int32) (streams.KV, error) {
	return NewEngine(streams.NewMemory()).In(dir)
}

func pathOf(dir, app, store string, partition int32) string {
	return filepath.Join(dir, app, fmt.Sprintf("%s-%d", store, partition))
}

// create opens a database, which need not exist.
func (e *Engine) create(path string) (*kv, error) {
	if err := os.MkdirAll(path, 0o750); err != nil {
		return nil, err
	}
	return e.open(path, nil)
}

// join returns the memory for one more database. The database must call leave.
func (e *Engine) join() (*pebble.Cache, *budget.Account) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.users == 0 {
		e.cache = pebble.NewCache(int64(max(cacheBytesMin, e.memory.Size(budget.Storage))))
	}
	e.users++
	return e.cache, e.memory.Open(budget.Storage)
}

func (e *Engine) leave(account *budget.Account) {
	account.Close()
	e.mu.Lock()
	defer e.mu.Unlock()
	e.users--
	if e.users == 0 {
		e.cache.Unref()
		e.cache = nil
	}
}
