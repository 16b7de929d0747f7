package decide

import (
	"fmt"
	"strings"
	"testing"

	"github.com/moldau/moldau/internal/client/admin/safestop"
)

const both = Broker | Controller

// healthy returns a cluster of three voters and two more brokers. Node 1 is the active controller.
func healthy() State {
	s := State{Formed: true, Observed: true, Leader: 1, Obstacles: map[int32][]safestop.Obstacle{}}
	for id := int32(1); id <= 5; id++ {
		roles := Broker
		if id <= 3 {
			roles, s.Voters = both, append(s.Voters, safestop.Voter{ID: id, CaughtUp: true})
		}
		s.Nodes = append(s.Nodes, Node{
			ID: id, Wanted: roles, Record: Record{roles, true}, Volume: VolumePresent, Pod: Ready, PodRoles: roles,
			Registered: true, InService: true, Replicas: 6, Observing: id > 3,
		})
		s.Obstacles[id] = nil
	}
	return s
}

// first returns the first step of a reconciliation, as the action followed by its nodes or its reason.
func first(s State) string {
	next := Next(s)
	if steps := Provision(s); len(steps) > 0 {
		next = steps[0]
	}
	switch next.Action {
	case Done, Wait:
		return strings.TrimSpace(fmt.Sprint(next.Action, " ", next.Reason))
	case Drain:
		return fmt.Sprint(next.Action, " ", next.Leaving)
	case Rebalance:
		return fmt.Sprint(next.Action, " ", next.Joining)
	}
	return fmt.Sprint(next.Action, " ", next.Node)
}

func TestSteps(t *testing.T) {
	type nodes = map[int32]*Node
	outdate := func(n nodes, ids ...int32) {
		for _, id := range ids {
			n[id].Outdated = true
		}
	}
	leave := func(n *Node) { n.Wanted, n.Settled = 0, false }
	left := func(n *Node) { *n = Node{ID: n.ID, Volume: VolumePresent} }
	temporary, permanent := safestop.Obstacle{Reason: "lag"}, safestop.Obstacle{Reason: "one replica", Permanent: true}
	for _, c := range []struct {
		name, want string
		change     func(*State, nodes)
	}{
		{"nothing to do", "Done", func(*State, nodes) {}},
		{"a missing pod returns while the cluster is down", "CreatePod 2", func(s *State, n nodes) { s.Observed, n[2].Pod = false, Missing }},
		{"a missing pod returns during a blocked roll", "CreatePod 2", func(_ *State, n nodes) { outdate(n, 1, 3); n[2].Pod, n[4].Pod = Missing, Crashed }},
		{"an evicted pod is replaced", "DeletePod 2", func(_ *State, n nodes) { n[2].Pod = Ended }},
		{"a pod waits until its old claim is deleted", "Wait Recovering", func(_ *State, n nodes) { n[4].Pod, n[4].Volume = Missing, VolumeDeleting }},
		{"a pending pod gets a missing claim", "CreateVolume 4", func(_ *State, n nodes) { n[4].Pod, n[4].Volume = Pending, VolumeMissing }},
		{"a current pod that is pending is left alone", "Wait Recovering", func(_ *State, n nodes) { n[4].Pod = Pending }},
		{"an outdated pod that is pending is replaced", "DeletePod 4", func(s *State, n nodes) { outdate(n, 4); s.Observed, n[4].Pod = false, Pending }},
		{"a controller that cannot be scheduled is dropped before the bootstrap", "SetRecord 3", func(s *State, n nodes) {
			s.Formed, s.Observed, n[3].Pod, n[3].Wanted = false, false, Pending, 0
		}},

		{"a restart is checked first", "CheckStop 2", func(s *State, n nodes) { outdate(n, 2); s.Obstacles = nil }},
		{"the active controller restarts last", "DeletePod 2", func(_ *State, n nodes) { outdate(n, 1, 2) }},
		{"an unready node restarts first", "DeletePod 5", func(_ *State, n nodes) { outdate(n, 2, 5); n[5].Pod = Starting }},
		{"a roll waits for a terminating pod", "Wait RollingRestart", func(_ *State, n nodes) { outdate(n, 2, 4); n[4].Pod = Terminating }},
		{"a roll waits for the ISR", "Wait RollingRestart", func(_ *State, n nodes) { outdate(n, 2); n[4].Lagging = 1 }},
		{"a roll passes a demoted broker that keeps up", "DeletePod 2", func(_ *State, n nodes) {
			outdate(n, 2)
			n[4].Lagging, n[4].Demotion = 1, DemotedKeepingUp
		}},
		{"a roll passes a demoted broker whose pod is not ready", "DeletePod 2", func(_ *State, n nodes) {
			outdate(n, 2)
			n[4].Pod, n[4].Lagging, n[4].Demotion = CatchingUp, 1, DemotedKeepingUp
		}},
		{"a roll waits until the pod of a restarted broker is ready", "Wait RollingRestart", func(_ *State, n nodes) {
			outdate(n, 2)
			n[4].Pod = CatchingUp
		}},
		{"a roll waits for a demoted broker that is behind", "Wait RollingRestart", func(_ *State, n nodes) {
			outdate(n, 2)
			n[4].Lagging, n[4].Demotion = 1, DemotedBehind
		}},
		{"a bad revision stops the roll", "Wait RollingRestart", func(_ *State, n nodes) { outdate(n, 1, 2, 3, 5); n[4].Pod = Crashed }},
		{"a temporary obstacle blocks even if downtime is allowed", "Wait RollingRestart", func(s *State, n nodes) {
			outdate(n, 2)
			s.AllowDowntime, s.Obstacles[2] = true, []safestop.Obstacle{permanent, temporary}
		}},
		{"a permanent obstacle blocks", "Wait RestartBlocked", func(s *State, n nodes) { outdate(n, 2); s.Obstacles[2] = []safestop.Obstacle{permanent} }},
		{"a permanent obstacle can be accepted", "DeletePod 2", func(s *State, n nodes) {
			outdate(n, 2)
			s.AllowDowntime, s.Obstacles[2] = true, []safestop.Obstacle{permanent}
		}},
		{"an unreachable cluster is not restarted", "Wait Unavailable", func(s *State, n nodes) { outdate(n, 1, 2); s.Observed, n[2].Pod = false, Starting }},
		{"a cluster without ready brokers can be repaired", "DeletePod 2", func(s *State, n nodes) {
			for _, node := range n {
				node.Pod = Starting
			}
			outdate(n, 2)
			s.Observed = false
		}},

		{"new brokers get replicas", "Rebalance [4 5]", func(_ *State, n nodes) { n[4].Settled, n[5].Settled = false, false }},
		{"a rebalance waits for all brokers", "Wait Rebalancing", func(_ *State, n nodes) { n[4].Settled, n[5].InService = false, false }},
		{"a departure is recorded before the cordon", "SetRecord 5", func(_ *State, n nodes) { n[5].Wanted = 0 }},
		{"brokers drain together", "Drain [4 5]", func(_ *State, n nodes) { leave(n[4]); leave(n[5]) }},
		{"a drain does not delay a roll", "DeletePod 2", func(_ *State, n nodes) { leave(n[5]); outdate(n, 2, 5) }},
		{"a blocked roll does not delay a drain", "Drain [5]", func(s *State, n nodes) {
			leave(n[5])
			outdate(n, 2)
			n[5].Pod, n[5].InService, s.Obstacles[2] = Pending, false, []safestop.Obstacle{temporary}
		}},
		{"a draining broker gets its pod back", "CreatePod 5", func(_ *State, n nodes) { leave(n[5]); n[5].Pod = Missing }},
		{"an empty broker is released", "Release 5", func(_ *State, n nodes) { leave(n[5]); n[5].Replicas = 0 }},
		{"a released broker stops", "DeletePod 5", func(_ *State, n nodes) { leave(n[5]); n[5].Held, n[5].Replicas = 0, 0 }},
		{"a released broker that receives a replica stays", "SetRecord 5", func(_ *State, n nodes) { leave(n[5]); n[5].Held = 0 }},
		{"a stopped broker is unregistered", "Unregister 5", func(_ *State, n nodes) { left(n[5]); n[5].Registered = true }},
		{"a claim is retained by default", "Done", func(_ *State, n nodes) { left(n[5]) }},
		{"a claim is deleted on request", "DeleteVolume 5", func(s *State, n nodes) { left(n[5]); s.DeleteVolumes = true }},
		{"a claim is not deleted without an observation", "Wait Unavailable", func(s *State, n nodes) { left(n[5]); s.DeleteVolumes, s.Observed = true, false }},

		{"a broker restarts before it becomes a voter", "DeletePod 4", func(_ *State, n nodes) { outdate(n, 4); n[4].Wanted, n[4].Held = both, both }},
		{"a caught-up controller becomes a voter", "AddVoter 4", func(_ *State, n nodes) { n[4].Wanted, n[4].Held, n[4].PodRoles = both, both, both }},
		{"a lost vote is restored before a restart", "AddVoter 3", func(s *State, n nodes) {
			outdate(n, 2)
			n[3].Emptied, n[3].Observing, s.Voters[2].CaughtUp = true, true, false
		}},
		{"the active controller leaves last", "RemoveVoter 2", func(_ *State, n nodes) { n[1].Wanted, n[2].Wanted = Broker, Broker }},
		{"a voter stays until its successor votes", "Wait ChangingQuorum", func(_ *State, n nodes) {
			n[3].Wanted, n[4].Wanted, n[4].Held, n[4].PodRoles, n[4].Observing = Broker, both, both, both, false
		}},
		{"a voter stays while another voter is behind", "Wait ChangingQuorum", func(s *State, n nodes) { n[3].Wanted, s.Voters[1].CaughtUp = Broker, false }},
		{"a voter that is behind can leave", "RemoveVoter 3", func(s *State, n nodes) { n[3].Wanted, s.Voters[2].CaughtUp = Broker, false }},
	} {
		s, byID := healthy(), nodes{}
		for i := range s.Nodes {
			byID[s.Nodes[i].ID] = &s.Nodes[i]
		}
		c.change(&s, byID)
		if got := first(s); got != c.want {
			t.Errorf("%s: got %q, want %q (%s)", c.name, got, c.want, Next(s).Message)
		}
	}
}

func TestParseRoles(t *testing.T) {
	for text, want := range map[string]Roles{"": 0, "broker": Broker, "controller": Controller, "broker,controller": both, "edited": both} {
		if got := ParseRoles(text); got != want {
			t.Errorf("ParseRoles(%q) = %q, want %q", text, got, want)
		}
	}
}

func TestMinAvailable(t *testing.T) {
	s := healthy()
	idle, restarting := MinAvailable(s, Step{Action: Done}), MinAvailable(s, Step{Action: DeletePod})
	s.Nodes[3].Lagging = 1
	if lagging := MinAvailable(s, Step{Action: Wait}); idle != 4 || restarting != 5 || lagging != 5 {
		t.Errorf("got %d when idle, %d in a restart and %d with a lagging replica, want 4, 5 and 5", idle, restarting, lagging)
	}
	s.Nodes[3].Pod = CatchingUp
	if got := MinAvailable(s, Step{Action: Wait}); got != 4 {
		t.Errorf("got %d after the pod's readiness has reported the lag, want 4", got)
	}
}

func TestOnlyNewBrokersWaitForTheirListeners(t *testing.T) {
	const both = Broker | Controller
	s := State{Formed: true, Nodes: []Node{
		{ID: 1, Wanted: both, Record: Record{Held: both}, Volume: VolumePresent, Unexposed: true},
		{ID: 2, Wanted: both, Unexposed: true},
	}}
	if steps := Provision(s); len(steps) != 1 || steps[0].Action != CreatePod || steps[0].Node != 1 {
		t.Errorf("got %+v, want only the pod of node 1", steps)
	}
	s.Formed = false
	if steps := Provision(s); len(steps) != 0 {
		t.Errorf("node 1 would bootstrap without node 2: %+v", steps)
	}
}
