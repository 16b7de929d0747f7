package controller

import (
	"slices"
	"time"

	"github.com/moldau/moldau/broker/cluster/peerhealth"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/internal/simhook/bound"
	"github.com/moldau/moldau/internal/simhook/guard"
	"github.com/moldau/moldau/internal/simhook/mark"
)

const (
	// demoteAfter is how long a broker must be slow before it is demoted.
	demoteAfter = 4 * time.Second
	// restoreAfter is how long a demoted broker must be healthy before the demotion ends.
	restoreAfter = 30 * time.Second
)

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
		lasted := x.measure(t, b, s)
		switch {
		case len(x.records) > 0: // the next check counts that demotion
		case b.Demoted() && x.mustRestore(s, lasted):
			mark.Hit("controller.demotion-ended")
			x.setDemotion(b, peerhealth.Ended)
		case !b.Demoted() && x.mayDemote(s, lasted):
			mark.Hit("controller.broker-demoted")
			x.setDemotion(b, s.slow)
		}
	}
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
	slow := peerhealth.Slow(s.report.Latency, peers, peerhealth.Cause(b.Demotion))
	if slow != s.slow || s.slowSince < x.m.activeSince {
		s.slow = slow
		s.slowSince = t.Mono
	}
	return t.Mono.Sub(s.slowSince)
}

func (x *decisionBuilder) mayDemote(s *session, lasted time.Duration) bool {
	if s.slow == peerhealth.NotSlow || lasted < demoteAfter || !s.report.Demotable || !x.live(s.id) {
		return false
	}
	return x.demotedAreMinority(1) && x.othersAreSound(s.id)
}

func (x *decisionBuilder) mustRestore(s *session, lasted time.Duration) bool {
	recovered := s.slow == peerhealth.NotSlow && lasted >= bound.Of("controller.restore-after", restoreAfter, time.Second, 2*time.Second)
	disabled := s.contacted && !s.report.Demotable
	return recovered || disabled || !x.demotedAreMinority(0) || !x.othersAreSound(s.id)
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
		successors := slices.DeleteFunc(slices.Clone(p.ISR), func(b int32) bool { return !x.maySucceed(c, b) })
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
