package truth

import (
	"slices"

	"github.com/moldau/moldau/internal/simhook/probe"
)

// This file checks that replicas make the progress that the rules allow. Clients rarely notice such a
// delay, because the next append or election often ends it.

// Uncommitted implements probe.Observer. It requires a reason for the leader's high watermark.
func (r *replica) Uncommitted(minISR int, followers []probe.Follower) {
	r.p.ledger.mu.Lock()
	defer r.p.ledger.mu.Unlock()
	s := &r.state
	if !r.Alive() || len(s.ISR) < minISR {
		return
	}
	r.p.ledger.checks["uncommitted"]++
	end := s.Durable
	for _, f := range followers {
		if !f.Joining && !slices.Contains(s.ISR, f.Node) {
			continue
		}
		if f.Doubted {
			return
		}
		end = min(end, f.Durable)
	}
	if end > s.HighWatermark {
		r.p.violation("watermark-stalled", "n%d keeps its high watermark at %d, although it knows that the ISR %v has its log up to %d", r.Node, s.HighWatermark, s.ISR, end)
	}
}

// Rejected records that a follower has rejected a fetch response. The second rejection in a leader
// epoch is a violation, unless the leader had a corrupt batch in that epoch.
func (l *Ledger) Rejected(node int32, topic string, index int32, reason string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, p := range slices.Backward(l.partitions) { // a recreated topic comes last
		r := p.replicaOn(node)
		if p.Topic != topic || p.Index != index || r == nil {
			continue
		}
		if p.rottenIn(r.state.Leader, r.state.LeaderEpoch) {
			return // a leader does not verify the batches that it serves
		}
		if r.rejected == nil {
			r.rejected = map[int32]int{}
		}
		if r.rejected[r.state.LeaderEpoch]++; r.rejected[r.state.LeaderEpoch] > 1 {
			p.violation("fetch-rejected", "n%d repeatedly rejects the responses of the leader of epoch %d: %s", node, r.state.LeaderEpoch, reason)
		}
		return
	}
}

// Rest records the state of the leaders when the faults have ended and the clients have stopped.
func (l *Ledger) Rest() {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, p := range l.partitions {
		for _, r := range p.replicas {
			r.rested = r.state.Marks
		}
	}
}

// CheckRested checks, some seconds after Rest, that the members of each unchanged ISR have adopted
// the log start offset and the high watermark that their leader had then.
func (l *Ledger) CheckRested() {
	l.mu.Lock()
	defer l.mu.Unlock()
	steady := func(r *replica) bool {
		return r.stable() && r.rested.PartitionEpoch == r.p.newest.PartitionEpoch && r.rested.LeaderEpoch == r.p.newest.LeaderEpoch
	}
	for _, p := range l.partitions {
		leader := p.replicaOn(p.newest.Leader)
		if leader == nil || !steady(leader) || !leader.rested.Leading {
			continue
		}
		for _, r := range p.replicas {
			if !steady(r) || !slices.Contains(p.newest.ISR, r.Node) {
				continue
			}
			l.checks["rested"]++
			if want, s := &leader.rested, &r.state; s.Start < want.Start || s.HighWatermark < want.HighWatermark {
				p.violation("follower-behind", "n%d has the log start offset %d and the high watermark %d, but its leader has had %d and %d for seconds",
					r.Node, s.Start, s.HighWatermark, want.Start, want.HighWatermark)
			}
		}
	}
}
