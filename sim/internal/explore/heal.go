package explore

import (
	"cmp"
	"fmt"

	"github.com/moldau/moldau/broker/metadata/metaimage"
)

// calm reports whether a state must be healed directly. That is unnecessary if a broker can still
// start, be unfenced, receive metadata or complete a disk operation. Healing takes such steps
// anyway, there are finitely many of them, and the search visits the states that they lead to.
func (x *worker) calm(s *state, list []successor) bool {
	for i := range list {
		a := &list[i]
		switch a.by.kind() {
		case stepRestart, stepUnfence, stepWrite, stepSync, stepCut, stepLogStart:
		case stepLearn:
			if i := a.by.broker(); x.brokerInfos[s.brokers[i]].role == x.roleOf(s, i) {
				continue
			}
		default:
			continue
		}
		if a.violation == "" && !x.beyond(&a.state) && !x.void(&a.state) {
			return false
		}
	}
	return true
}

// healRounds is the maximum number of rounds that a healed world may take to converge.
const healRounds = 60

// heal starts all brokers, delivers all new messages and completes all syncs. It returns the
// violation that remains, if any: no leader, a high watermark below the log end offset, an
// incomplete ISR, a nonempty ELR, or a step that violates the contract.
func (x *worker) heal(s state) (violation string) {
	s.held, s.spent = 0, 0 // delayed messages are dropped, and budgets do not apply
	var way []state
	for {
		if _, well := x.healthy.find(&s, s.hash()); well {
			break
		}
		if way = append(way, s); len(way) > healRounds {
			return cmp.Or(x.checkConverged(&s), "P6: all is healed and the cluster does not converge")
		}
		for i := range Brokers {
			if s, violation = x.healBroker(s, i); violation != "" {
				return "while healing: " + violation
			}
		}
		if s.spent = 0; s == way[len(way)-1] {
			if violation = x.checkConverged(&s); violation != "" {
				return violation
			}
			break
		}
	}
	for i := range way {
		x.healthy.add(&way[i], way[i].hash(), 0, 0)
	}
	return ""
}

// healBroker takes the steps that a broker can take in the absence of faults.
func (x *worker) healBroker(s state, i int) (n state, violation string) {
	n = s
	try := func(by step) {
		if violation != "" {
			return
		}
		if to, w, ok := x.next(n, by); ok {
			n, violation = to, w
		}
	}
	if !x.brokerInfos[n.brokers[i]].up {
		try(makeStep(stepRestart, i, 0))
	}
	try(makeStep(stepUnfence, i, 0))
	if x.controls.get(n.control).broker(i).Demoted() {
		try(makeStep(stepDemote, i, 0))
	}
	try(makeStep(stepLearn, i, 0))
	k := &x.brokers.get(n.brokers[i]).disk
	for range len(k.log) + len(k.unwritten) + 1 {
		for _, kind := range []stepKind{stepWrite, stepCut, stepLogStart, stepSync} {
			try(makeStep(kind, i, 0))
		}
	}
	if _, ok := x.leaderOf(&n, i); ok {
		try(makeStep(stepFetch, i, 0))
	}
	try(makeStep(stepAlter, i, 0))
	return n, violation
}

// checkConverged returns the violation in a converged world, if any.
func (x *worker) checkConverged(s *state) (violation string) {
	p := x.controls.get(s.control).part
	if p.Leader == metaimage.NoLeader {
		return "P6: all is healed and there is no leader"
	}
	leader := x.brokers.get(s.brokers[int(p.Leader)-1])
	switch st := leader.status; {
	case x.isHeldWithCause(s, leader):
	case !st.Leader:
		return fmt.Sprintf("P6: all is healed and %s does not lead", leaderName(p.Leader))
	case st.HighWatermark != st.LEO || st.LEO != leader.disk.end():
		return fmt.Sprintf("P6: all is healed and the high watermark is %d, but the log end offset is %d", st.HighWatermark, st.LEO)
	case p.Reassigned():
		return "P6: all is healed and the reassignment is incomplete"
	case len(p.ISR) != len(p.Replicas):
		return fmt.Sprintf("P6: all is healed and ISR is %s", members(p.ISR))
	case len(p.ELR) != 0:
		return fmt.Sprintf("P6: all is healed and ELR is %s", members(p.ELR))
	case len(p.Doubtful) != 0:
		return "P6: all is healed and a replica is marked"
	}
	return ""
}
