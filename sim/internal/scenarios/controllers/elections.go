package controllers

import (
	"slices"
	"strings"

	"github.com/moldau/moldau/disk/simfs"
	"github.com/moldau/moldau/sim/internal/draws"
	"github.com/moldau/moldau/sim/internal/harness"
	"github.com/moldau/moldau/sim/internal/world"
)

// SecondCandidate requests a voter's vote twice in one term, with a restart in between.
func SecondCandidate() harness.Scenario {
	return harness.Scenario{
		Name: "second-candidate",
		About: "an election is interrupted: a controller that has just voted, or has failed to write its vote, restarts, " +
			"and a controller that missed the election is a candidate in the same term: no voter votes twice",
		Plan: func(d *harness.Draw) harness.Plan { return harness.BusyQuorum(d, interruptElection) },
	}
}

const (
	// voteFile is the file that stores a controller's term and vote.
	voteFile = "moldau.stable"
	// voteWrites is the number of writes to that file during an election: two copies of the term
	// and two of the vote.
	voteWrites = 4
)

// interruptElection isolates the active controller and partitions the other two before either has
// won.
func interruptElection(s *harness.Stage) {
	defer s.HealAll()
	missed := s.Controller()
	if missed == nil {
		return
	}
	others := without(s.World.Nodes(), missed)
	defer s.Keep(others)()
	defer s.Link(others[0], others[1], slow)()
	defer s.Link(others[1], others[0], slow)()
	s.World.Trace("inject", "second-candidate: "+missed.Host+" misses an election")
	before := []string{voteOf(others[0]), voteOf(others[1])}
	changed := func(i int) bool { return voteOf(others[i]) != before[i] }
	s.World.Fabric.Isolate(missed.Host)
	if !s.PollUntil(func() bool { return changed(0) || changed(1) }) {
		return
	}
	candidate := 0
	if !changed(0) {
		candidate = 1
	}
	voter, other := others[candidate], others[1-candidate]
	if s.Rand.IntN(3) > 0 { // pick the voter, not the candidate that voted for itself
		voter, other = other, voter
		if s.Rand.IntN(2) == 0 {
			defer failVoteWrite(s, voter)()
		}
		s.PollUntil(func() bool { return changed(1-candidate) || !voter.Running() })
	}
	s.World.Fabric.Isolate(other.Host)
	s.SleepAbout(harness.LongDelay)
	s.World.Trace("inject", "second-candidate: "+voter.Host+" restarts")
	if s.Rand.IntN(2) == 0 {
		voter.Kill()
	} else {
		voter.PowerLoss()
	}
	s.World.Fabric.Rejoin(missed.Host)
	s.Start(voter)
	s.SleepAbout(harness.AWhile)
}

// failVoteWrite makes one of a voter's next writes of its term and vote fail, unless cancel is
// called first.
func failVoteWrite(s *harness.Stage, n *world.Node) (cancel func()) {
	spared := draws.OneOf(s.Rand, s.Rand.IntN(voteWrites), voteWrites/2) // only that write's failure loses the vote
	return n.Disk.Once(simfs.WriteError, func(name string) bool {
		if !strings.HasSuffix(name, voteFile) {
			return false
		}
		spared--
		return spared < 0
	})
}

// voteOf returns the contents of a controller's term and vote file.
func voteOf(n *world.Node) string {
	return string(slices.Concat(harness.FilesIn(n, harness.RaftDir(n), func(name string) bool { return name == voteFile })...))
}

// StaleCandidate lets a controller without the latest entries ask for votes when the active one is lost.
func StaleCandidate() harness.Scenario {
	return harness.Scenario{
		Name:  "stale-candidate",
		About: "a controller that has missed committed entries returns just as the active controller is isolated: it is not elected, and the entries survive",
		Plan:  func(d *harness.Draw) harness.Plan { return harness.BusyQuorum(d, returnStale) },
	}
}

func returnStale(s *harness.Stage) {
	defer s.HealAll()
	active := s.Controller()
	if active == nil {
		return
	}
	stale := draws.OneOf(s.Rand, s.Others(active)...)
	s.World.Trace("inject", "stale-candidate: "+stale+" misses entries of "+active.Host)
	s.World.Fabric.Isolate(stale)
	s.SleepAbout(harness.UntilFenced)
	s.World.Fabric.Isolate(active.Host)
	s.World.Fabric.Rejoin(stale)
	s.SleepAbout(harness.AWhile)
}
