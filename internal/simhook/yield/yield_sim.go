//go:build moldau_sim

package yield

import _ "unsafe" // for go:linkname

// Visit, if not nil, is called at every point, and may block the goroutine. A guest has one thread,
// so the variable needs no lock.
var Visit func()

// Point lets the simulator's seeded scheduler choose the next goroutine. It needs the modified
// runtime in sim/internal/overlay.
func Point() {
	point()
	if Visit != nil {
		Visit()
	}
}

// Deliver, if not nil, is called for every message, and may block the goroutine.
var Deliver func(kind string)

// Message passes a message within a node to Deliver.
func Message(name, part string) {
	if Deliver != nil {
		Deliver(name + " " + part)
	}
}

//go:linkname point runtime.simYieldPoint
func point()
