//go:build wasip1 || moldau_sim

package engine

import "github.com/moldau/moldau/streams"

// storesIn keeps all stores in memory. Pebble uses the real disk, and does not support wasip1.
func storesIn(string, *streams.Memory) func(*streams.Config) { return func(*streams.Config) {} }
