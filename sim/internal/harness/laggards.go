package harness

import (
	"fmt"
	"slices"
	"time"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/sim/internal/draws"
	"github.com/moldau/moldau/sim/workload"
)

// This file adds conditions under which a short fault leaves a follower behind: outside the ISR, or
// below its leader's log start offset.

// mayLag draws whether a condition applies. It applies to half of the runs of clusters with random
// faults, except for those that depend on timing or may lose replicas.
func (r *run) mayLag(stream string) bool {
	s, p := &r.o.Scenario, &r.plan
	if r.o.Checks.Laggards == "none" || !r.drewFaults || len(p.Nodes) < 2 || p.FullSize || s.Resumes > 0 || s.Strikes > 0 || p.Prompt > 0 || s.Libraries || p.CopiesLostMax > 0 {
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
		if n := &r.plan.Nodes[i]; !draws.HasProperty(n.Own, lag.Name) {
			n.Own = append(slices.Clip(n.Own), lag)
		}
	}
}

// trimmers returns a client that deletes records of one topic, often up to the middle of a batch. It
// returns none unless all clients of the plan tolerate deletions.
func (r *run) trimmers() []workload.Actor {
	if !r.mayLag("laggards/trim") || r.plan.Unrecorded != nil || r.plan.Store != nil || r.plan.KeepsRecords || len(r.topics) == 0 {
		return nil
	}
	for _, actor := range r.actors {
		switch actor := actor.(type) {
		case workload.Consumer:
			if actor.MinBytes > 1 && actor.MaxWait >= time.Second {
				return nil // its position would be deleted during each fetch
			}
		case workload.Producer, workload.Member, workload.Neighbour, workload.MetadataReader, workload.Sleeper:
		default:
			return nil
		}
	}
	topic := r.topics[len(r.topics)-1]
	if topic.Spec.Compacted || topic.Spec.Transactional {
		return nil
	}
	r.trace("run", fmt.Sprintf("c%d deletes records of %s", len(r.actors)+1, topic.Spec.Name))
	return []workload.Actor{workload.Admin{Topics: []*workload.Topic{topic}, Every: 100 * time.Millisecond, Timeout: time.Second, DeleteRecords: true}}
}
