package node

import (
	"time"

	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/cmd/internal/node/resident"
	"github.com/moldau/moldau/cmd/internal/node/startgc"
)

const (
	// gcPercent keeps the heap close to its live size. Most of the heap is request memory, which is
	// limited and reused, so collections are rare anyway.
	gcPercent = 50
	// settleAfter is how long a ready node waits before it releases memory, so that the work does
	// not delay the first clients.
	settleAfter = 200 * time.Millisecond
)

// settle releases the memory that only the startup needed, unless stop is closed first.
func settle(c clock.Clock, stop <-chan struct{}) {
	if c.Sleep(settleAfter, stop) {
		startgc.End(gcPercent)
		resident.Release()
	}
}
