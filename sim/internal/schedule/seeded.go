//go:build moldau_sim

package schedule

import _ "unsafe" // for go:linkname

// Set sets the policy and reports whether the runtime supports policies.
func Set(p Policy) bool {
	setSchedule(p.YieldOneIn, p.ChangeOneIn)
	return true
}

//go:linkname setSchedule runtime.simSetSchedule
func setSchedule(yieldOneIn, changeOneIn uint32)
