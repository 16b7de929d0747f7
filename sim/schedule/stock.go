//go:build !moldau_sim

package schedule

// Set sets the policy and reports whether the runtime supports policies.
func Set(Policy) bool { return false }

// Nudge changes the schedule of a guest, and does nothing in this build.
func Nudge(int) {}
