package truth

import "github.com/moldau/moldau/internal/simhook/probe"

// allowances records where the producer state of a partition may legitimately be incomplete. Most
// apply to all replicas, because replicas pass their producer state on.
type allowances struct {
	// forgotten holds, by producer, the serial number of the latest batch when a replica may have
	// forgotten the producer. Its state must be exact again after its next batch.
	forgotten map[int64]int64
	// uncached is like forgotten for a producer that must be known, but may have no cached batch.
	uncached map[int64]int64
	// shortened holds, by producer, the serial number of the latest batch when a replica may have kept only
	// the producer's last batch. Each later batch must be cached again.
	shortened map[int64]int64
	// settled holds, by node, the offset from which the replica's state must be exact. A replica that
	// is copying a compacted log has not seen each producer's last batch yet.
	settled map[int32]int64
	// restarted is the highest offset below which a log may not have seen the batches of a transaction.
	// A transaction that began below it may appear to begin with its first batch from there.
	restarted int64
	// outdated is like forgotten for a producer of which a replica may have recovered an earlier state.
	outdated map[int64]int64
}

func (p *partition) allowForgetting(producer int64) {
	p.forgotten[producer], p.shortened[producer] = p.ledger.serial, p.ledger.serial
}

func (p *partition) allowUncached(producer int64) {
	p.uncached[producer], p.shortened[producer] = p.ledger.serial, p.ledger.serial
}

// allowTruncation allows for a replica that restores the producers of its truncated batches from a
// snapshot and from the remaining batches. As in Kafka, a snapshot has only one batch per producer,
// and nothing restores a batch that retention or the cleaner has removed. Corruption can hide a
// producer's last batch, but not the producer (ADR 0075).
func (r *replica) allowTruncation(to, hw int64) {
	p := r.p
	below := new(derivation).at(r.tip.at(to - 1))
	restore := func(producer int64) {
		p.shortened[producer] = p.ledger.serial
		if p.rottenIn(r.Node, p.newest.LeaderEpoch) {
			p.allowUncached(producer)
		}
		x, removedBelow := below[producer], max(r.state.Start, p.cleanedBelow)
		if removedBelow > 0 && (x == nil || x.defining().base < removedBelow) {
			p.allowForgetting(producer)
		}
	}
	for _, b := range r.tip.since(to) {
		if b.resets() {
			for producer := range below { //det:ok fills maps
				restore(producer)
			}
		} else if b.producer >= 0 {
			restore(b.producer)
		}
		if b.marker != undecided && b.first != nil && b.base < hw && (p.cleaned(b.first) || b.first.base < r.state.Start) {
			p.restarted = max(p.restarted, to)
		}
	}
}

// allowCut allows for a recovery that has cut a corrupt log, which ended at before. It cannot reopen a
// transaction whose marker it has cut if the cleaner has removed that transaction's batches.
func (r *replica) allowCut(before *batch) {
	p, end := r.p, r.state.Next
	if !p.rottenIn(r.Node, p.newest.LeaderEpoch) {
		return
	}
	if end == r.state.Start {
		r.allowUnsynced() // the cut may be below the log start offset, and recovery then starts an empty log
	}
	for _, b := range before.since(end) {
		if b.marker != undecided && b.first != nil && b.first.base < min(end, p.cleanedBelow) {
			p.allowForgetting(b.producer)
			p.restarted = max(p.restarted, end)
		}
	}
}

// allowRestart allows for a log that restarts with the producer state below an offset. The leader or
// the replica itself derives that state from its cached batches.
func (r *replica) allowRestart(at int64) {
	p := r.p
	p.restarted, p.settled[r.Node] = max(p.restarted, at), at
	p.allowWithout(r.tip, at, p.allowUncached)
	if leader := p.leaders[r.state.LeaderEpoch]; leader != nil {
		p.allowWithout(leader.tip, at, p.allowUncached)
		p.settled[r.Node] = max(at, leader.end)
	}
}

// allowUnsynced allows for a log with durability os after a power loss. That may have kept the log
// start offset, and lost the deleted batches below it before their producers were saved.
func (r *replica) allowUnsynced() {
	p, start := r.p, r.state.Start
	p.restarted = max(p.restarted, start)
	for _, b := range r.tip.since(0) {
		if b.producer >= 0 && b.base < start {
			p.allowForgetting(b.producer)
			p.outdated[b.producer] = p.ledger.serial
		}
	}
}

// allowCleaned allows for a follower that has received a compacted batch. The cleaner keeps a
// producer's last batch, which may be anywhere in the leader's log.
func (r *replica) allowCleaned() {
	p := r.p
	if leader := p.leaders[r.state.LeaderEpoch]; leader != nil {
		p.allowWithout(leader.tip, p.committed.end, p.allowForgetting)
		p.settled[r.Node] = max(p.settled[r.Node], leader.end)
	}
}

// allowWithout calls allow for the producers whose state below an offset cannot be derived from
// their cached batches at tip.
func (p *partition) allowWithout(tip *batch, offset int64, allow func(producer int64)) {
	later := map[int64]int{}
	for _, b := range tip.since(offset) {
		if b.producer < 0 {
			continue
		}
		later[b.producer]++
		if b.control || b.lastSequence < int32(b.end-b.base) || later[b.producer] >= cachedBatches || p.shortened[b.producer] > 0 {
			allow(b.producer) // a marker or the sequence number 0 may start an epoch
		}
	}
	for producer := range later { //det:ok fills a map
		p.shortened[producer] = p.ledger.serial
	}
}

// mayBeginAt reports whether x gives a valid start for the open transaction whose first batch is
// first.
func (p *partition) mayBeginAt(tip, first *batch, x *probe.Producer) bool {
	if first.base >= p.restarted {
		return x.OpenSince == first.base
	}
	for _, b := range tip.since(first.base) {
		if b.first != first {
			continue
		}
		if b.base == x.OpenSince {
			return true
		}
		if b.base >= p.restarted {
			return false
		}
	}
	return x.OpenSince < 0
}
