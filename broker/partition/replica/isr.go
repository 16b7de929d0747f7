package replica

import (
	"slices"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/base/invariant"
	"github.com/moldau/moldau/internal/simhook/guard"
	"github.com/moldau/moldau/internal/simhook/mark"
)

// isrChange is the state of a pending ISR change. A new partition epoch resets it, because the
// controller rejects proposals from older epochs (rule C2).
type isrChange struct {
	attempt  uint64 // number of the latest proposal; the only field that outlives the epoch
	inFlight bool   // the proposal awaits a response
	// unsure is set if an earlier proposal in this partition epoch got no response. The controller
	// may have accepted it or may still accept it.
	unsure bool
	renew  bool  // propose the committed ISR again, which voids the other proposals
	begins int32 // the partition epoch that an accepted proposal started; 0 for none
	// adding and removing are the members by which any proposal that may be in effect differs from
	// the committed ISR. The slices are never modified in place.
	adding, removing []int32
	retryAt          clock.Mono
	// handOverOffered is set once the controller may elect the planned leader. The request is repeated at offerAt.
	handOverOffered bool
	offerAt         clock.Mono
	// deletionProposed is the offset of the last ProposeDeletion since the last tick.
	deletionProposed int64
	// proposed is the latest proposal, and rejected reports that it was rejected or got no
	// response. They are used only for events.
	proposed ISRProposed
	rejected bool
}

// propose requests an ISR change if one is due, one proposal at a time (rule L5). It adds replicas
// that have caught up, removes replicas that lag and clears doubt marks. After an accepted proposal
// it waits for the metadata image.
func (r *Replica) propose(now Times, ready *Ready) {
	if invariant.Enabled {
		defer r.auditProposals(r.isr, now, ready)
	}
	s := &r.isr
	if !r.mayPropose(now) {
		return
	}
	p := Proposal{ID: r.cfg.ID, LeaderEpoch: r.role.LeaderEpoch, PartitionEpoch: r.role.PartitionEpoch, Recovered: !r.role.Recovering}
	changed := s.renew || s.unsure
	var adding, removing []int32
	if !s.renew {
		adding, removing = r.joining(now), r.leaving(now)
		p.Whole = r.whole()
	}
	if r.endsRecovery(adding) {
		mark.Hit("replica.recovered-after-unclean-election")
		p.Recovered = true
		changed = true
	}
	if !changed && len(adding)+len(removing)+len(p.Whole) == 0 {
		return
	}
	for _, b := range r.role.ISR {
		if !slices.Contains(removing, b) {
			p.ISR = append(p.ISR, r.member(b))
		}
	}
	for _, b := range adding {
		p.ISR = append(p.ISR, r.member(b))
	}
	s.adding, s.removing = union(s.adding, adding), union(s.removing, removing)
	s.attempt++
	s.inFlight, p.Attempt = true, s.attempt
	ready.Proposals = append(ready.Proposals, p)
	e := ISRProposed{
		Source: r.source(), Epoch: p.LeaderEpoch, PartitionEpoch: p.PartitionEpoch,
		Adding: adding, Removing: removing, Whole: p.Whole, Renewed: len(adding)+len(removing)+len(p.Whole) == 0,
	}
	e.Again = s.rejected && slices.Equal(s.proposed.Adding, adding) && slices.Equal(s.proposed.Removing, removing) && slices.Equal(s.proposed.Whole, p.Whole)
	s.proposed = e
	ready.Events = append(ready.Events, e)
}

// mayPropose reports whether a leader knows the outcome of its earlier proposals, or has waited long
// enough for it.
func (r *Replica) mayPropose(now Times) bool {
	switch {
	case !r.leading(), len(r.role.BrokerEpochs) == 0:
		return false
	case r.isr.inFlight:
		return false
	case r.isr.begins > r.role.PartitionEpoch: // the image with the accepted change has not arrived
		return false
	}
	return now.Mono >= r.isr.retryAt
}

// endsRecovery reports whether a proposal that adds these replicas ends the recovery from an unclean
// election. Followers may truncate committed records only until then (rule F1).
func (r *Replica) endsRecovery(adding []int32) bool {
	if !r.role.Recovering {
		return false
	}
	if len(r.role.Replicas) == 1 {
		return r.recoveredWith(r.leo)
	}
	return len(adding) > 0
}

// member returns a replica with the broker epoch under which it reported its position.
func (r *Replica) member(broker int32) Member {
	if f := r.follower(broker); f != nil {
		return Member{Broker: broker, Epoch: f.epoch}
	}
	return Member{Broker: broker, Epoch: r.role.epochOf(broker)}
}

// joining returns the replicas outside the ISR that may join it.
func (r *Replica) joining(now Times) (list []int32) {
	for i := range r.followers {
		f := &r.followers[i]
		// An old position remains true, but a member that cannot fetch would delay the next append by
		// the whole allowed lag.
		if r.enforces(guard.L5Recent) && !r.heardRecently(now, f) {
			continue
		}
		if r.qualifies(now, f) {
			list = append(list, f.broker)
		}
	}
	return list
}

// qualifies reports whether a follower's last position lets it join the ISR. It must not lag: while the
// ISR is too small, the high watermark stands still, and a replica that has stopped stays level with it.
func (r *Replica) qualifies(now Times, f *follower) bool {
	return !r.inISR(f.broker) && r.addable(f.broker) && r.mayJoin(f) && !r.lags(now, f)
}

// heardRecently reports whether a follower's position shows that it is still fetching.
func (r *Replica) heardRecently(now Times, f *follower) bool {
	return now.Mono.Sub(f.heardAt) <= min(r.cfg.LagMax/evidenceShare, evidenceMax)
}

// AwaitsPositions reports whether a follower would join the ISR if it repeated its position. The follower
// of an idle log does not do so, so the caller must take the position from its next fetch.
func (r *Replica) AwaitsPositions(now Times) bool {
	for i := range r.followers {
		f := &r.followers[i]
		if r.leading() && !f.member && !r.heardRecently(now, f) && r.qualifies(now, f) {
			return true
		}
	}
	return false
}

// leaving returns the ISR members that lag.
func (r *Replica) leaving(now Times) (list []int32) {
	for i := range r.followers {
		if f := &r.followers[i]; r.inISR(f.broker) && r.lags(now, f) {
			list = append(list, f.broker)
		}
	}
	return list
}

// whole returns the ISR members whose doubt mark can be cleared.
func (r *Replica) whole() (list []int32) {
	for i := range r.followers {
		f := &r.followers[i]
		if r.inISR(f.broker) && slices.Contains(r.role.Doubted, f.broker) && r.mayJoin(f) {
			list = append(list, f.broker)
		}
	}
	return list
}

// addable reports whether the controller would accept a broker as a new ISR member.
func (r *Replica) addable(broker int32) bool {
	i := slices.Index(r.role.Replicas, broker)
	if i < 0 {
		return false
	}
	// A broker that is fenced or shutting down could not take over from a failed leader.
	if r.enforces(guard.C2Fenced) {
		return i < len(r.role.Addable) && r.role.Addable[i]
	}
	return true
}

// mayJoin reports whether a follower has proved, in this leader epoch and under its current broker
// epoch, that its disk holds everything required of an ISR member. A member can be elected at any time.
func (r *Replica) mayJoin(f *follower) bool {
	if f.epoch < 0 || f.durable < 0 {
		return false
	}
	// Every record below the high watermark may have been acknowledged or read (P1, P2).
	if r.enforces(guard.L5HighWatermark) && f.durable < r.hw {
		return false
	}
	// The previous leader may have committed records up to the start of this epoch, although this
	// leader's high watermark is still lower.
	if r.enforces(guard.L5EpochStart) && f.durable < r.epochStart {
		return false
	}
	if r.lacksAcknowledged(f) {
		return false
	}
	// A leader with a lower log start offset would expose deleted records again (P4).
	if r.enforces(guard.L5LogStart) && f.logStart < r.log.LogStart() {
		return false
	}
	return r.recoveredWith(f.durable)
}

// ProposalDone applies the controller's response to a Proposal. An accepted change takes effect
// only with the metadata image that contains it.
func (r *Replica) ProposalDone(now Times, d ProposalResult, ready *Ready) {
	if invariant.Enabled {
		defer r.auditStep(r.view(ready), 0, ready)
		defer r.auditProposalDone(r.isr, now, d)
	}
	s := &r.isr
	if !r.leading() || !s.inFlight || d.Attempt != s.attempt {
		return
	}
	s.inFlight = false
	s.rejected = d.Unanswered || d.Code != kafka.ErrNone
	switch {
	case d.Unanswered:
		mark.Hit("replica.proposal-without-response")
		s.unsure, s.retryAt = true, now.Mono.Add(ProposalRetry)
	case d.Code == kafka.ErrNone && r.leftUnchanged(d):
		*s = isrChange{attempt: s.attempt}
	case d.Code == kafka.ErrNone:
		s.begins = d.PartitionEpoch
		// The ISR changes only with the image, which has the matching min.insync.replicas. A smaller ISR
		// together with an outdated minimum could commit records that an eligible replica does not have.
		if !r.enforces(guard.L3Image) {
			isr := union(slices.Clone(r.role.ISR), s.adding)
			r.role.ISR = slices.DeleteFunc(isr, func(b int32) bool { return slices.Contains(s.removing, b) })
		}
	default:
		s.retryAt = now.Mono.Add(ProposalRetry)
		// An earlier proposal without a response may still be accepted, so its additions stay pending.
		if r.enforces(guard.L5Unanswered) && s.unsure {
			mark.Hit("replica.proposal-renewed")
			s.renew = true
		} else {
			s.adding, s.removing = nil, nil
		}
		ready.Events = append(ready.Events, ISRRefused{Source: r.source(), Epoch: r.role.LeaderEpoch, Code: d.Code})
	}
	r.advance(now, ready)
	r.propose(now, ready)
}

// union returns a extended by the elements of b that it does not contain. It returns a itself if
// there are none.
func union(a, b []int32) []int32 {
	u := slices.Clip(a)
	for _, x := range b {
		if !slices.Contains(u, x) {
			u = append(u, x)
		}
	}
	return u
}
