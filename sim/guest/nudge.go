//go:build moldau_sim

package main

import (
	"hash/maphash"
	_ "unsafe" // for go:linkname
)

// nudge draws n values from the scheduler's stream and from the runtime's, as an edit that adds n locks and
// n maps would. The run then takes another course.
func nudge(n int) {
	for range n {
		yieldPoint()
		maphash.MakeSeed()
	}
}

//go:linkname yieldPoint runtime.simYieldPoint
func yieldPoint()
