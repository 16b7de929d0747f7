package harness

import (
	"math/rand/v2"
	"slices"

	"github.com/moldau/moldau/sim/internal/actor"
	"github.com/moldau/moldau/sim/internal/aim"
	"github.com/moldau/moldau/sim/internal/world"
)

// planAim selects the mechanisms that aim faults, and adds their faults to the plan. A scenario
// that guarantees timing gets none, because every mechanism delays clients.
func (r *run) planAim() {
	set := aim.Draw(r.streams.Stream("aim"))
	if r.streams.Stream("aim/overlap").IntN(100) < overlapPercent(r.o.Scenario.Name) {
		set |= aim.Overlap
	}
	switch {
	case r.measuresTime():
		set = 0
	case r.o.Aim != nil:
		set = *r.o.Aim
	case slices.Contains(r.o.Faults, "none"):
		set = 0
	}
	r.aimer = aim.New(set, r.plan.Faults.Allowed)
	r.plan.Faults = r.plan.Faults.With(r.aimer.Faults()...)
	if slices.ContainsFunc(r.plan.Topics, func(t actor.TopicSpec) bool { return t.Transactional }) {
		r.plan.Faults = r.plan.Faults.With(r.aimer.TransactionFaults()...)
	}
}

// overlapPercent returns the share of a scenario's runs in which background jobs are paused. A pause
// only delays the clients of a scenario that has few jobs.
func overlapPercent(scenario string) int {
	switch scenario {
	case "everything":
		return 100
	case "tiered", "tiered-transactions", "compaction", "compacted-replicas", "retention", "backup", "encryption", "self-repair", "dir-moves", "dir-moves-replicated":
		return 50
	case "compacted-transactions":
		return 25
	}
	return 0
}

// attachAim connects the mechanisms to the world, before any node starts.
func (r *run) attachAim() {
	r.aimer.Attach(aim.Cluster{
		World: r.world, Now: r.watch.Latest, Image: r.newestImage, Evicts: r.plan.Evicts,
		Controller: func() *world.Node { return r.world.Node(r.leads.controller()) },
		Reassigns: func(topic string, partition int32, replicas []int32) {
			for _, t := range r.topics {
				if t.Spec.Name == topic {
					t.MayMove(partition, replicas)
				}
			}
		},
	})
}

// clings returns the random stream of a client that clings to deposed nodes, or nil. Two of three
// recorded clients cling if the mechanism is on. The others use the new leaders.
func (r *run) clings(host string) *rand.Rand {
	if !r.aimer.Has(aim.Cling) || !slices.Contains(r.hosts, host) {
		return nil
	}
	if draw := r.streams.Stream("aim/" + host); draw.IntN(3) > 0 {
		return draw
	}
	return nil
}
