package truth

import (
	"slices"

	"github.com/moldau/moldau/internal/simhook/probe"
)

// losses records the events by which a partition or one of its replicas may lose data.
type losses struct {
	// unclean is the latest epoch whose leader was allowed to be missing committed records, or -1.
	unclean int32
	// abandonedAt is the serial number of the latest batch at that election, or at a later commit of a
	// replaced leader.
	abandonedAt int64
	// rewinds holds the truncations that the metadata of a mirror topic has ordered.
	rewinds []probe.Rewind
	// exposed holds the nodes whose replica may have lost data in a fault, with the value of Ledger.opened
	// at that time. An entry ends when a later replica on the node has all committed records.
	exposed map[int32]int
	// lostEpoch holds, by node, the leader epoch at the latest such fault.
	lostEpoch map[int32]int32
	// unindexed holds, by node, the log end offset at which the disk has rejected a write of a transaction
	// index. An entry ends when the index is complete again.
	unindexed map[int32]int64
}

// Lost records that a fault has made a node's replica unavailable or has removed it. name is its directory.
func (l *Ledger) Lost(node int32, name string) {
	l.named(name, func(p *partition) { p.expose(node) })
}

// LostPower records that a node has lost power, which affects its replicas with durability os.
func (l *Ledger) LostPower(node int32) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, r := range l.replicasOn(node) {
		if !r.state.Synced {
			r.p.expose(node)
		}
	}
}

// IndexRejected records that a node's disk has had no space for an entry of a transaction index. name is
// the directory of the partition.
func (l *Ledger) IndexRejected(node int32, name string) {
	l.named(name, func(p *partition) {
		if r := p.replicaOn(node); r != nil {
			p.unindexed[node] = r.state.Next
		}
	})
}

func (p *partition) expose(node int32) {
	p.exposed[node], p.lostEpoch[node] = p.ledger.opened, p.newest.LeaderEpoch
}

// mayHaveLost reports whether the replica may be missing committed records because of a fault.
func (r *replica) mayHaveLost() bool {
	_, exposed := r.p.exposed[r.Node]
	return exposed
}

// noteCaughtUp ends the effect of a fault once the reopened replica has all committed records.
func (r *replica) noteCaughtUp() {
	p := r.p
	if opened, exposed := p.exposed[r.Node]; exposed && r.ordinal > opened && r.missingCommit(r.state.Durable) < 0 {
		delete(p.exposed, r.Node)
	}
}

// abandon records that the leader of an epoch need not have the records that were committed before.
func (p *partition) abandon(epoch int32) {
	p.unclean, p.abandonedAt, p.committed = epoch, p.ledger.serial, prefix{}
}

// rewind records a truncation of a mirror topic.
func (p *partition) rewind(w probe.Rewind) {
	if !slices.Contains(p.rewinds, w) {
		p.rewinds = append(p.rewinds, w)
		p.committed = p.retained(p.committed)
	}
}

// retained returns a log without the batches that rewinds have voided.
func (p *partition) retained(log prefix) prefix {
	for _, w := range p.rewinds {
		if b := log.tip.at(w.Offset); b != nil && b.branch.epoch <= w.Epoch {
			log.end = min(log.end, b.base)
		}
	}
	return log
}

// isVoid reports whether a rewind has voided a batch.
func (p *partition) isVoid(b *batch) bool { return p.retained(prefix{b, b.end}).end < b.end }
