package controller

import (
	"cmp"
	"slices"
	"time"

	"github.com/moldau/moldau/broker/cluster/peerhealth"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/internal/protocol/clusterlevel"
	"github.com/moldau/moldau/internal/simhook/bound"
	"github.com/moldau/moldau/internal/simhook/guard"
	"github.com/moldau/moldau/internal/simhook/mark"
)

// demoteAfter is how long a broker must be slow before it is demoted.
const demoteAfter = 4 * time.Second

// commonCauseWithin is the time in which the expired sessions of several brokers suggest a common cause.
const commonCauseWithin = 30 * time.Second

// reviewDemotions starts or ends one demotion (rule C5).
func (x *decisionBuilder) reviewDemotions(t Times) {
	if x.img.Outdated() { // an older leader would add the broker to the ISR again
		return
	}
	for id, b := range x.img.Brokers() {
		s := x.m.sessions.of(id, b.BrokerEpoch)
		if s == nil {
			continue
		}
		if x.whole(s) {
			s.record.Whole()
		}
		lasted := x.measure(t, b, s)
		switch {
		case len(x.records) > 0: // the next check counts that demotion
		case b.Demoted():
			x.reviewDemoted(t, b, s, lasted)
		default:
			cause := x.demotionCause(t, s, lasted)
			if cause != peerhealth.NotSlow && x.mayDemote(s) {
				mark.Hit("controller.broker-demoted")
				s.record.Demoted(t.Mono)
				x.setDemotion(b, cause)
			}
		}
	}
}

// reviewDemoted ends a demotion if the broker has recovered or is needed. A slow resource explains more than the
// failures that it has caused, so it replaces that cause.
func (x *decisionBuilder) reviewDemoted(t Times, b *metaimage.Broker, s *session, lasted time.Duration) {
	hold := s.record.Hold(bound.Of("controller.restore-after", peerhealth.HoldMin, time.Second, 2*time.Second))
	recovered := s.slow == peerhealth.NotSlow && min(lasted, s.record.Since(t.Mono)) >= hold
	if recovered {
		s.record.Recovered(t.Mono)
	}
	switch {
	case recovered, x.mustRestore(s):
		mark.Hit("controller.demotion-ended")
		x.setDemotion(b, peerhealth.Ended)
	case s.slow != peerhealth.NotSlow && lasted >= demoteAfter && peerhealth.Cause(b.Demotion) == peerhealth.Unstable:
		x.setDemotion(b, s.slow)
	}
}

// whole reports whether a broker is in service, and no report speaks against it.
func (x *decisionBuilder) whole(s *session) bool {
	return x.live(s.id) && !s.report.Stranded && len(x.m.avoidance.links.Peers(s.id)) == 0
}

// slow reports whether a broker would be demoted if the cluster did not need it.
func (x *decisionBuilder) slow(broker int32) bool {
	s := x.liveSession(broker)
	return s != nil && s.slow != peerhealth.NotSlow && s.report.Demotable
}

// demotionCause returns the reason to demote a broker, or NotSlow.
func (x *decisionBuilder) demotionCause(t Times, s *session, lasted time.Duration) peerhealth.Cause {
	if s.slow != peerhealth.NotSlow && lasted >= demoteAfter {
		return s.slow
	}
	if !s.record.Unstable(t.Mono, 0) || !s.record.Unstable(t.Mono, x.worstPenalty(t, s)) {
		return peerhealth.NotSlow
	}
	if x.lostMostOthers(t, s) {
		return peerhealth.NotSlow
	}
	if x.img.Level() < clusterlevel.Version06 { // 0.5.0 does not know the cause
		return peerhealth.SlowNetwork
	}
	return peerhealth.Unstable
}

// lostMostOthers reports whether most of the other brokers on other nodes have recently returned from an expired
// session. This controller's links are then the more probable cause.
func (x *decisionBuilder) lostMostOthers(t Times, except *session) bool {
	var lost, steady int
	for id := range x.img.Brokers() {
		switch s := x.liveSession(id); {
		case s == nil, s == except, id == x.m.cfg.NodeID:
		case s.returnedAt != 0 && t.Mono.Sub(s.returnedAt) < commonCauseWithin:
			lost++
		default:
			steady++
		}
	}
	return lost > steady
}

// worstPenalty returns the highest penalty of a broker that is not demoted, except one.
func (x *decisionBuilder) worstPenalty(t Times, except *session) (worst time.Duration) {
	for id, b := range x.img.Brokers() {
		s := x.m.sessions.of(id, b.BrokerEpoch)
		if s != nil && s != except && !b.Demoted() {
			worst = max(worst, s.record.Penalty(t.Mono))
		}
	}
	return worst
}

// measure compares a broker with its peers, and returns how long it has been slow, or not slow.
func (x *decisionBuilder) measure(t Times, b *metaimage.Broker, s *session) (lasted time.Duration) {
	peers := func(yield func(peerhealth.Latency) bool) {
		for id := range x.img.Brokers() {
			other := x.liveSession(id)
			if other != nil && other != s && !yield(other.report.Latency) {
				return
			}
		}
	}
	slow := peerhealth.Slow(s.report.Latency, peers, cmp.Or(s.slow, peerhealth.Cause(b.Demotion)))
	if slow != s.slow || s.slowSince < x.m.activeSince {
		s.slow = slow
		s.slowSince = t.Mono
	}
	return t.Mono.Sub(s.slowSince)
}

func (x *decisionBuilder) mayDemote(s *session) bool {
	return s.report.Demotable && x.live(s.id) && x.demotedAreMinority(1) && x.othersAreSound(s.id)
}

func (x *decisionBuilder) mustRestore(s *session) bool {
	disabled := s.contacted && !s.report.Demotable
	return disabled || !x.demotedAreMinority(0) || !x.othersAreSound(s.id)
}

// demotedAreMinority reports whether fewer brokers would be demoted than remain in full service, after
// the given number of further demotions.
func (x *decisionBuilder) demotedAreMinority(further int) bool {
	demoted := further
	serving := -further
	for _, b := range x.img.Brokers() {
		switch {
		case b.Demoted():
			demoted++
		case b.Available():
			serving++
		}
	}
	return demoted < serving
}

// othersAreSound reports whether all other replicas of a broker's partitions are sound. Otherwise even a
// slow replica is needed.
func (x *decisionBuilder) othersAreSound(broker int32) bool {
	sound := true
	x.eachPartition(broker, func(_ *metaimage.Topic, p *metaimage.Partition) {
		sound = sound && !slices.ContainsFunc(p.Replicas, func(b int32) bool { return b != broker && !x.isSound(p, b) })
	})
	return sound
}

// isSound reports whether a replica is in sync and expected to stay so, or is not needed in the ISR yet.
func (x *decisionBuilder) isSound(p *metaimage.Partition, b int32) bool {
	s := x.liveSession(b)
	switch {
	case s == nil, s.leaving, x.m.stalledReplica(p, b), slices.Contains(x.m.avoidance.brokers, b):
		return false
	case x.img.Broker(b).Demoted(), slices.Contains(p.Adding, b):
		return true
	}
	_, doubted := p.DoubtOf(b)
	return p.InISR(b) && !doubted
}

func (x *decisionBuilder) setDemotion(b *metaimage.Broker, cause peerhealth.Cause) {
	x.records = append(x.records, &metarecord.BrokerRegistrationChange{BrokerID: b.BrokerID, BrokerEpoch: b.BrokerEpoch, Demotion: int8(cause)})
}

// relieveDemoted moves leaderships away from demoted brokers, and removes them from the ISRs that can
// spare them. It is repeated, because new partitions start with all replicas in the ISR.
func (x *decisionBuilder) relieveDemoted(Times) {
	for id, b := range x.img.Brokers() {
		if len(x.records) > 0 {
			return // a decision changes each partition once
		}
		if b.Demoted() {
			x.eachPartition(id, func(t *metaimage.Topic, p *metaimage.Partition) { x.relieve(id, t, p) })
		}
	}
}

func (x *decisionBuilder) relieve(broker int32, t *metaimage.Topic, p *metaimage.Partition) {
	if !p.InISR(broker) {
		return
	}
	c := x.newChange(t, p)
	if p.Leader == broker {
		successors := slices.DeleteFunc(slices.Clone(p.ISR), func(b int32) bool {
			return !x.maySucceed(c, b) || x.shunned(b)
		})
		successor, found := c.candidate(successors)
		if !found {
			return
		}
		c.lead(successor)
	}
	if p.CanSpare(broker, c.policy.minInsync) || c.out.Out(guard.C5Spare) {
		c.leave(broker)
		c.updateELR()
		c.dropMarks()
	}
	x.addRecord(c)
}
