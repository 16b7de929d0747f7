//go:build moldau_sim_core

package harness

import (
	"github.com/moldau/moldau/broker/event"
	"github.com/moldau/moldau/disk/object/simstore"
)

// This file replaces backup.go in the core guest, which omits the client libraries that drills use.

type driller struct{}

const omitted = "the core guest cannot run a scenario with libraries"

func resetStreak(*driller)                       { panic(omitted) }
func showDriller(*driller, event.Event)          { panic(omitted) }
func (*run) attachDriller(*driller)              { panic(omitted) }
func pointsOf(*driller) (*simstore.Bucket, bool) { panic(omitted) }
func (*run) requireBackup(*driller)              { panic(omitted) }
