package harness

import (
	"fmt"
	"time"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/sim/internal/actor"
	"github.com/moldau/moldau/sim/internal/draws"
	"github.com/moldau/moldau/sim/internal/workload"
)

// This file adds conditions under which a short fault leaves a follower behind: outside the ISR, or
// below its leader's log start offset.

// transactionsTrimmedOneIn makes deletions rarer in transactional topics, whose checks need the final log.
const transactionsTrimmedOneIn = 4

// mayLag draws whether a condition applies. It applies to half of the runs of clusters with random
// faults, except for those that depend on timing or may lose replicas.
func (r *run) mayLag(stream string) bool {
	p := &r.plan
	if r.o.Checks.Laggards == "none" || !r.drewFaults || len(p.Nodes) < 2 || p.FullSize || r.measuresTime() || p.CopiesLostMax > 0 {
		return false
	}
	return r.streams.Stream(stream).IntN(2) == 0 || r.o.Checks.Laggards == "all"
}

// shortenLag makes leaders remove a follower from the ISR after one second. With the default, most
// faults end first.
func (r *run) shortenLag() {
	if !r.mayLag("laggards/lag") {
		return
	}
	lag := config.Property{Name: "replica.lag.time.max.ms", Value: "1000"}
	r.trace("run", lag.Name+"="+lag.Value)
	for i := range r.plan.Nodes {
		draws.AddMissing(&r.plan.Nodes[i], lag)
	}
}

// trimmers returns a client that deletes records of the last topic, often up to the middle of a batch. Brokers
// reject that for a compacted topic.
func (r *run) trimmers() []actor.Actor {
	if !r.mayLag("laggards/trim") || len(r.topics) == 0 || r.plan.Generated != nil { // see the feature retention
		return nil
	}
	topic := r.topics[len(r.topics)-1]
	if topic.Spec.Compacted {
		return nil
	}
	if topic.Spec.Transactional && r.o.Checks.Laggards != "all" && r.streams.Stream("laggards/transactions").IntN(transactionsTrimmedOneIn) > 0 {
		return nil
	}
	r.trace("run", fmt.Sprintf("c%d deletes records of %s", len(r.actors)+1, topic.Spec.Name))
	return []actor.Actor{workload.Admin{Topics: []*actor.Topic{topic}, Every: 100 * time.Millisecond, Timeout: time.Second, DeleteRecords: true}}
}
