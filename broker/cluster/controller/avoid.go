package controller

import (
	"slices"
	"time"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/internal/simhook/guard"
	"github.com/moldau/moldau/internal/simhook/mark"
)

// healthCheckInterval separates two searches for unreachable and slow brokers. While there are any,
// each search scans all partitions.
const healthCheckInterval = 200 * time.Millisecond

// shunned reports whether a broker should lead only if no other can.
func (x *decisionBuilder) shunned(broker int32) bool {
	return slices.Contains(x.m.avoidance.suspects, broker) || x.img.Broker(broker).Demoted()
}

// checkHealth moves leaderships away from unreachable brokers, and demotes slow ones.
func (m *Machine) checkHealth(t Times) (decisions [][]metarecord.Record) {
	if t.Mono < m.nextHealthCheck {
		return nil
	}
	m.nextHealthCheck = t.Mono.Add(healthCheckInterval)
	m.chooseAvoided(t)
	for _, decide := range []func(*decisionBuilder, Times){
		(*decisionBuilder).replaceAvoided, (*decisionBuilder).pruneAvoided, (*decisionBuilder).reviewDemotions, (*decisionBuilder).relieveDemoted,
	} {
		x := m.newBuilder()
		decide(x, t)
		if len(x.records) > 0 {
			decisions = append(decisions, m.commit(x.records))
		}
	}
	return decisions
}

// replaceAvoided elects a successor for each partition that an avoided broker leads, or whose leader too few replicas
// reach. Members that cannot reach the successor leave the ISR, because it would otherwise wait for them for the whole
// allowed lag.
func (x *decisionBuilder) replaceAvoided(Times) {
	a := &x.m.avoidance
	if !a.settled() {
		return
	}
	for _, topic := range x.img.Topics() {
		for _, p := range topic.Partitions() {
			starved := x.starved(topic, p)
			if !starved && !slices.Contains(a.brokers, p.Leader) {
				continue
			}
			c := x.newChange(topic, p)
			successor, found := x.reachableSuccessor(c, starved)
			if !found {
				continue
			}
			mark.Hit("controller.unreachable-leader-replaced")
			for _, b := range p.ISR {
				if a.links.Broken(b, successor) {
					c.leave(b)
				}
			}
			c.lead(successor)
			c.dropMarks()
			x.addRecord(c)
		}
	}
}

// starved reports whether broken links keep too many replicas from a partition's leader.
func (x *decisionBuilder) starved(t *metaimage.Topic, p *metaimage.Partition) bool {
	severed := func(b int32) bool { return x.m.avoidance.cause.Broken(b, p.Leader) }
	if !slices.ContainsFunc(p.Replicas, severed) {
		return false
	}
	return count(p.Replicas, func(b int32) bool { return x.live(b) && !severed(b) }) < x.policyOf(t, p).minInsync
}

// pruneAvoided removes avoided followers from the ISRs of the leaders that they cannot reach. Those leaders
// would otherwise wait for the whole allowed lag. It does so once in each leader epoch, because a follower
// that still fetches on an old connection joins again.
func (x *decisionBuilder) pruneAvoided(Times) {
	a := &x.m.avoidance
	if !a.settled() {
		return
	}
	for _, topic := range x.img.Topics() {
		for _, p := range topic.Partitions() {
			severed := func(b int32) bool { return a.links.Broken(b, p.Leader) }
			if slices.Contains(a.brokers, p.Leader) || !slices.ContainsFunc(p.ISR, severed) || a.hasPruned(topic.ID, p) {
				continue
			}
			c := x.newChange(topic, p)
			for _, b := range p.ISR {
				if severed(b) && slices.Contains(a.brokers, b) && len(c.isr) > c.policy.minInsync {
					c.leave(b)
					c.updateELR()
					c.dropMarks()
				}
			}
			x.addRecord(c)
		}
	}
	a.pruned = x.img
}

// hasPruned reports whether pruneAvoided has seen a partition in its current leader epoch.
func (a *avoidance) hasPruned(topic kafka.UUID, p *metaimage.Partition) bool {
	if a.pruned == nil {
		return false
	}
	before := a.pruned.Partition(kafka.TopicPartition{Topic: topic, Partition: p.ID})
	return before != nil && before.LeaderEpoch == p.LeaderEpoch
}

// reachableSuccessor returns the member of the ISR or the ELR that the most replicas reach, if they are
// enough for min.insync.replicas. While the partition can commit, only ISR members count: another replica
// could take long to catch up, and the election would start an outage. That does not apply to a stranded
// leader, which can never add that replica. A shunned broker can succeed only in a starved partition.
func (x *decisionBuilder) reachableSuccessor(c *change, starved bool) (successor int32, found bool) {
	p := c.p
	followers := p.Replicas
	commits := count(p.ISR, func(b int32) bool { return !x.m.avoidance.links.Broken(b, p.Leader) }) >= c.policy.minInsync
	if commits && !slices.Contains(x.m.avoidance.stranded, p.Leader) {
		followers = p.ISR
	}
	most := c.policy.minInsync - 1
	for _, b := range c.electionOrder() {
		if !x.maySucceed(c, b) || (x.shunned(b) && !starved) {
			continue
		}
		n := count(followers, func(follower int32) bool { return x.reaches(follower, b) })
		tie := found && n == most && x.shunned(successor) && !x.shunned(b)
		if n > most || tie {
			most = n
			successor = b
			found = true
		}
	}
	return successor, found
}

// maySucceed reports whether a replica can take over from a live leader in a clean election.
func (x *decisionBuilder) maySucceed(c *change, b int32) bool {
	complete := c.p.InISR(b) || c.p.InELR(b) || c.out.Out(guard.C4Complete)
	return complete && b != c.p.Leader && c.electable(b) && !x.m.stalledReplica(c.p, b)
}

// reaches reports whether a live broker has recently reached another on a new connection.
func (x *decisionBuilder) reaches(from, to int32) bool {
	s := x.liveSession(from)
	return s != nil && (from == to || slices.Contains(s.report.Reached, to))
}

// liveSession returns the session of a live broker, or nil.
func (x *decisionBuilder) liveSession(broker int32) *session {
	if !x.live(broker) {
		return nil
	}
	return x.m.sessions.of(broker, x.img.Broker(broker).BrokerEpoch)
}

func count(brokers []int32, match func(int32) bool) (n int) {
	for _, b := range brokers {
		if match(b) {
			n++
		}
	}
	return n
}
