//go:build moldau_sim_core

package harness

// This file replaces backup.go in the core guest, which omits the client libraries that drills use.

type driller struct{}

const omitted = "the core guest cannot run a scenario with libraries"

func resetStreak(*driller)          { panic(omitted) }
func (*run) requireBackup(*driller) { panic(omitted) }
