package replica

import (
	"math"
	"slices"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/internal/base/invariant"
)

// This file checks the steps of a replica against the contract of Ready and the rules in
// docs/replication.md. Only the simulator runs the audits.

// stepView is the state before a step.
type stepView struct {
	Marks
	durable, startDurable int64
	waiting               int
	asks, offline         bool
	truncating, streaming bool
	ops, acks, events     int // already in the Ready
	proposals             int
}

func (r *Replica) view(ready *Ready) stepView {
	_, asks := r.NextAsk()
	return stepView{
		Marks: r.Marks(), durable: r.durable, startDurable: r.startDurable, waiting: r.waiting(), asks: asks, offline: r.offline(), truncating: r.truncating(),
		streaming: r.Streaming(), ops: len(ready.Ops), acks: len(ready.Acks), events: len(ready.Events), proposals: len(ready.Proposals),
	}
}

// results returns the number of Acks that a request must get, or -1 if that depends on its success.
func (p *Produce) results() int {
	if p.Acks == AcksNone {
		return -1
	}
	return 1
}

// auditStep checks that a step has announced its changes and has left nothing undone. requests is the number
// of new requests that need an Ack, or -1 if it is unknown.
func (r *Replica) auditStep(was stepView, requests int, ready *Ready) {
	is := r.Marks()
	_, asks := r.NextAsk()
	moved := is.HighWatermark != was.HighWatermark || is.LogStart > was.LogStart && !r.truncating() || is.LeaderEpoch != was.LeaderEpoch || is.Leading != was.Leading ||
		is.LEO != was.LEO && r.leading() && len(r.role.Replicas) > 1
	invariant.Expect(!moved || ready.Advanced, "replica: waiting fetches are not notified of a change")
	invariant.Expect(!asks || was.asks && is.LeaderEpoch == was.LeaderEpoch || ready.Follow, "replica: the fetcher is not notified of a new request")
	invariant.Expect(!r.following() || r.truncating() || r.durable <= was.durable && r.startDurable <= was.startDurable || ready.Reports || ready.Follow,
		"replica: the leader is not notified of a durable position")
	invariant.Expect(was.waiting+requests == r.waiting()+len(ready.Acks)-was.acks || requests < 0, "replica: a request has no result, or two")
	r.auditEvents(was, ready)
	r.auditQueues()
	if r.offline() {
		return
	}
	invariant.Expect(r.hw <= r.leo && r.durable <= r.leo && (r.truncating() || r.leo <= r.log.Next() && r.startDurable <= r.log.LogStart()), "replica: the offsets are out of order")
	invariant.Expect(r.hw >= was.HighWatermark || r.truncating() || was.truncating, "replica: the high watermark falls without a truncation")
	_, missed := r.missedDeletion()
	waits := r.truncating() || r.role.Root != nil || r.role.Mirror != nil || missed
	invariant.Expect(r.leading() == (r.role.Leader == r.cfg.NodeID) || (!r.leading() && waits),
		"replica: the role is not taken")
	invariant.Expect(!r.outdated || !r.inISROrELR(), "replica: a member of the ISR or ELR may discard its log")
	invariant.Expect(!r.Streaming() || (r.state == roleFollower && r.writable()), "replica: a stream outlives its leader or its log")
	invariant.Expect(!was.streaming || r.Streaming() || ready.StreamEnded != noStream, "replica: the fetcher is not notified of the end of a stream")
	if r.leading() {
		r.auditFollowers()
	} else {
		invariant.Expect(r.hw >= min(r.leaderHW, r.leo) && len(ready.Proposals) == was.proposals, "replica: a follower ignores the high watermark, or proposes an ISR")
	}
}

// auditEvents checks that the operations and the role changes of a step are logged.
func (r *Replica) auditEvents(was stepView, ready *Ready) {
	var rolls, cuts, stops, starts, proposals int
	for _, e := range ready.Events[was.events:] {
		switch e.(type) {
		case SegmentRolled:
			rolls++
		case LogTruncated:
			cuts++
		case ReplicaOffline:
			stops++
		case LeaderEpochStarted:
			starts++
		case ISRProposed:
			proposals++
		}
	}
	for _, p := range ready.Proposals[was.proposals:] {
		if p.Kind != ProposeISR { // it has no event
			proposals++
		}
	}
	raised := r.truncating() || r.log.LogStart() <= was.LogStart
	for i := range ready.Ops[was.ops:] {
		switch op := &ready.Ops[was.ops+i]; {
		case op.Append.Roll != nil:
			rolls--
		case op.Kind == seglog.OpTruncate:
			cuts--
		case op.Kind == seglog.OpLogStart:
			raised = raised || op.Offset == r.log.LogStart()
		}
	}
	invariant.Expect(raised || r.startDurable == r.log.LogStart(), "replica: the log start offset is not written")
	invariant.Expect((rolls == 0 || r.role.Mirror != nil) && cuts == 0 && proposals == len(ready.Proposals)-was.proposals && (stops == 1) == (r.offline() && !was.offline) &&
		(starts > 0) == (r.leading() && (!was.Leading || r.role.LeaderEpoch != was.LeaderEpoch)), "replica: the events do not match the step")
}

// auditQueues checks that only a leader has waiting requests, and that none of them is complete.
func (r *Replica) auditQueues() {
	invariant.Expect(r.leading() || r.waiting() == 0, "replica: a request waits on a replica that does not lead")
	for queue, reached := range [...]int64{leaderQueue: r.reached(leaderQueue), allQueue: r.hw} {
		q := &r.waits[queue].ring
		for i := range q.Len() {
			end := q.At(i).end
			invariant.Expect(reached < end && end <= r.log.Next() && (i == 0 || q.At(i-1).end <= end), "replica: a waiting request is complete, out of order or not in the log")
		}
	}
	stored := min(r.storedStart(), r.recordedStart())
	for i := range r.deletes.Len() {
		incomplete := r.tiered() || len(r.role.ISR) < r.role.MinISR || r.deletes.At(i).offset > stored
		invariant.Expect(incomplete, "replica: a complete deletion is waiting")
	}
	for i := range r.flushes.points.Len() {
		f := r.flushes.points.At(i)
		invariant.Expect(r.truncating() || r.offline() || f.from < f.upTo && r.durable < f.upTo && f.upTo <= r.log.Next(), "replica: a flush point is complete or not in the log")
	}
	for _, d := range r.deleted {
		invariant.Expect(r.truncating() || r.offline() || d.before >= r.leo, "replica: an executed deletion is kept")
	}
	for i, x := range r.rejections {
		invariant.Expect(!slices.ContainsFunc(r.rejections[:i], func(o rejection) bool { return o.id == x.id && o.epoch == x.epoch }), "replica: a producer has two rejections")
	}
}

// storedStart returns the log start offset that all members of the maximal ISR have stored (rule L7).
func (r *Replica) storedStart() int64 {
	start := r.startDurable
	for _, f := range r.followers {
		if slices.Contains(r.role.ISR, f.broker) || slices.Contains(r.isr.adding, f.broker) {
			start = min(start, f.logStart)
		}
	}
	return start
}

// auditFollowers checks a leader's state against its role.
func (r *Replica) auditFollowers() {
	invariant.Expect(r.log.LatestEpoch().Epoch == r.role.LeaderEpoch && r.epochStart <= r.log.Next() && r.timers.started && r.leaderHW == -1, "replica: the leader epoch has not started")
	left := r.followers
	for i, b := range r.role.Replicas {
		if b == r.cfg.NodeID {
			continue
		}
		invariant.Expect(len(left) > 0 && left[0].broker == b && left[0].member == slices.Contains(r.role.ISR, b), "replica: the followers do not match the role")
		f := &left[0]
		invariant.Expect(i >= len(r.role.BrokerEpochs) || f.epoch == r.role.BrokerEpochs[i], "replica: a follower has a wrong broker epoch")
		invariant.Expect(f.durable <= r.leo && f.leo <= r.leo && (f.target == math.MaxInt64 || f.durable < f.target && f.target <= r.leo), "replica: a follower has an impossible position")
		left = left[1:]
	}
	invariant.Expect(len(left) == 0, "replica: the leader has a follower that is not a replica")
}

// dueISR returns the ISR that rule L5 requires now, and the members whose doubt marks can be cleared.
func (r *Replica) dueISR(now Times) (isr, whole []int32) {
	for i, b := range r.role.Replicas {
		f, member := r.follower(b), slices.Contains(r.role.ISR, b)
		if f == nil {
			isr = append(isr, b)
			continue
		}
		complete := f.epoch >= 0 && f.durable >= max(0, r.hw, r.epochStart) && f.logStart >= r.log.LogStart() && r.recoveredWith(f.durable)
		complete = complete && !r.lacksAcknowledged(f)
		if member && complete && slices.Contains(r.role.Doubted, b) {
			whole = append(whole, b)
		}
		allowed := r.cfg.LagMax - r.cfg.LagMax/removalShare + r.furtherLag(f)
		keepsUp := f.durable >= r.leo || now.Mono.Sub(f.caughtUp) <= allowed
		fetches := r.heardRecently(now, f)
		if keepsUp && (member || complete && fetches && r.role.Addable[i]) {
			isr = append(isr, b)
		}
	}
	return isr, whole
}

// auditProposals checks that a leader proposes exactly the changes that are due. was is the earlier state of
// its proposals.
func (r *Replica) auditProposals(was isrChange, now Times, ready *Ready) {
	if !r.leading() || len(r.role.BrokerEpochs) == 0 || was.inFlight || was.begins > r.role.PartitionEpoch || now.Mono < was.retryAt {
		invariant.Expect(r.isr.attempt == was.attempt, "replica: a proposal is sent too early")
		return
	}
	isr, whole := r.role.ISR, []int32(nil)
	if !was.renew {
		isr, whole = r.dueISR(now)
	}
	grows := slices.ContainsFunc(isr, func(b int32) bool { return !slices.Contains(r.role.ISR, b) })
	recovers := r.role.Recovering && (grows || (len(r.role.Replicas) == 1 && r.recoveredWith(r.leo)))
	due := was.renew || was.unsure || recovers || grows || len(isr) != len(r.role.ISR) || len(whole) > 0
	if invariant.Expect(due == r.isr.inFlight && due == (r.isr.attempt > was.attempt), "replica: a proposal is missing or has no reason"); !due {
		return
	}
	p := &ready.Proposals[len(ready.Proposals)-1]
	invariant.Expect(len(p.ISR) == len(isr) && slices.Equal(p.Whole, whole) && p.Recovered == (recovers || !r.role.Recovering) && p.Attempt == r.isr.attempt, "replica: a proposal is wrong")
	for _, m := range p.ISR {
		invariant.Expect(slices.Contains(isr, m.Broker) && m.Epoch == r.role.BrokerEpochs[slices.Index(r.role.Replicas, m.Broker)] &&
			(slices.Contains(r.role.ISR, m.Broker) || slices.Contains(r.isr.adding, m.Broker)), "replica: a proposal has a wrong member")
	}
}

// auditProposalDone checks that a leader forgets the members of a proposal only if it cannot take effect, and that
// it backs off after a failure.
func (r *Replica) auditProposalDone(was isrChange, now Times, d ProposalResult) {
	s := &r.isr
	switch kept := len(s.adding) >= len(was.adding); {
	case !r.leading() || !was.inFlight || d.Attempt != was.attempt:
		invariant.Expect(s.inFlight == was.inFlight && s.retryAt == was.retryAt && s.begins == was.begins && kept, "replica: an outdated response has an effect")
	case d.Unanswered:
		invariant.Expect(!s.inFlight && s.unsure && s.retryAt > now.Mono && kept, "replica: a proposal without a response is forgotten")
	case d.Code == kafka.ErrNone:
		invariant.Expect(s.begins == d.PartitionEpoch && kept && (!s.inFlight || s.attempt > was.attempt), "replica: an accepted proposal is forgotten")
	default:
		invariant.Expect(!s.inFlight && s.retryAt > now.Mono && (was.unsure && s.renew && kept || !was.unsure && len(s.adding) == 0), "replica: a rejection has a wrong effect")
	}
}

// auditTick checks that no timed work is left.
func (r *Replica) auditTick(now Times) {
	if r.offline() {
		return
	}
	invariant.Expect(r.timers.started && min(r.timers.nextRetention, r.timers.nextProducers, r.timers.nextIdleCheck) > now.Mono && (r.logState != logFull || r.space.resumeAt > now.Mono), "replica: a timer has not fired")
	invariant.Expect(r.timers.producersNext <= r.log.Next() || r.truncating(), "replica: the next check for idle producers is beyond the log")
	if r.cfg.Durability == kafka.DurabilityOS && r.cfg.FlushMs > 0 && !r.truncating() && r.logState != logFull && r.log.Next() > max(r.flushes.end, r.durable) {
		invariant.Expect(now.Mono.Sub(r.flushes.at).Milliseconds() < r.cfg.FlushMs, "replica: flush.ms is exceeded")
	}
}

// auditPosition checks that a leader has recorded a position exactly if it is valid (rule L4). was is the
// follower's earlier state.
func (r *Replica) auditPosition(was follower, p Position, now Times) {
	f := r.follower(p.Broker)
	if p.LeaderEpoch != r.role.LeaderEpoch || p.BrokerEpoch != was.epoch || was.epoch < 0 {
		invariant.Expect(*f == was, "replica: a position of another epoch was recorded")
		return
	}
	caughtUp := was.caughtUp
	if f.durable == r.leo {
		caughtUp = now.Mono
	} else if f.durable >= was.target {
		caughtUp = max(caughtUp, was.targetAt)
	}
	invariant.Expect(f.durable == max(was.durable, p.Durable) && f.logStart == max(was.logStart, p.LogStart) && (f.leo == p.LEO || p.LEO < 0 && f.leo == was.leo), "replica: a position was not recorded")
	invariant.Expect(f.caughtUp == caughtUp && (f.target == math.MaxInt64) == (f.durable == r.leo) && (f.target == was.target || f.durable == r.leo || f.targetAt == now.Mono),
		"replica: the lag of a follower is measured wrongly")
}

// AuditApplied checks that the replica has the role and the configuration of the latest metadata image.
// Only the simulator calls it.
func (r *Replica) AuditApplied(role *Role, cfg *Config) {
	invariant.Expect(r.cfg.Log == cfg.Log && r.log.Config() == cfg.Log && r.cfg.FlushMs == cfg.FlushMs && r.cfg.FlushMessages == cfg.FlushMessages, "replica: the configuration is outdated")
	if r.offline() || r.foreign(role) {
		return
	}
	has := &r.role
	invariant.Expect(has.Leader == role.Leader && has.LeaderEpoch == role.LeaderEpoch && has.PartitionEpoch == role.PartitionEpoch && has.Recovering == role.Recovering &&
		slices.Equal(has.ISR, role.ISR) && slices.Equal(has.Replicas, role.Replicas), "replica: the role is outdated")
	invariant.Expect(slices.Equal(has.BrokerEpochs, role.BrokerEpochs) && slices.Equal(has.Addable, role.Addable), "replica: the state of the other brokers is outdated")
}
