//go:build moldau_sim

package schedule

import (
	"hash/maphash"
	_ "unsafe" // for go:linkname
)

// Nudge draws n values from the scheduler's stream and from the runtime's, as an edit that adds n locks and
// n maps would. The rest of the run then takes another course.
func Nudge(n int) {
	for range n {
		yieldPoint()
		maphash.MakeSeed()
	}
}

//go:linkname yieldPoint runtime.simYieldPoint
func yieldPoint()

// Set sets the policy and reports whether the runtime supports policies.
func Set(p Policy) bool {
	setSchedule(p.YieldOneIn, p.ChangeOneIn)
	return true
}

//go:linkname setSchedule runtime.simSetSchedule
func setSchedule(yieldOneIn, changeOneIn uint32)
