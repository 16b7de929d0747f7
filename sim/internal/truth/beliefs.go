package truth

import (
	"maps"
	"slices"

	"github.com/moldau/moldau/internal/simhook/probe"
)

// This file checks what replicas believe about each other. A message describes the past, so a belief
// is true if the peer had that state at some time in the same leader epoch and incarnation.

// following is a node as a follower in one leader epoch.
type following struct {
	node, epoch int32
}

// reach is a log that a follower had durably.
type reach struct {
	prefix
	process int
}

// checkBeliefs checks the decisions of a step, and records the replica's progress for its peers.
func (r *replica) checkBeliefs(before *probe.State, joining []int32) {
	s := &r.state
	if !s.Truncating && !s.Offline && (s.Start > s.HighWatermark || s.HighWatermark > s.Next) {
		r.p.violation("offset-order", "n%d has the log start offset %d, the high watermark %d and the log end offset %d", r.Node, s.Start, s.HighWatermark, s.Next)
	}
	if s.HighWatermark < before.HighWatermark && !before.Truncating && !s.Truncating {
		r.p.violation("watermark-back", "n%d lowers its high watermark from %d to %d without a truncation", r.Node, before.HighWatermark, s.HighWatermark)
	}
	if !s.Leading {
		r.follow(before)
	} else {
		r.lead(before, joining)
	}
	r.noteCaughtUp()
	if s.LastStable != before.LastStable || s.HighWatermark != before.HighWatermark {
		r.checkLastStable()
	}
}

// follow checks the high watermark and the log start offset that a follower adopts.
func (r *replica) follow(before *probe.State) {
	p, s := r.p, &r.state
	key, now := following{r.Node, s.LeaderEpoch}, reach{prefix{r.tip, s.Durable}, r.Number}
	list := p.reached[key]
	if n := len(list) - 1; n >= 0 && list[n].process == r.Number && now.covers(list[n].prefix) {
		list = list[:n]
	}
	p.reached[key] = append(list, now)
	if s.Leader == r.Node {
		return // it restarts its log at the end of the tier
	}
	if s.Start > before.Start && s.Start > p.startMax && !(s.Tiered && s.Start <= p.committed.end) { // or at the end of the tier
		p.violation("start-adopted", "n%d raises its log start offset to %d, but no leader had one above %d", r.Node, s.Start, p.startMax)
	}
	if s.HighWatermark <= before.HighWatermark || s.HighWatermark <= s.Start {
		return
	}
	p.ledger.checks["adoptions"]++
	adopted := prefix{r.tip, s.HighWatermark}
	if !p.anyCommit(func(c prefix) bool { return c.covers(adopted) }) {
		p.violation("watermark-adopted", "n%d raises its high watermark to %d in epoch %d, but no leader has committed its records", r.Node, s.HighWatermark, s.LeaderEpoch)
	}
}

// lead checks the election, the high watermark and the proposals of a leader.
func (r *replica) lead(before *probe.State, joining []int32) {
	p, s := r.p, &r.state
	log := p.leaders[s.LeaderEpoch]
	if log == nil {
		log = &prefix{}
		p.leaders[s.LeaderEpoch], p.electedAt[s.LeaderEpoch] = log, p.ledger.cfg.Now()
		r.checkElection()
	}
	*log = prefix{r.tip, s.Next}
	hw := prefix{r.tip, s.HighWatermark}
	if s.HighWatermark > before.HighWatermark && !before.Truncating {
		r.checkCommit(hw)
	}
	for _, node := range joining {
		p.ledger.checks["joins"]++
		if i := slices.Index(s.Replicas, node); !slices.Contains(s.ISR, node) && (i < 0 || i < len(s.Addable) && !s.Addable[i]) {
			p.violation("joins-while-fenced", "n%d proposes n%d for the ISR in epoch %d, although its metadata shows no available replica there", r.Node, node, s.LeaderEpoch)
		}
		if need := (prefix{r.tip, max(s.HighWatermark, r.epochStart())}); !p.hasReached(node, s, need, r.processOf(node)) {
			p.violation("joins-without-log", "n%d proposes n%d for the ISR in epoch %d, but that incarnation never had its log up to offset %d durably", r.Node, node, s.LeaderEpoch, need.end)
		}
	}
	p.startMax = max(p.startMax, s.Start)
	p.noteCommit(s.LeaderEpoch, hw)
}

// noteCommit records the high watermark of the leader of an epoch.
func (p *partition) noteCommit(epoch int32, hw prefix) {
	if epoch < p.unclean && hw.end > p.commits[epoch].end {
		p.abandonedAt = p.ledger.serial
	}
	p.commits[epoch], p.committedMax = hw, max(p.committedMax, hw.end)
	hw = p.retained(hw)
	if epoch >= p.unclean && (hw.end > p.committed.end || hw.end == p.committed.end && hw.tip != nil) {
		if p.ledger.cfg.NowMs != nil && hw.end > p.committed.end {
			p.noteRise(hw)
		}
		p.committed = hw
	}
}

// epochStart returns the offset at which a leader's epoch began.
func (r *replica) epochStart() int64 {
	start := r.state.Next
	for b := r.tip; b != nil && b.branch.epoch == r.state.LeaderEpoch; b = b.branch.parent {
		start = b.branch.batches[0].base
	}
	return start
}

// checkCommit checks a high watermark that a leader has raised. The leader's own metadata may be
// outdated, so the members in the latest metadata of its epoch count too.
func (r *replica) checkCommit(hw prefix) {
	p, s := r.p, &r.state
	p.ledger.checks["commits"]++
	if hw.end > s.Durable {
		p.violation("commit-without-log", "n%d raises the high watermark to %d, but its own log is durable up to %d", r.Node, hw.end, s.Durable)
	}
	check := func(node int32, process int) {
		if node != r.Node && !p.hasReached(node, s, hw, process) {
			p.violation("commit-without-log", "n%d raises the high watermark to %d in epoch %d, but the ISR member n%d never had that log durably in this epoch and incarnation",
				r.Node, hw.end, s.LeaderEpoch, node)
		}
	}
	for _, node := range s.ISR {
		check(node, r.processOf(node))
	}
	if p.newest.LeaderEpoch == s.LeaderEpoch && p.newest.PartitionEpoch > s.PartitionEpoch {
		for _, node := range p.newest.ISR {
			check(node, anyProcess)
		}
	}
}

// anyProcess matches all incarnations of a node.
const anyProcess = 0

// processOf returns the incarnation of a node that the replica's metadata names, or anyProcess.
func (r *replica) processOf(node int32) int {
	if i := slices.Index(r.state.Replicas, node); i >= 0 && i < len(r.state.BrokerEpochs) {
		return r.p.ledger.processes[registration{node, r.state.BrokerEpochs[i]}]
	}
	return anyProcess
}

// hasReached reports whether a node ever had a log durably while it followed the leader.
func (p *partition) hasReached(node int32, leader *probe.State, log prefix, process int) bool {
	return slices.ContainsFunc(p.reached[following{node, leader.LeaderEpoch}], func(x reach) bool {
		return (process == anyProcess || x.process == process) && x.covers(log)
	})
}

// checkElection checks that a new leader has the records that were committed since the latest unclean
// election. An election is unclean in effect if a fault has removed them from the leader's own replica.
func (r *replica) checkElection() {
	p, s := r.p, &r.state
	p.ledger.checks["elections"]++
	switch epoch := r.missingCommit(s.Next); {
	case epoch < 0 || epoch > s.LeaderEpoch:
	case r.mayHaveLost():
		p.abandon(s.LeaderEpoch)
	default:
		p.violation("elected-without-log", "n%d leads epoch %d with a log that ends at offset %d of epoch %d, but epoch %d committed other records up to %d",
			r.Node, s.LeaderEpoch, s.Next, s.LastEpoch, epoch, p.commits[epoch].end)
	}
}

// missingCommit returns the first epoch since the latest unclean election that has committed records that
// the replica does not have below an offset, or -1.
func (r *replica) missingCommit(end int64) int32 {
	p := r.p
	for _, epoch := range slices.Sorted(maps.Keys(p.commits)) {
		if epoch >= p.unclean && !(prefix{r.tip, end}).covers(p.retained(p.commits[epoch])) {
			return epoch
		}
	}
	return -1
}

// checkTruncation checks that a follower removes only batches that its leader does not have.
func (r *replica) checkTruncation(to int64) {
	p := r.p
	p.ledger.checks["truncations"]++
	if b, leader := r.tip.at(to), p.leaders[r.state.LeaderEpoch]; b != nil && leader != nil && leader.tip.has(b) && !p.isVoid(b) {
		p.violation("needless-truncation", "n%d truncates its log to offset %d, although the leader of epoch %d has the same batch there", r.Node, to, r.state.LeaderEpoch)
	}
}
