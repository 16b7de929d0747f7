package harness

import (
	"slices"

	"github.com/moldau/moldau/linearizability/history"
	"github.com/moldau/moldau/sim/internal/world"
)

// leftDeadOneIn is the inverse probability that an eligible run leaves nodes dead when it heals.
const leftDeadOneIn = 2

// leaveDead draws a minority of the nodes and stops them. They stay dead while everything else
// heals, and the remaining nodes must recover without them.
func (r *run) leaveDead() (dead []*world.Node) {
	draw, nodes := r.streams.Stream("quorum"), r.world.Nodes()
	if draw.IntN(leftDeadOneIn) != 0 || !r.quorumSuffices() || r.o.Reduction.HealAll || r.safetyOnly() {
		return nil
	}
	count := len(nodes) - majority(len(nodes))
	if count > 1 {
		count = 1 + draw.IntN(count)
	}
	for len(dead) < count {
		n := nodes[draw.IntN(len(nodes))]
		if slices.Contains(dead, n) {
			continue
		}
		dead = append(dead, n)
		r.record.LeftDead = append(r.record.LeftDead, n.Host)
		r.trace("run", n.Host+" stays dead")
		if draw.IntN(2) == 0 && !r.anyOS() {
			n.PowerLoss()
		} else {
			n.Kill()
		}
	}
	return dead
}

func majority(nodes int) int { return nodes/2 + 1 }

// quorumSuffices reports whether any majority of the nodes must make progress. That requires at
// least three nodes, all of which are voters and replicate every partition. All committed data must
// be on a majority, and no replica may have lost any. The repair of a rotten replica may need all
// nodes. No availability guarantee that depends on the other nodes may be in effect.
func (r *run) quorumSuffices() bool {
	nodes := len(r.plan.Nodes)
	if nodes < 3 || nodes%2 == 0 || r.recorder.Now() < r.promised {
		return false
	}
	for _, n := range r.plan.Nodes {
		if n.Roles != "" {
			return false
		}
	}
	for _, t := range r.recorder.Topics() {
		if !t.Gone() && (int(t.Spec.Replicas) != nodes || int(t.Spec.MinInsync) != majority(nodes)) {
			return false
		}
	}
	return r.losses.none(r.anyOS()) && len(r.losses.rottenReplicas()) == 0
}

// anyOS reports whether a power loss may destroy records of any topic.
func (r *run) anyOS() bool { return len(r.unsynced()) > 0 }

// unsynced returns the names of the topics whose records a power loss may destroy.
func (r *run) unsynced() map[string]bool {
	names := map[string]bool{}
	for _, t := range r.recorder.Topics() {
		if !t.Gone() && t.Spec.Durability == history.DurabilityOS {
			names[t.Spec.Name] = true
		}
	}
	return names
}

// rejoin restarts the nodes that were left dead, if any.
func (r *run) rejoin() error {
	if len(r.dead) == 0 {
		return nil
	}
	r.dead = nil
	r.revive()
	return nil
}
