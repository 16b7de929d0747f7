package decide

import (
	"testing"

	"github.com/moldau/moldau/internal/client/admin/safestop"
)

// reconcile executes the steps of one reconciliation, and checks that each is safe.
func reconcile(t *testing.T, w *world, seen map[Action]int) Step {
	s := w.observe()
	steps := Provision(s)
	if len(steps) == 0 {
		next := Next(s)
		if next.Action == CheckStop {
			s.Obstacles[next.Node] = safestop.Check(w.cluster(false), next.Node)
			next = Next(s)
		}
		steps = []Step{next}
	}
	for _, step := range steps[:1+w.random.IntN(len(steps))] {
		seen[step.Action]++
		m, n := &w.machines[step.Node], s.Nodes[step.Node]
		switch step.Action {
		case DeletePod:
			if obstacles := safestop.Check(w.cluster(true), m.ID); m.Pod == Ready && len(obstacles) > 0 {
				t.Fatalf("%s, although %s", step.Message, obstacles[0].Reason)
			}
		case DeleteVolume, Unregister:
			if n.Replicas > 0 || m.serves(Broker) || step.Action == DeleteVolume && (m.voter || m.Pod != Missing) {
				t.Fatalf("%s, although the node is in use: %+v", step.Message, n)
			}
		}
		w.execute(step)
		if _, ok := w.quorum(); !ok && (step.Action == AddVoter || step.Action == RemoveVoter) {
			t.Fatalf("the quorum has no majority after %s", step.Message)
		}
	}
	return steps[0]
}

// TestConverges changes the specification, injects faults and interrupts steps at random. No step
// may be unsafe, and the cluster must reach its specification when the disturbances end.
func TestConverges(t *testing.T) {
	seen := map[Action]int{}
	for seed := range uint64(500) {
		passed := t.Run("", func(t *testing.T) {
			w := newWorld(seed)
			for range 300 {
				if w.random.IntN(12) == 0 {
					w.disturb()
				}
				w.advance(&w.machines[w.random.IntN(modelNodes)])
				reconcile(t, w, seen)
			}
			last := Step{}
			for i := 0; last.Action != Done; i++ {
				if i == 3000 {
					t.Fatalf("seed %d is stuck at %+v\n%+v", seed, last, w.machines)
				}
				w.advance(&w.machines[w.random.IntN(modelNodes)])
				last = reconcile(t, w, seen)
			}
			for i, n := range w.observe().Nodes {
				m, broker := w.machines[i], n.Wanted.Has(Broker)
				if n.PodRoles != n.Wanted || n.Outdated || m.voter != n.Wanted.Has(Controller) || m.Emptied ||
					n.Registered != broker || broker && m.cordoned || !broker && n.Replicas > 0 || (n.Volume == VolumePresent) != (n.Wanted != 0) {
					t.Fatalf("seed %d: node %d does not match its specification: %+v", seed, n.ID, m)
				}
			}
		})
		if !passed {
			t.Fatalf("seed %d failed", seed)
		}
	}
	for _, action := range []Action{CreateVolume, DeleteVolume, SetRecord, CreatePod, DeletePod, AddVoter, RemoveVoter, Drain, Release, Rebalance, Unregister} {
		if seen[action] == 0 {
			t.Errorf("no seed reached %s", action)
		}
	}
}
