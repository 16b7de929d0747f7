package replication

import (
	"fmt"
	"slices"
	"time"

	"github.com/moldau/moldau/sim/internal/draws"
	"github.com/moldau/moldau/sim/internal/harness"
	"github.com/moldau/moldau/sim/internal/world"
)

// This file has the cases of the scenario degraded-minority other than faults of a minority of single nodes.

const (
	// adaptsWithin is how long a slow majority may take to adapt its timeouts and to elect a controller.
	adaptsWithin = 25 * time.Second
	// slowTimeout is the clients' request timeout if each write needs a slow node.
	slowTimeout = 10 * time.Second
	// cutOffWithin is how long the brokers of an isolated zone may keep naming leaders.
	cutOffWithin = 4 * time.Second
	// dampedAfter is the number of failures of a link after which it must no longer stall writes for dampedWithin.
	dampedAfter  = 2
	dampedWithin = 2 * time.Second
)

// needSlowNode makes one of three nodes slow and stops another, so that each decision and write needs the slow one.
func needSlowNode(s *harness.Stage, seen *decisions) {
	if !s.Next(s.Between(harness.ApartFirst, harness.FirstFaultBy)) {
		return
	}
	nodes := slices.Clone(s.World.Nodes())
	s.Rand.Shuffle(len(nodes), func(i, j int) { nodes[i], nodes[j] = nodes[j], nodes[i] })
	slow, dead := &badNode{Stage: s, node: nodes[0]}, nodes[1]
	s.World.Trace("inject", fmt.Sprintf("degraded-minority: %s is slow, and %s will stop", slow.node.Host, dead.Host))
	if s.Rand.IntN(2) == 0 {
		slow.delayLinks(nodes[1:])
	} else {
		slow.delaySyncs(draws.OneOf(s.Rand, 200*time.Millisecond, 400*time.Millisecond, 950*time.Millisecond))
	}
	s.World.Sleep(s.Between(0, 8*time.Second), nil)
	if s.Rand.IntN(2) == 0 {
		dead.Kill()
	} else {
		dead.Pause()
	}
	s.World.Sleep(adaptsWithin, nil)
	seen.restart()
	demandAppends(s, "the majority was slow", appendsWithin)
	s.World.Sleep(appendsWithin, nil)
	seen.expectCalm(s, nodes[:2])
}

// isolateZone cuts two of six brokers off from the others, but not from each other or from the clients.
func isolateZone(s *harness.Stage, seen *decisions) {
	if !s.Next(s.Between(harness.ApartFirst, harness.FirstFaultBy)) {
		return
	}
	nodes := s.World.Nodes()
	first := s.Rand.IntN(zones)
	zone := []*world.Node{nodes[first], nodes[first+zones]}
	s.World.Trace("inject", fmt.Sprintf("degraded-minority: the zone of %s and %s", zone[0].Host, zone[1].Host))
	seen.restart()
	for _, inside := range zone {
		for _, outside := range nodes {
			if !slices.Contains(zone, outside) {
				s.Disconnect(inside, outside)
			}
		}
	}
	demandProgress(s, 1)
	s.World.Sleep(cutOffWithin, nil)
	seen.expectCutOff(s, zone)
	s.World.Sleep(requestsWithin-cutOffWithin, nil)
	seen.expectCalm(s, zone)
}

// flapLink lets the link between two standbys fail again and again.
func flapLink(s *harness.Stage, seen *decisions) {
	if !s.Next(s.Between(harness.ApartFirst, harness.FirstFaultBy)) {
		return
	}
	ends := slices.DeleteFunc(slices.Clone(s.World.Nodes()), func(n *world.Node) bool { return n == s.Controller() })
	down, up := s.Between(5*time.Second, 7*time.Second), s.Between(5*time.Second, 7*time.Second)
	s.World.Trace("inject", fmt.Sprintf("degraded-minority: %s and %s, down for %v and up for %v",
		ends[0].Host, ends[1].Host, down, up))
	seen.restart()
	for failures := range dampedAfter + 1 {
		s.Disconnect(ends[0], ends[1])
		if failures == dampedAfter {
			s.World.Sleep(time.Second, nil) // the appends in flight have returned
			demandAppends(s, "a link kept failing", dampedWithin)
			s.World.Sleep(down, nil)
			break
		}
		s.World.Sleep(down, nil)
		s.Reconnect(ends[0], ends[1])
		s.World.Sleep(up, nil)
	}
	seen.expectCalm(s, ends)
}

// dropControllersLargePackets gives the active controller a wrong MTU. Its heartbeats and small probes still
// succeed, so only missing progress shows the fault.
func dropControllersLargePackets(s *harness.Stage, seen *decisions) {
	if !s.Next(s.Between(harness.ApartFirst, harness.FirstFaultBy)) {
		return
	}
	b := &badNode{Stage: s, node: s.Controller()}
	s.World.Trace("inject", "degraded-minority: mtu "+b.node.Host)
	seen.restart()
	b.dropLargePackets()
	demandProgress(s, 1)
	s.World.Sleep(requestsWithin, nil)
	seen.expectCalm(s, append(b.others, b.node))
}
