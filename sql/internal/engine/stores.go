//go:build !wasip1 && !moldau_sim

package engine

import (
	"github.com/moldau/moldau/streams"
	"github.com/moldau/moldau/streams/disk"
)

// memoryStoreBytes is the size at which a partition of a store moves from memory to disk.
const memoryStoreBytes = 8 << 20

// storesIn returns the streams.Config.Stores of one query.
func storesIn(dir string) func(app, store string, partition int32) (streams.KV, error) {
	return disk.Above(dir, memoryStoreBytes)
}
