package truth

import (
	"errors"
	"slices"
	"sync/atomic"

	"github.com/moldau/moldau/internal/simhook/probe"
	"github.com/moldau/moldau/sim/internal/records"
)

// stepsPerCheck is the number of steps after which the derived state of a changed replica is
// compared again. An idle replica makes ten steps per second.
const stepsPerCheck = 24

// Process is one incarnation of a broker.
type Process struct {
	Node   int32
	Number int
	// Alive reports whether the process is still running. The goroutines of a killed process may
	// continue briefly, without any effect.
	Alive func() bool
}

// observer is a replica with access to its broker's state. It implements probe.Observer. The ledger
// keeps only the replica, so that the memory of an ended process can be freed.
type observer struct {
	*replica
	source probe.Source
}

// replica is a replica in one process.
type replica struct {
	Process
	p       *partition
	ordinal int // the value of Ledger.opened after the replica was opened

	state   probe.State // after the latest step
	tip     *batch      // nil if the log is empty or unknown
	started bool
	closed  bool
	cuts    int // counts the operations that remove batches from the end

	steps   int  // since the derived state was compared
	changed bool // since then
	derived derivation
	cleaned cleaning // after the latest pass

	cleanedTo int64            // the end of the latest pass, even if it was not checked
	producers []probe.Producer // at the latest comparison

	unsynced []written     // appends that are not below the durable end yet
	rested   probe.Marks   // the state when the clients stopped
	rejected map[int32]int // rejected fetch responses, by leader epoch

	servings    int
	servedBelow atomic.Int32 // the latest leader epoch in which the coordinator has served, plus one
	coordinated coordination
	audience    *audience // nil until the coordinator has loaded
	tenure      *tenure   // nil unless Config.Groups is set and the coordinator has loaded
}

// Observe returns the function that observes the replicas of a process.
func (l *Ledger) Observe(process Process) probe.Open {
	return func(id probe.Partition, source probe.Source) probe.Observer {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.opened++
		return &observer{&replica{Process: process, p: l.partition(id), ordinal: l.opened}, source}
	}
}

// Close implements probe.Observer.
func (r *replica) Close() {
	r.p.ledger.mu.Lock()
	defer r.p.ledger.mu.Unlock()
	r.closed = true
}

// Step implements probe.Observer.
func (r *observer) Step(s probe.State, ops []probe.Op, joining []int32) {
	r.steps++
	due := r.changed && r.steps >= stepsPerCheck
	if r.started && !due && s.Marks == r.state.Marks && s.BrokerEpoch == r.state.BrokerEpoch && len(ops)+len(joining) == 0 || !r.Alive() {
		return
	}
	r.p.ledger.mu.Lock()
	defer r.p.ledger.mu.Unlock()
	before, first := r.state, !r.started
	r.state = s
	r.p.learn(r.replica)
	if first {
		r.p.misled = r.p.misled || r.recoveredRottenEpoch()
		r.open()
		before.Marks = probe.Marks{LeaderEpoch: -1, Start: s.Start, HighWatermark: s.HighWatermark, Next: s.Next}
	}
	for _, op := range ops {
		r.apply(op, before.HighWatermark)
	}
	if r.tip != nil && r.tip.end > s.Next { // a truncation has completed, or a failed write was undone
		r.tip = r.tip.at(s.Next - 1)
		r.cuts++
	}
	r.checkBeliefs(&before, joining)
	r.checkDurable(&before, first)
	r.changed = r.changed || len(ops) > 0 || s.Next != before.Next || s.Start != before.Start
	if !s.Truncating && !s.Offline && (due || before.Truncating || s.LeaderEpoch != before.LeaderEpoch || s.Next < before.Next) {
		r.steps, r.changed = 0, false
		r.checkEpochs(r.source.Epochs(), r.tip, s.Start)
		r.checkProducers()
	}
}

// learn records what a replica's state shows about the partition.
func (p *partition) learn(r *replica) {
	s := &r.state
	p.keyed, p.tiered = p.keyed || s.Compacted, p.tiered || s.Tiered
	p.ledger.processes[registration{r.Node, s.BrokerEpoch}] = r.Number
	if s.PartitionEpoch > p.newest.PartitionEpoch {
		p.newest = *s
	}
	if s.Recovering && s.LeaderEpoch > p.unclean {
		p.abandon(s.LeaderEpoch)
	}
	if s.Rewind != nil {
		p.rewind(*s.Rewind)
	}
}

// open finds the tip of a recovered log.
func (r *replica) open() {
	p, s := r.p, &r.state
	r.started, r.tip = true, p.batches[position{s.LastEpoch, s.Next}]
	if r.tip == nil && s.Next > s.Start {
		p.violation("unknown-batch", "n%d recovered a log that ends at offset %d in epoch %d, where no leader ended a batch", r.Node, s.Next, s.LastEpoch)
	}
	i := slices.IndexFunc(p.replicas, func(old *replica) bool { return old.Node == r.Node })
	if i < 0 {
		p.replicas = append(p.replicas, r)
		return
	}
	if last := p.replicas[i].tip.at(s.Next - 1); r.tip == nil && last != nil && last.end == s.Next {
		r.tip = last // the log is empty, so it has no epoch
	}
	r.allowCut(p.replicas[i].tip)
	p.replicas[i] = r
	if !s.Synced && r.mayHaveLost() {
		r.allowUnsynced()
	}
}

// apply records an operation. hw is the high watermark before the step.
func (r *observer) apply(op probe.Op, hw int64) {
	switch op.Kind {
	case probe.Append:
		if r.tenure != nil {
			_, r.tenure.appendMs, _ = r.source.Clock()
		}
		r.append(op.Batches)
	case probe.Truncate:
		r.checkTruncation(op.Offset)
		r.allowTruncation(op.Offset, hw)
		r.cuts++
	case probe.Restart:
		r.allowRestart(op.Offset)
		if cut := r.tip.at(op.Offset); cut != nil && r.p.isVoid(cut) {
			r.tip = cut.previous() // a leader copies no batch that would show its path
		} else {
			r.tip = nil
		}
		r.cuts++
	case probe.Expire:
		r.noteExpiry(op.Offset, op.WallMs-r.state.ProducerExpirationMs)
	}
}

// append records the batches of one append.
func (r *replica) append(raw []byte) {
	cleaned := false
	for len(raw) > 0 {
		h, rest, err := records.Next(raw)
		if err != nil {
			r.p.violation("unknown-batch", "n%d appends an invalid batch: %v", r.Node, err)
			r.tip = nil
			return
		}
		if r.state.Leading {
			r.write(h, raw[:len(raw)-len(rest)])
		} else if !r.copy(h) {
			cleaned = true
		}
		if len(rest) == 0 && r.state.Synced {
			r.unsynced = append(r.unsynced, written{end: h.LastOffset() + 1, mark: [markBytes]byte(raw[checksumAt:])})
		}
		raw = rest
	}
	if cleaned && r.p.cleanedBelow > 0 {
		r.allowCleaned()
	}
}

// write records a batch that a leader appends.
func (r *replica) write(h *records.Batch, raw []byte) {
	p, l := r.p, r.p.ledger
	b := newBatch(h, raw)
	l.serial++
	b.serial, b.appendedAt = l.serial, l.cfg.Now()
	if !h.Control && !p.keyed || !r.takeRecords(b, h, raw) {
		p.opaque = true
	}
	if r.tip != nil && r.tip.end != b.base {
		r.tip = nil
	}
	b.link(r.tip, h.LeaderEpoch, h.Transactional)
	if len(b.branch.batches) == 1 {
		p.branches = append(p.branches, b.branch)
	}
	r.tip, p.batches[position{h.LeaderEpoch, b.end}] = b, b
	p.transactional = p.transactional || h.Transactional
	r.checkWrite(b)
	r.checkGroups(b)
}

// takeRecords gives b the records of the batch h, and reports whether they are readable.
func (r *replica) takeRecords(b *batch, h *records.Batch, raw []byte) bool {
	p := r.p
	plain, err := p.decode(h, raw)
	if errors.Is(err, errSealed) {
		p.violation("unknown-key", "n%d appends offset %d: %v", r.Node, b.base, err)
	}
	if err != nil {
		return false
	}
	b.format = formatOf(plain)
	b.take(plain, p.Topic == offsetsTopic || p.Topic == transactionsTopic)
	return true
}

// copy records a batch that a follower appends. It reports whether the batch is unchanged since a
// leader appended it.
func (r *replica) copy(h *records.Batch) (original bool) {
	p := r.p
	p.misled = p.misled || p.isDisguised(h)
	b := p.batches[position{h.LeaderEpoch, h.LastOffset() + 1}]
	switch {
	case b == nil:
		p.violation("unknown-batch", "n%d appends offsets %d to %d of epoch %d, where no leader ended a batch", r.Node, h.BaseOffset, h.LastOffset(), h.LeaderEpoch)
	case r.tip != nil && b.at(r.tip.base) != nil && !b.has(r.tip):
		p.violation("forked-log", "n%d appends offset %d of epoch %d after offset %d of epoch %d, which that leader never had",
			r.Node, h.BaseOffset, h.LeaderEpoch, r.tip.base, r.tip.branch.epoch)
	}
	r.tip = b
	return b != nil && b.crc == h.CRC && b.base == h.BaseOffset
}

// checkEpochs compares a leader epoch cache with the path from start to tip.
func (r *replica) checkEpochs(cache []probe.Epoch, tip *batch, start int64) {
	r.p.ledger.checks["epochs"]++
	for b := tip; b != nil && b.end > start; b = b.branch.parent {
		for _, offset := range [...]int64{max(b.branch.batches[0].base, start), b.end - 1} {
			if epochAt(cache, offset) != b.branch.epoch {
				r.p.violation("epoch-cache", "offset %d on n%d is of epoch %d, but the epoch cache is %v", offset, r.Node, b.branch.epoch, cache)
			}
		}
	}
}

// epochAt returns the epoch that a leader epoch cache has at an offset, or -1.
func epochAt(cache []probe.Epoch, offset int64) int32 {
	epoch := int32(-1)
	for _, e := range cache {
		if e.Start <= offset {
			epoch = e.Epoch
		}
	}
	return epoch
}
