package harness

import (
	"time"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/sim/internal/actor"
	"github.com/moldau/moldau/sim/internal/actor/operations"
	"github.com/moldau/moldau/sim/internal/actor/unrecorded"
	"github.com/moldau/moldau/sim/internal/draws"
)

// This file adds a topic that changes constantly, and a client that reads from all brokers.

// scratchOneIn holds, by scenario, the inverse probability that a run has the scratch topic. The faults
// of these scenarios destroy no data, and their scripts do not depend on the set of topics.
var scratchOneIn = map[string]int{
	"compacted-transactions": 3, "cluster": 1, "compaction": 1, "compacted-replicas": 1, "records-deleted": 1, "reconfigure-and-reassign": 1, "topic-deletion": 1,
}

const scratchRacks = 2

// planScratch draws whether the run has the scratch topic, and adds its settings to the plan.
func (r *run) planScratch() {
	oneIn, option := scratchOneIn[r.o.Scenario.Name], r.o.Checks.Laggards
	if oneIn == 0 || option == "none" || option != "all" && r.streams.Stream("scratch").IntN(oneIn) > 0 {
		return
	}
	for i := range r.plan.Nodes {
		draws.AddMissing(&r.plan.Nodes[i],
			config.Property{Name: "broker.rack", Value: draws.Rack(i % scratchRacks)}, config.Property{Name: "replica.selector.class", Value: config.RackAwareSelector},
			config.Property{Name: "log.cleaner.backoff.ms", Value: "400"}, config.Property{Name: draws.RetentionCheck, Value: "1000"},
		)
	}
	r.scratch = true
}

// scratchClients returns the clients of the scratch topic, if the run has it.
func (r *run) scratchClients() []actor.Actor {
	if !r.scratch {
		return nil
	}
	return []actor.Actor{
		operations.Scratch{Every: 100 * time.Millisecond, Timeout: time.Second},
		unrecorded.RandomReader{Topics: r.topics, Racks: []string{"", draws.Rack(0), draws.Rack(1)}, Every: 150 * time.Millisecond, Timeout: time.Second, Report: r.wrongRead},
	}
}

// wrongRead reports a response that violates the protocol.
func (r *run) wrongRead(text string) { r.falseBelief("wrong-read", text) }
