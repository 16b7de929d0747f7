package controller

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/cluster/peerhealth"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/simhook/guard"
	"github.com/moldau/moldau/internal/simhook/mark"
)

const (
	// healthCheckInterval separates two searches for unreachable and slow brokers. While there are any,
	// each search scans all partitions.
	healthCheckInterval = 200 * time.Millisecond
	// avoidanceDelay is how long the choice of the avoided brokers must stand before leaderships move.
	// The reports of one fault do not arrive together, and the first may blame the wrong end of a link.
	avoidanceDelay = 500 * time.Millisecond
)

// avoidance is the soft state about broken links between brokers (rule C4). Clones of the Machine share its
// lists, which are therefore replaced and never modified.
type avoidance struct {
	links peerhealth.Links
	// brokers should not lead, since chosenAt. They were chosen for the links in cause, or are stranded.
	brokers  []int32
	chosenAt clock.Mono
	cause    peerhealth.Links
	stranded []int32
	// pruned is the image in which pruneAvoided last ran since cause has changed, or nil.
	pruned *metaimage.Image
}

// noteReport records the report in a heartbeat.
func (m *Machine) noteReport(s *session, req *kmsg.BrokerHeartbeatRequest) {
	s.report = peerhealth.ReportOf(req)
	m.avoidance.links = m.avoidance.links.Update(s.id, &s.report)
}

// shunned reports whether a broker should lead only if no other can.
func (x *decisionBuilder) shunned(broker int32) bool {
	return slices.Contains(x.m.avoidance.brokers, broker) || x.img.Broker(broker).Demoted()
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

// chooseAvoided updates the avoided brokers. The links of a broker that is out of service do not count
// until it returns.
func (m *Machine) chooseAvoided(t Times) {
	a := &m.avoidance
	a.links = a.links.Without(func(k peerhealth.Link) bool { return m.img.Broker(k.From) == nil || m.img.Broker(k.To) == nil })
	cause := a.links.Without(func(k peerhealth.Link) bool {
		return !m.img.Broker(k.From).Available() || !m.img.Broker(k.To).Available()
	})
	stranded, most := m.strandedBrokers()
	if most {
		stranded = nil
	}
	if slices.Equal(cause, a.cause) && slices.Equal(stranded, a.stranded) {
		return
	}
	a.cause = cause
	a.stranded = stranded
	a.pruned = nil
	leaderships := map[int32]int{}
	for _, topic := range m.img.Topics() {
		for _, p := range topic.Partitions() {
			leaderships[p.Leader]++
		}
	}
	rest := cause.Without(func(k peerhealth.Link) bool {
		return slices.Contains(stranded, k.From) || slices.Contains(stranded, k.To)
	})
	brokers := append(rest.Culprits(a.brokers, func(broker int32) int { return leaderships[broker] }), stranded...)
	slices.Sort(brokers)
	if !slices.Equal(brokers, a.brokers) {
		a.brokers = brokers
		a.chosenAt = t.Mono
	}
}

// strandedBrokers returns the brokers in service whose new connections to this controller fail, and whether
// they are at least half of all. The fault is then probably not theirs.
func (m *Machine) strandedBrokers() (stranded []int32, most bool) {
	others := 0
	for id, b := range m.img.Brokers() {
		s := m.sessions.of(id, b.BrokerEpoch)
		switch {
		case s == nil || !b.Available():
		case s.report.Stranded:
			stranded = append(stranded, id)
		default:
			others++
		}
	}
	return stranded, len(stranded) > 0 && len(stranded) >= others
}

// StrandsBrokers reports whether the new connections of at least half of the brokers to this controller fail.
func (m *Machine) StrandsBrokers() bool {
	_, most := m.strandedBrokers()
	return most
}

// settled reports whether brokers are avoided, and that choice has stood for long enough.
func (a *avoidance) settled(t Times) bool {
	return len(a.brokers) > 0 && t.Mono >= a.chosenAt.Add(avoidanceDelay)
}

// replaceAvoided elects a successor for each partition that an avoided broker leads. Members that cannot
// reach the successor leave the ISR, because it would otherwise wait for them for the whole allowed lag.
func (x *decisionBuilder) replaceAvoided(t Times) {
	a := &x.m.avoidance
	if !a.settled(t) {
		return
	}
	for _, topic := range x.img.Topics() {
		for _, p := range topic.Partitions() {
			if !slices.Contains(a.brokers, p.Leader) {
				continue
			}
			c := x.newChange(topic, p)
			successor, found := x.reachableSuccessor(c)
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

// pruneAvoided removes avoided followers from the ISRs of the leaders that they cannot reach. Those leaders
// would otherwise wait for the whole allowed lag. It does so once in each leader epoch, because a follower
// that still fetches on an old connection joins again.
func (x *decisionBuilder) pruneAvoided(t Times) {
	a := &x.m.avoidance
	if !a.settled(t) {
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
// leader, which can never add that replica.
func (x *decisionBuilder) reachableSuccessor(c *change) (successor int32, found bool) {
	p := c.p
	followers := p.Replicas
	commits := count(p.ISR, func(b int32) bool { return !x.m.avoidance.links.Broken(b, p.Leader) }) >= c.policy.minInsync
	if commits && !slices.Contains(x.m.avoidance.stranded, p.Leader) {
		followers = p.ISR
	}
	most := c.policy.minInsync - 1
	for _, b := range c.electionOrder() {
		if !x.maySucceed(c, b) {
			continue
		}
		n := count(followers, func(follower int32) bool { return x.reaches(follower, b) })
		if n > most {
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
	return complete && c.electable(b) && !x.shunned(b) && !x.m.stalledReplica(c.p, b)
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
