//go:build !moldau_sim

package schedule

// Set sets the policy and reports whether the runtime supports policies.
func Set(Policy) bool { return false }
