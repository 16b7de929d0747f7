package harness

import (
	"github.com/moldau/moldau/linearizability/history"
	"github.com/moldau/moldau/sim/internal/workload"
)

// promiseRecords announces to the checkers which records the history will contain. Without the
// announcement, an incomplete history would pass.
func (r *run) promiseRecords() {
	r.promises(string(history.EventHealed), history.Unknown)
	r.promises(string(history.EventTxnTimedOut), history.Unknown)
	r.promises(string(history.EventShareSkipped), history.Unknown)
	if len(r.plan.Nodes) > 1 {
		r.promises(string(history.KindRaftLog), history.Unknown) // a snapshot may have replaced all entries on one node
		r.promises(string(history.KindPartitionState), history.Unknown)
	}
	for _, n := range r.plan.Nodes {
		r.promises(string(history.EventCleanStop), n.ID)
		if len(r.plan.Nodes) > 1 {
			r.promises(string(history.KindMetadataImage), n.ID)
		}
	}
	if by := r.o.Scenario.Strikes; by > 0 && r.o.Duration > by && !r.o.Reduction.Fixed {
		r.promises(string(history.EventAvailable), history.Unknown)
	}
}

// promiseFullEnding announces the records that only the full ending guarantees. It follows the faults, so
// that a seed has the same faults with each ending.
func (r *run) promiseFullEnding() error {
	if len(r.plan.Nodes) > 1 {
		r.promises(string(history.EventReplica), history.Unknown)
	}
	if r.tiers != nil && r.o.Duration >= uploadsWithin && r.plan.Generated == nil { // a sweep reports the generated runs that upload
		r.promises(string(history.EventTierAudited), history.Unknown)
	}
	var with []string
	for i, actor := range r.actors {
		if c, ok := actor.(workload.Consumer); ok && c.Sessions && !r.idle(r.hosts[i]) {
			with = append(with, r.hosts[i])
		}
	}
	if len(with) > 0 {
		r.promises(string(history.KindSessionFetch), history.Unknown, with...)
	}
	return nil
}

func (r *run) promises(kind string, node int32, clients ...string) {
	r.recorder.Event(history.Event{Kind: history.EventPromised, Node: node, Name: kind, Clients: clients})
}
