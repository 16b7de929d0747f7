package decide

import (
	"slices"

	"github.com/moldau/moldau/internal/client/admin"
)

// Next returns the next step for a cluster whose pods and volume claims have been provisioned.
//
// A rule that must wait does not hold up the later rules. For example, a drain can remove the
// offline broker that blocks a restart. Only the rebalance waits for all other work.
func Next(s State) Step {
	if !s.Observed {
		return *unobserved(&s)
	}
	var waiting *Step
	for _, rule := range []func(*State) *Step{keepDuties, addVoters, retire, roll, drain, removeVoters} {
		next := rule(&s)
		if next != nil && next.Action != Wait {
			return *next
		}
		if waiting == nil {
			waiting = next
		}
	}
	if waiting == nil {
		waiting = rebalance(&s)
	}
	if waiting == nil {
		waiting = recovering(&s)
	}
	if waiting == nil {
		return Step{Action: Done}
	}
	return *waiting
}

// unobserved decides for a cluster that does not respond. A ready pod may still serve clients, so
// only a cluster without ready brokers has its outdated pods replaced. That lets a corrected
// specification repair a cluster that cannot start.
func unobserved(s *State) *Step {
	if !slices.ContainsFunc(s.Nodes, func(n Node) bool { return n.Pod == Ready && n.PodRoles.Has(Broker) }) {
		for _, n := range s.Nodes {
			if n.Pod == Starting && n.Outdated {
				return step(DeletePod, n, Rolling, "restarting the outdated node %d, because no broker is ready", n.ID)
			}
		}
	}
	if !s.Formed {
		return wait(Provisioning, "waiting for the cluster to start")
	}
	return wait(Unavailable, "waiting for a broker and an active controller")
}

// keepDuties returns a role to a node if the cluster depends on it again, for example because an
// administrator has assigned a replica to a drained broker.
func keepDuties(s *State) *Step {
	for _, n := range s.Nodes {
		if duties := s.duties(n); !n.Held.Has(duties) && n.Volume != VolumeMissing {
			return hold(n, n.Held|duties, ScalingDown)
		}
	}
	return nil
}

// retire completes the departure of nodes that have released a role.
func retire(s *State) (waiting *Step) {
	for _, n := range s.Nodes {
		switch {
		case n.Held == 0 && n.Wanted != 0, s.duties(n)&^n.Held != 0:
		case n.Held == 0 && n.Pod != Missing && n.Pod != Terminating:
			return step(DeletePod, n, ScalingDown, "stopping node %d, which has no replicas and no vote", n.ID)
		case n.Held == 0 && n.Pod == Terminating:
			waiting = wait(ScalingDown, "waiting for node %d to stop", n.ID)
		case n.Registered && !(n.Held | n.Wanted | n.PodRoles).Has(Broker): // a running broker would register again
			if !n.InService {
				return step(Unregister, n, ScalingDown, "unregistering broker %d", n.ID)
			}
			waiting = wait(ScalingDown, "waiting for broker %d to be fenced", n.ID)
		case n.Held == 0 && n.Volume == VolumePresent && s.DeleteVolumes:
			return step(DeleteVolume, n, ScalingDown, "deleting the volume claim of node %d, which has left the cluster", n.ID)
		}
	}
	return waiting
}

// drain empties the brokers that are no longer wanted.
func drain(s *State) *Step {
	leaving := func(n Node) bool { return n.Held.Has(Broker) && !n.Wanted.Has(Broker) }
	for _, n := range s.Nodes {
		switch {
		case !leaving(n) || n.Volume == VolumeMissing:
		case n.Settled: // recorded before the cordon, so that a canceled scale-down removes the cordon
			n.Settled = false
			return step(SetRecord, n, ScalingDown, "broker %d is leaving the cluster", n.ID)
		case n.Replicas == 0:
			n.Held &^= Broker
			return step(Release, n, ScalingDown, "broker %d has no replicas", n.ID)
		}
	}
	ids := s.ids(leaving)
	if len(ids) == 0 {
		return nil
	}
	if absent := s.ids(func(n Node) bool { return n.Wanted.Has(Broker) && !n.InService }); len(absent) > 0 {
		return wait(ScalingDown, "the drain is waiting for brokers %s to be in service", admin.JoinIDs(absent))
	}
	return &Step{Action: Drain, Leaving: ids, Joining: s.ids(joining), Reason: ScalingDown, Message: "draining brokers " + admin.JoinIDs(ids)}
}

// joining reports whether a node is a wanted broker that has not received its replicas.
func joining(n Node) bool { return n.Wanted.Has(Broker) && !n.Settled }

// rebalance gives new brokers their share of the replicas.
func rebalance(s *State) *Step {
	ids := s.ids(joining)
	if len(ids) == 0 {
		return nil
	}
	if absent := s.ids(func(n Node) bool { return n.Wanted.Has(Broker) && !n.InService }); len(absent) > 0 {
		return wait(Rebalancing, "waiting for brokers %s to be in service", admin.JoinIDs(absent))
	}
	return &Step{Action: Rebalance, Joining: ids, Reason: Rebalancing, Message: "moving replicas to brokers " + admin.JoinIDs(ids)}
}

// recovering waits for the first node that is not fully in service.
func recovering(s *State) *Step {
	for _, n := range s.Nodes {
		if problem := s.Problem(n); n.Held|n.Wanted != 0 && problem != "" {
			return wait(Recovering, "node %d %s", n.ID, problem)
		}
	}
	return nil
}
