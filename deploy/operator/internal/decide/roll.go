package decide

import (
	"fmt"
	"slices"

	"github.com/moldau/moldau/internal/client/admin/safestop"
)

// roll restarts the outdated pods, one at a time.
func roll(s *State) *Step {
	var next *Node
	for _, n := range s.Nodes {
		running := n.Pod.Running()
		if running && n.Outdated && n.Wanted != 0 && (next == nil || s.restartOrder(n) < s.restartOrder(*next)) {
			next = &n
		}
	}
	if next == nil {
		return nil
	}
	for _, n := range s.Nodes {
		// A terminating node may still respond to the check, although it is about to stop.
		if n.Pod == Terminating && n.Held != 0 {
			return wait(Rolling, "waiting for node %d to stop", n.ID)
		}
		if n.Demotion == DemotedKeepingUp { // waiting does not help, and the check below accounts for it
			n.Lagging = 0
			if n.Pod == CatchingUp {
				n.Pod = Ready
			}
		}
		// A revision that does not work stops the roll at its first node.
		if problem := s.Problem(n); problem != "" && !n.Outdated && n.Wanted != 0 && next.Pod.Serving() {
			return wait(Rolling, "the restart of node %d is waiting, because node %d %s", next.ID, n.ID, problem)
		}
	}
	obstacles, checked := s.Obstacles[next.ID]
	if !checked {
		return step(CheckStop, *next, Rolling, "checking that node %d is safe to stop", next.ID)
	}
	if i := slices.IndexFunc(obstacles, func(o safestop.Obstacle) bool { return !o.Permanent }); i >= 0 {
		return wait(Rolling, "node %d is not safe to stop yet: %s", next.ID, summarize(obstacles, i))
	}
	if len(obstacles) > 0 && !s.AllowDowntime {
		return wait(RestartBlocked, "node %d cannot restart without downtime: %s; add replicas, or set spec.allowDowntime", next.ID, summarize(obstacles, 0))
	}
	return step(DeletePod, *next, Rolling, "restarting node %d", next.ID)
}

// restartOrder ranks pods: those that serve the least restart first. The active controller restarts
// last, so that a roll causes one election.
func (s *State) restartOrder(n Node) int {
	switch {
	case !n.Pod.Serving():
		return 0
	case s.Problem(n) != "":
		return 1
	case n.ID != s.Leader:
		return 2
	}
	return 3
}

// summarize returns the reason of one obstacle, and counts the others.
func summarize(obstacles []safestop.Obstacle, shown int) string {
	if len(obstacles) == 1 {
		return obstacles[shown].Reason
	}
	return fmt.Sprintf("%s (and %d more)", obstacles[shown].Reason, len(obstacles)-1)
}
