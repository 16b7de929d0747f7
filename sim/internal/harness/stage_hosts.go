package harness

import (
	"time"

	"github.com/moldau/moldau/sim/internal/world"
)

// This file has the steps of the scripts that run programs on their own hosts.

// Seeds returns the client addresses of all nodes.
func Seeds(s *Stage) (seeds []string) {
	for _, n := range s.World.Nodes() {
		seeds = append(seeds, n.Address())
	}
	return seeds
}

// StartHosts starts hosts, none of which may be running.
func StartHosts(hosts ...*world.Host) {
	for _, h := range hosts {
		err := h.Start()
		if err != nil {
			panic(err)
		}
	}
}

// StopHosts stops one host after another. It kills a host that takes longer than limit.
func StopHosts(s *Stage, limit time.Duration, hosts ...*world.Host) {
	for _, h := range hosts {
		err := h.Stop(limit)
		if err != nil {
			s.World.Trace(h.Name, err.Error())
		}
	}
}
