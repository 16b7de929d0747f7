package decide

import "slices"

// Provision returns the steps that give each node its volume claim and its pod. The steps are
// independent, so a failure for one node does not delay the others. None of them stops a running
// process. The caller observes the state again and repeats the call until it returns no steps.
func Provision(s State) (steps []Step) {
	// The first pods list all controllers, so the records must be complete before any pod is created.
	if !s.Formed && slices.ContainsFunc(s.Nodes, postponed) {
		return nil
	}
	for _, phase := range []func(*State, Node) *Step{provisionVolume, provisionPod} {
		for _, n := range s.Nodes {
			if next := phase(&s, n); next != nil {
				steps = append(steps, *next)
			}
		}
		if len(steps) > 0 && !s.Formed {
			break
		}
	}
	return steps
}

// postponed reports whether a new broker must wait, because some clients could not reach its
// partitions. An existing broker does not wait, and starts without the listener.
func postponed(n Node) bool { return n.Unexposed && n.Held == 0 }

func provisionVolume(s *State, n Node) *Step {
	switch {
	case postponed(n):
		return nil
	case n.Volume == VolumeMissing && n.Held|n.Wanted != 0:
		n.Held |= n.Wanted
		return step(CreateVolume, n, Provisioning, "creating the volume claim of node %d", n.ID)
	case n.Volume == VolumeMissing:
		return nil
	case !n.Held.Has(n.Wanted):
		return hold(n, n.Held|n.Wanted, Provisioning)
	case !s.Formed && n.Held != n.Wanted && n.Pod == Pending:
		// The bootstrap waits for every listed controller, also for one that cannot be scheduled.
		return hold(n, n.Wanted, Provisioning)
	}
	return nil
}

func provisionPod(_ *State, n Node) *Step {
	switch {
	case n.Pod == Missing && n.Volume == VolumePresent && n.Held != 0 && n.Held.Has(n.Wanted):
		return step(CreatePod, n, Provisioning, "creating the pod of node %d", n.ID)
	case n.Pod == Ended:
		return step(DeletePod, n, Provisioning, "replacing the pod of node %d, which has ended", n.ID)
	case (n.Pod == Pending || n.Pod == Crashed) && (n.Outdated || n.Held == 0):
		return step(DeletePod, n, Provisioning, "deleting the outdated pod of node %d, which is not running", n.ID)
	}
	return nil
}
