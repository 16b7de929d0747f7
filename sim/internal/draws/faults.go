package draws

import (
	"slices"
	"time"

	"github.com/moldau/moldau/internal/base/invariant"
	"github.com/moldau/moldau/sim/internal/fault"
)

// Faults returns the named faults, which must exist.
func Faults(names ...string) []fault.Fault {
	found, err := fault.Find(names...)
	invariant.Check(err == nil, "%v", err)
	return found
}

// Groups of faults.
var (
	ProcessFaults = [...]string{"kill", "power", "kill-at", "kill-recovery", "crash-loop", "pause", "stop", "resettle"}
	NetworkFaults = [...]string{
		"net-delay", "net-spikes", "net-slow", "net-fragments", "net-resets", "net-lost-replies", "net-refused", "net-backlog", "net-reset",
		"net-half-open", "net-partition", "net-one-way", "net-isolated", "net-clog", "net-swizzle",
	}
	ClockFaults = [...]string{"clock-jump", "clock-drift", "clock-coarse"}
)

// ClusterFaults lists the faults that may affect a node of a cluster at any time.
var ClusterFaults = slices.Concat(ProcessFaults[:], NetworkFaults[:], ClockFaults[:], []string{"disk-slow", "disk-hang"})

// DiskErrorFaults lists the faults that fail individual calls.
var DiskErrorFaults = [...]string{"disk-read-error", "disk-write-error", "disk-sync-error", "disk-name-error"}

// DiskFaultEvery is the mean interval of each of those faults in a cluster.
const DiskFaultEvery = 8 * time.Second

// FrequentFaults returns the named faults with the given mean interval.
func FrequentFaults(every time.Duration, names ...string) []fault.Fault {
	found := Faults(names...)
	for i := range found {
		found[i].Every = every
	}
	return found
}
