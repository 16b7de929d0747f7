package controllers

import (
	"slices"

	"github.com/moldau/moldau/net/simnet"
	"github.com/moldau/moldau/sim/internal/actor"
	"github.com/moldau/moldau/sim/internal/harness"
	"github.com/moldau/moldau/sim/internal/world"
)

// VoterLosesPower reproduces KAFKA-10527 and tests that a controller persists its term and vote.
// Two voters elect a leader, and one of them loses power. If the other voter forgot its vote, it
// could elect the node that missed the election in the same term. If the leader forgot its state,
// it could continue in that term without the entries that it lost.
func VoterLosesPower() harness.Scenario {
	return harness.Scenario{
		Name:  "voter-loses-power",
		About: "a newly elected controller, or its voter, loses power and returns with a controller that missed the election: the term has no second leader, and committed entries survive (KAFKA-10527)",
		Plan: func(d *harness.Draw) harness.Plan {
			return harness.BusyQuorum(d, func(s *harness.Stage) {
				missed := s.Controller()
				s.World.Trace("inject", "voter-loses-power: "+missed.Host+" misses an election")
				s.World.Fabric.Isolate(missed.Host)
				s.SleepAbout(harness.UntilFenced)
				if elected := s.Controller(); elected != missed {
					rest := without(s.World.Nodes(), missed, elected)
					voted := rest[len(rest)-1]
					victim, other := voted, elected
					if s.Rand.IntN(2) == 0 {
						victim, other = elected, voted
						awaitUnacknowledged(s, elected, voted)
					}
					// Clients still reach the other controller. If it was elected, it briefly
					// continues to make decisions alone.
					s.Disconnect(other, missed)
					s.Disconnect(other, victim)
					victim.PowerLoss()
					s.World.Fabric.Rejoin(missed.Host)
					s.Start(victim)
					s.SleepAbout(harness.AWhile)
				}
				s.HealAll()
			})
		},
	}
}

// awaitUnacknowledged waits until a controller has stored an entry from the active controller, and
// its acknowledgment is still in flight.
func awaitUnacknowledged(s *harness.Stage, active, has *world.Node) {
	defer s.Link(has, active, slow)()
	had, _ := raftEnd(has)
	s.PollUntil(func() bool { end, _ := raftEnd(has); return end > had })
}

func slow(l *simnet.Link) { l.Delay += harness.LongDelay }

// OlderEntry reproduces figure 8 of the Raft paper with three controllers.
func OlderEntry() harness.Scenario {
	return harness.Scenario{
		Name:  "older-entry-is-replaced",
		About: "a majority has an entry from an older term, and a controller without it is elected: the entry was not committed, and no client saw it (Raft, figure 8)",
		Plan:  func(d *harness.Draw) harness.Plan { return harness.BusyQuorum(d, figureEight) },
	}
}

func figureEight(s *harness.Stage) {
	defer s.HealAll()
	first := s.Controller()
	s.World.Trace("inject", "older-entry-is-replaced: "+first.Host)
	others := without(s.World.Nodes(), first)
	a, b := others[0], others[1]
	undo := []func(){s.Link(a, b, slow), s.Link(b, a, slow), s.Link(first, a, slow), s.Link(first, b, slow)}
	defer func() {
		for _, u := range undo {
			u()
		}
	}()
	// The first controller appends entries that no other controller receives.
	s.Disconnect(first, a)
	s.Disconnect(first, b)
	_, term := raftEnd(first)
	var second, third *world.Node
	if !s.PollUntil(func() bool {
		for i, n := range others {
			if _, t := raftEnd(n); t > term {
				second, third = n, others[1-i]
			}
		}
		return second != nil
	}) {
		return
	}
	// The second controller is elected, and is isolated before it replicates any entry.
	s.World.Fabric.Isolate(second.Host)
	s.World.Sleep(harness.Inflight, s.Stop)
	had, _ := raftEnd(third)
	s.Reconnect(first, third)
	// The first controller is re-elected. The third receives only its old entries.
	if !s.PollUntil(func() bool { has, _ := raftEnd(third); return has > had }) {
		return
	}
	s.World.Fabric.Isolate(first.Host)
	s.SleepAbout(harness.UntilFenced)
	s.World.Fabric.Rejoin(second.Host)
	s.SleepAbout(harness.AWhile)
}

// raftEnd returns the index and term of the last metadata log entry on a controller's disk.
func raftEnd(n *world.Node) (index int64, term int32) {
	for _, raw := range harness.FilesIn(n, harness.RaftDir(n), harness.IsRaftLog) {
		if i, t := actor.LastRaftEntry(raw); i > 0 {
			index, term = i, t
		}
	}
	return index, term
}

// without returns the nodes that are not excluded.
func without(nodes []*world.Node, excluded ...*world.Node) []*world.Node {
	return slices.DeleteFunc(slices.Clone(nodes), func(n *world.Node) bool { return slices.Contains(excluded, n) })
}
