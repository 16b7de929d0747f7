//go:build !wasip1 && !moldau_sim

package engine

import (
	"github.com/moldau/moldau/streams"
	"github.com/moldau/moldau/streams/disk"
)

// memoryStoreBytes is the size at which a partition of a store moves from memory to disk.
const memoryStoreBytes = 8 << 20

// storesIn returns a function that sets the stores of one query.
func storesIn(dir string, memory *streams.Memory) func(*streams.Config) {
	shared := disk.NewEngine(memory)
	return func(cfg *streams.Config) { cfg.Stores = shared.Above(dir, memoryStoreBytes) }
}
