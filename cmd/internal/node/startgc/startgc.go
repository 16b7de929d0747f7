// Package startgc postpones garbage collection while the binary starts.
//
// The initializers of the linked libraries allocate about as much memory as triggers the first
// collection, and a node's recovery then grows the heap from zero to its full size. The many small
// collections would take a tenth of the startup time.
//
// The package takes effect when it is imported. Go initializes packages in the order of their import
// paths as soon as their imports are initialized, so this package must import as little as possible.
// It has no effect if the operator has set GOGC.
package startgc

import (
	"os"
	"runtime/debug"
)

const (
	// startPercent lets the heap reach 16 MiB before the first collection.
	startPercent = 400
	// DefaultPercent is the Go runtime's default.
	DefaultPercent = 100
)

func init() { set(startPercent) }

// End sets the collection target percentage for the rest of the process's life.
func End(percent int) { set(percent) }

func set(percent int) {
	if os.Getenv("GOGC") == "" {
		debug.SetGCPercent(percent)
	}
}
