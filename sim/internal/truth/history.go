package truth

import (
	"maps"
	"slices"

	"github.com/moldau/moldau/internal/simhook/probe"
	"github.com/moldau/moldau/linearizability/history"
)

// This file gives the checkers of the history the facts that clients cannot see.

// Log returns the batches and the leaders of a partition.
func (l *Ledger) Log(id probe.Partition) *history.Log {
	l.mu.Lock()
	defer l.mu.Unlock()
	p, log := l.partition(id), &history.Log{}
	branchOf := func(b *batch) int {
		if b == nil {
			return history.Unknown
		}
		return slices.Index(p.branches, b.branch)
	}
	for _, one := range p.branches {
		described := history.Branch{Epoch: one.epoch, Parent: branchOf(one.parent)}
		for _, b := range one.batches {
			described.Batches = append(described.Batches, history.Batch{At: b.appendedAt, Base: b.base, End: b.end, Bytes: b.bytes, Encrypted: b.sealed, Stable: b.stable()})
		}
		log.Branches = append(log.Branches, described)
	}
	for _, epoch := range slices.Sorted(maps.Keys(p.leaders)) {
		leader := p.leaders[epoch]
		log.Leaders = append(log.Leaders, history.Leader{At: p.electedAt[epoch], Epoch: epoch, Branch: branchOf(leader.last()), End: leader.end})
	}
	return log
}

// stable returns the last stable offset of a committed log that ends with b, or 0 if earlier batches are unknown.
func (b *batch) stable() int64 {
	switch {
	case !b.branch.whole:
		return 0
	case len(b.open) > 0:
		return b.open[0].base
	}
	return b.end
}

// TopicID returns the topic of the latest replica that a node has opened under a name and that is in a leader epoch.
func (l *Ledger) TopicID(node int32, topic string, index, epoch int32) (id [16]byte, ok bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	latest := 0
	for _, p := range l.partitions {
		r := p.replicaOn(node)
		if p.Topic == topic && p.Index == index && r != nil && r.state.LeaderEpoch == epoch && r.ordinal > latest {
			id, latest = p.TopicID, r.ordinal
		}
	}
	return id, latest > 0
}
