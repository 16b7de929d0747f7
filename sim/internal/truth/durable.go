package truth

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/moldau/moldau/internal/simhook/probe"
)

// The kinds of moments that Config.Moment receives.
const (
	// Suspect means that a replica counts an append as durable that no sync has covered.
	Suspect = "suspect"
	// Reopened means that a replica has opened a log with records.
	Reopened = "reopened"
	// Truncated means that a replica has completed a truncation or a restart of its log.
	Truncated = "truncated"
	// Trimmed means that a replica has raised its log start offset.
	Trimmed = "trimmed"
)

// The markBytes bytes of a batch from its checksum on identify the batch in any file.
const (
	checksumAt = 17
	markBytes  = 8
)

// written is the last batch of an append.
type written struct {
	end    int64
	mark   [markBytes]byte
	synced bool
}

// Synced records the writes that a sync of any file of a node has made durable.
func (l *Ledger) Synced(node int32, writes [][]byte) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, r := range l.replicasOn(node) {
		for i := range r.unsynced {
			w := &r.unsynced[i]
			w.synced = w.synced || slices.ContainsFunc(writes, func(data []byte) bool { return bytes.Contains(data, w.mark[:]) })
		}
	}
}

// replicaOn returns the latest replica on a node, or nil.
func (p *partition) replicaOn(node int32) *replica {
	if i := slices.IndexFunc(p.replicas, func(r *replica) bool { return r.Node == node }); i >= 0 {
		return p.replicas[i]
	}
	return nil
}

// replicasOn returns the latest replicas on a node.
func (l *Ledger) replicasOn(node int32) (list []*replica) {
	for _, p := range l.partitions {
		if r := p.replicaOn(node); r != nil {
			list = append(list, r)
		}
	}
	return list
}

// checkDurable checks the durable end after a step. An append that no sync has covered is only
// suspect, because its records may have been deleted. A recovery then decides.
func (r *replica) checkDurable(before *probe.State, opened bool) {
	s := &r.state
	if s.Durable > s.Written {
		r.p.violation("durable-unwritten", "n%d counts its log as durable up to offset %d, but has written it only up to %d", r.Node, s.Durable, s.Written)
	}
	kind := ""
	switch {
	case slices.ContainsFunc(r.unsynced, func(w written) bool { return !w.synced && w.end <= s.Durable && w.end > s.Start && !s.Truncating }):
		kind = Suspect
	case opened && s.Next > 0:
		kind = Reopened
	case before.Truncating && !s.Truncating:
		kind = Truncated
	case s.Start > before.Start:
		kind = Trimmed
	}
	r.unsynced = slices.DeleteFunc(r.unsynced, func(w written) bool { return w.end <= s.Durable || w.end > s.Next || s.Truncating && w.end > s.Written })
	if moment := r.p.ledger.cfg.Moment; kind != "" && moment != nil {
		moment(r.Node, kind)
	}
}

// Claim is the state of a replica just before its disk is copied.
type Claim struct {
	r       *replica
	durable prefix
	cuts    int
	stable  bool
}

// Claims returns the claims of a node's replicas.
func (l *Ledger) Claims(node int32) (claims []Claim) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, r := range l.replicasOn(node) {
		claims = append(claims, Claim{r, prefix{r.tip, r.state.Durable}, r.cuts, r.stable()})
	}
	return claims
}

// Recovered is a log that recovery found after a power loss.
type Recovered struct {
	Start, End int64
	LastEpoch  int32
	// Damaged reports that recovery has found synced records to be missing.
	Damaged   bool
	Epochs    []probe.Epoch
	Producers []probe.Producer
}

// CheckRecovered compares the logs of a recovered copy of a disk with the claims and the history.
func (l *Ledger) CheckRecovered(claims []Claim, logs map[probe.Partition]Recovered) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.checks["recoveries"]++
	for _, c := range claims {
		r, p := c.r, c.r.p
		if p.rotsOn(r.Node) > 0 {
			continue // recovery may truncate the log at the corrupt batch
		}
		log, found := logs[p.Partition]
		headless := c.durable.end == 0 && log.Start > 0    // a new log, of which only a later segment survives
		emptied := log.End == log.Start && r.mayHaveLost() // the marks still describe the log that a fault has removed
		if log.Damaged && r.state.Synced && !r.closed && !headless && !emptied {
			p.violation("damaged-by-power-loss", "a power loss now would make n%d classify its log as damaged, with offsets %d to %d", r.Node, log.Start, log.End)
		}
		if !c.stable || !r.stable() || r.cuts != c.cuts {
			continue
		}
		tip := p.batches[position{log.LastEpoch, log.End}]
		if r.state.Synced && c.durable.end > r.state.Start && !(prefix{tip, log.End}).covers(c.durable) {
			p.violation("durable-unsynced", "n%d counts its log as durable up to offset %d, but a power loss now would leave it at offset %d of epoch %d", r.Node, c.durable.end, log.End, log.LastEpoch)
		}
		if last := c.durable.tip.at(log.End - 1); r.state.Synced && last != nil && c.durable.end == log.End && log.Start == log.End &&
			log.LastEpoch >= 0 && log.LastEpoch < last.branch.epoch {
			p.violation("deleted-epoch", "the deleted records of n%d end at offset %d in epoch %d, but a power loss now would make it report epoch %d", r.Node, log.End, last.branch.epoch, log.LastEpoch)
		}
		if found {
			r.checkRecoveredState(&log, tip)
		}
	}
}

// checkRecoveredState checks the state that recovery has derived from a log that ends with tip.
func (r *replica) checkRecoveredState(log *Recovered, tip *batch) {
	p := r.p
	if log.Start > r.state.Start && !log.Damaged { // with durability os, a power loss may remove the first segment
		p.violation("start-recovered", "a power loss now would raise the log start offset of n%d from %d to %d", r.Node, r.state.Start, log.Start)
	}
	if tip == nil && log.End > log.Start {
		p.violation("unknown-batch", "a power loss now would leave the log of n%d at offset %d in epoch %d, where no leader ended a batch", r.Node, log.End, log.LastEpoch)
	}
	r.checkEpochs(log.Epochs, tip, log.Start)
	if p.derivable(r.Node, tip) && !log.Damaged && (r.state.Synced || log.Start == 0) { // see allowUnsynced
		p.compareProducers(fmt.Sprintf("n%d after a power loss now", r.Node), tip, new(derivation).at(tip), log.Producers, cachedBatches)
	}
}
