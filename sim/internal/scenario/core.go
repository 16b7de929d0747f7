//go:build moldau_sim_core

package scenario

// withLibraries returns scenarios without names, which Find rejects. The host never asks the core guest
// to run a scenario with Libraries.
func withLibraries() libraryScenarios { return libraryScenarios{} }

// checkFeatures accepts any value. No scenario of the core guest has features, and the host has checked them.
func checkFeatures(string) error { return nil }
