package decide

// addVoters gives a vote to each wanted controller that has caught up. That includes a voter that
// has lost its volume.
func addVoters(s *State) (waiting *Step) {
	for _, n := range s.Nodes {
		isVoter, _ := s.voter(n.ID)
		switch {
		case !n.Wanted.Has(Controller) || isVoter && !n.Emptied:
		case !n.PodRoles.Has(Controller): // roll restarts the pod with the role
		case !n.Observing || !n.Pod.Running():
			waiting = wait(ChangingQuorum, "waiting for controller %d to catch up with the metadata log", n.ID)
		case n.Emptied:
			return step(AddVoter, n, ChangingQuorum, "restoring the vote of node %d, which has lost its volume", n.ID)
		default:
			return step(AddVoter, n, ChangingQuorum, "adding node %d to the metadata quorum", n.ID)
		}
	}
	return waiting
}

// removeVoters removes the controllers that are no longer wanted, one at a time.
func removeVoters(s *State) *Step {
	var next *Node
	for _, n := range s.Nodes {
		if !n.Held.Has(Controller) || n.Wanted.Has(Controller) || n.Volume == VolumeMissing {
			continue
		}
		if isVoter, _ := s.voter(n.ID); !isVoter {
			return hold(n, n.Held&^Controller, ChangingQuorum)
		}
		if next == nil || s.removalOrder(n) < s.removalOrder(*next) {
			next = &n
		}
	}
	if next == nil {
		return nil
	}
	// Removing a voter that is not caught up never lowers the number of failures that the quorum tolerates.
	if _, caughtUp := s.voter(next.ID); caughtUp {
		for _, n := range s.Nodes {
			if _, ok := s.voter(n.ID); n.Wanted.Has(Controller) && !ok {
				return wait(ChangingQuorum, "node %d keeps its vote until controller %d is a caught-up voter", next.ID, n.ID)
			}
		}
	}
	remaining := 0
	for _, v := range s.Voters {
		if v.ID != next.ID && v.CaughtUp {
			remaining++
		}
	}
	if required := (len(s.Voters)-1)/2 + 1; remaining < required {
		return wait(ChangingQuorum, "without node %d, the metadata quorum would have %d caught-up voters and need %d", next.ID, remaining, required)
	}
	return step(RemoveVoter, *next, ChangingQuorum, "removing node %d from the metadata quorum", next.ID)
}

// removalOrder ranks voters: those that are behind leave first, and the active controller leaves last.
func (s *State) removalOrder(n Node) int {
	switch _, caughtUp := s.voter(n.ID); {
	case !caughtUp:
		return 0
	case n.ID != s.Leader:
		return 1
	}
	return 2
}
