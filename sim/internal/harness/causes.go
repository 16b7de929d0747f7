package harness

import (
	"slices"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/internal/simhook/probe"
	"github.com/moldau/moldau/linearizability/history"
	"github.com/moldau/moldau/sim/internal/causes"
	"github.com/moldau/moldau/sim/internal/truth"
	"github.com/moldau/moldau/sim/internal/world"
)

// withCauses lists the scenarios in which every error needs a cause.
var withCauses = []string{
	"everything", "mixed", "groups", "idempotent", "retention", "topic-config-changes", "cluster", "bursts-during-failover",
	"tiered", "tiered-transactions", "tiered-unclean", "shares", "queues", "consumer-groups", "group-migration", "streams-groups",
	"ordered-shares",
	"transactions", "unclean-transactions", "compacted-transactions", "id-expiry", "encryption", "self-repair", "compacted-replicas", "records-deleted", "replicas-move",
}

// newCauses returns the log for the checker of errors, or nil if that checker is off.
func (r *run) newCauses() *causes.Log {
	if option := r.o.Checks.Causes; option == "none" || option == "" && !slices.Contains(withCauses, r.o.Scenario.Name) {
		return nil
	}
	return causes.NewLog(r.watch, func(visit func(int32, causes.Node)) {
		for _, n := range r.world.Nodes() {
			visit(n.ID, checkedNode{n})
		}
	})
}

// checkedNode implements causes.Node.
type checkedNode struct{ *world.Node }

func (n checkedNode) Static() config.Map {
	static, _ := n.InForce()
	return static
}

// observeReplicas shows the replicas of a process to the checkers beliefs and causes.
func (r *run) observeReplicas(n *world.Node, process int, alive func() bool) probe.Open {
	return r.causes.Observe(n.ID, alive, r.ledger.Observe(truth.Process{Node: n.ID, Number: process, Alive: alive}))
}

// checkCauses reports the errors without a cause. All faults and connections must have ended.
func (r *run) checkCauses() error {
	violations, err := r.causes.Check()
	if err != nil {
		return broken("causes: %w", err)
	}
	for _, v := range violations {
		r.recorder.Event(history.Event{Kind: history.EventUnjustified, At: int64(v.At), Node: v.Node, Name: v.Anomaly + ": " + v.Text})
	}
	return nil
}
