package controller

import (
	"math"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/clock"
)

// shutdownDelayMax is the longest that a controlled shutdown is delayed for partitions that need
// the broker. A broker waits 5 s for permission to stop, which leaves a second to move its
// leaderships.
const shutdownDelayMax = 4 * time.Second

// heartbeat renews a broker's session and moves the broker between the states fenced, unfenced and
// in controlled shutdown (KIP-631):
//
//	fenced ──caught up──► unfenced ──WantShutdown──► in controlled shutdown
//	   ▲                     │                                 │ leads nothing, and all
//	   └──────WantFence──────┘                                 ▼ brokers have the records
//	                                                        may stop
//
// It also processes offline (KIP-858) and cordoned (KIP-1066) log directories.
func (m *Machine) heartbeat(t Times, req *kmsg.BrokerHeartbeatRequest) ([]metarecord.Record, kmsg.Response) {
	b := m.img.Broker(req.BrokerID)
	if b == nil || b.BrokerEpoch != req.BrokerEpoch {
		return nil, ErrorReply(req, kafka.ErrStaleBrokerEpoch, "")
	}
	if b.BrokerEpoch < m.img.Recovery().Offset { // the broker has not reported its log ends since
		return nil, ErrorReply(req, kafka.ErrStaleBrokerEpoch, "")
	}
	stalled, err := metarecord.StalledDirs(req)
	if err != nil {
		return nil, ErrorReply(req, kafka.ErrInvalidRequest, "")
	}
	s := m.sessions.of(b.BrokerID, b.BrokerEpoch)
	if s == nil {
		m.sessions.begin(b.BrokerID, b.BrokerEpoch, t.Mono)
		s = m.sessions.of(b.BrokerID, b.BrokerEpoch)
	}
	if s.expired && b.Fenced {
		m.noteFailure(t, s, t.Mono.Sub(s.lastContact))
		s.returnedAt = t.Mono
	}
	if req.CurrentMetadataOffset > s.offset || req.CurrentMetadataOffset >= m.img.Offset() {
		s.advancedAt = t.Mono
	}
	s.adapt(&m.cfg, t.Mono)
	s.renew(t.Mono, req.WantShutdown)
	s.offset = max(s.offset, req.CurrentMetadataOffset)
	m.noteReport(s, req)
	if !slices.Equal(s.stalled, stalled) {
		s.stalled, s.handoffAt = stalled, 0
	}

	x := m.newBuilder()
	reply := kmsg.NewPtrBrokerHeartbeatResponse()
	reply.IsCaughtUp, reply.IsFenced = req.CurrentMetadataOffset >= b.BrokerEpoch, b.Fenced
	m.exchangeUsage(t, s, req, reply)
	m.verdict(t, s).SetOn(reply)
	if x.heartbeatDirs(t, b, s, req); len(x.records) > 0 {
		return x.records, reply // the next heartbeat changes the state
	}
	homeless := x.hasDirs && len(x.onlineDirs) == 0
	switch {
	case req.WantFence || homeless || b.Fenced && req.WantShutdown:
		x.fence(b)
		reply.IsFenced = true
		reply.ShouldShutdown = req.WantShutdown
	case req.WantShutdown:
		reply.ShouldShutdown = x.shutDown(t, b, s)
	case b.Fenced:
		if reply.IsFenced = !reply.IsCaughtUp; !reply.IsFenced {
			x.unfence(b)
		}
	}
	return x.records, reply
}

// fence fences the brokers together. A broker that is already fenced is skipped.
func (x *decisionBuilder) fence(brokers ...*metaimage.Broker) {
	for _, b := range brokers {
		if !b.Fenced {
			x.gone = append(x.gone, b.BrokerID)
			x.records = append(x.records, &metarecord.BrokerRegistrationChange{BrokerID: b.BrokerID, BrokerEpoch: b.BrokerEpoch, Fenced: 1})
		}
	}
	if len(x.gone) > 0 { // a fenced broker may set WantFence in every heartbeat
		x.withdraw(x.gone...)
	}
}

func (x *decisionBuilder) unfence(b *metaimage.Broker) {
	x.setLive(b.BrokerID, !b.InControlledShutdown)
	x.records = append(x.records, &metarecord.BrokerRegistrationChange{BrokerID: b.BrokerID, BrokerEpoch: b.BrokerEpoch, Fenced: -1})
	x.electLeaderless(b.BrokerID)
}

// shutDown starts a controlled shutdown and reports whether it is complete: the broker leads no
// partition, and every live broker has applied the records. The shutdown starts when no partition
// needs the broker, or after shutdownDelayMax.
func (x *decisionBuilder) shutDown(t Times, b *metaimage.Broker, s *session) (done bool) {
	if !b.InControlledShutdown {
		if t.Mono.Sub(s.leavingSince) < shutdownDelayMax && x.needed(b.BrokerID) {
			return false
		}
		x.setLive(b.BrokerID, false)
		x.records = append(x.records, &metarecord.BrokerRegistrationChange{BrokerID: b.BrokerID, BrokerEpoch: b.BrokerEpoch, InControlledShutdown: 1})
		x.withdraw(b.BrokerID)
		s.shutdownOffset = x.img.Offset() + int64(len(x.records))
		return false
	}
	if s.shutdownOffset < 0 { // the shutdown started under an earlier controller
		s.shutdownOffset = x.img.Offset()
	}
	return s.shutdownOffset <= x.m.lowestLiveOffset()
}

// needed reports whether the broker's shutdown should be delayed. That is the case if, without the
// broker, a partition would have no leader or too few in-sync replicas for acks=all, and another
// replica may join the ISR soon. It happens in a rolling restart while the previous broker is still
// catching up.
func (x *decisionBuilder) needed(broker int32) bool {
	for _, t := range x.img.Topics() {
		for _, p := range t.Partitions() {
			if p.Leader == metaimage.NoLeader || !p.InISR(broker) || !slices.ContainsFunc(p.Replicas, func(b int32) bool { return x.mayJoinSoon(p, b) }) {
				continue
			}
			if len(p.ISR) == 1 || len(p.ISR) == x.policyOf(t, p).minInsync {
				return true
			}
		}
	}
	return false
}

// mayJoinSoon reports whether a replica outside the ISR may join it soon. A broker that is also
// shutting down does not count, so stopping a whole cluster is not delayed.
func (x *decisionBuilder) mayJoinSoon(p *metaimage.Partition, broker int32) bool {
	if p.InISR(broker) || !x.live(broker) {
		return false
	}
	b := x.img.Broker(broker)
	s := x.m.sessions.of(broker, b.BrokerEpoch)
	return s != nil && !s.leaving && b.Online(p.DirectoryOf(broker)) && !x.m.stalledReplica(p, broker)
}

// lowestLiveOffset returns the metadata offset that all unfenced brokers have applied.
func (m *Machine) lowestLiveOffset() int64 {
	lowest := int64(math.MaxInt64)
	for i := range m.sessions.list {
		s := &m.sessions.list[i]
		if b := m.img.Broker(s.id); b != nil && b.BrokerEpoch == s.epoch && !b.Fenced {
			lowest = min(lowest, s.offset)
		}
	}
	return lowest
}

// heartbeatDirs processes the log directory states in a heartbeat. Replicas in an offline directory
// lose all their roles. Replicas in a stalled directory lose only leadership. A broker without an
// online directory stays fenced until it registers with one.
func (x *decisionBuilder) heartbeatDirs(t Times, b *metaimage.Broker, s *session, req *kmsg.BrokerHeartbeatRequest) {
	change := &metarecord.BrokerRegistrationChange{BrokerID: b.BrokerID, BrokerEpoch: b.BrokerEpoch}
	offline := uuids(req.OfflineLogDirs)
	if overlap(b.LogDirs, offline) {
		online := slices.DeleteFunc(slices.Clone(b.LogDirs), func(d kafka.UUID) bool { return slices.Contains(offline, d) })
		x.setDirs(b.BrokerID, online)
		switch {
		case len(online) > 0:
			change.LogDirs = online
		case !b.Fenced: // an empty list would mean "unchanged"
			change.Fenced = 1
			x.setLive(b.BrokerID, false)
		}
		if !s.evicted { // every heartbeat repeats the list
			x.loseDirs(b, offline, len(online) == 0)
			s.evicted = len(online) == 0 && b.Fenced && len(x.records) == 0
		}
	}
	if req.Version >= 2 && req.CordonedLogDirs != nil {
		if cordoned := uuids(req.CordonedLogDirs); !slices.Equal(cordoned, b.CordonedLogDirs) {
			change.CordonedLogDirs = cordoned
		}
	}
	if len(change.LogDirs) > 0 || change.Fenced != 0 || change.CordonedLogDirs != nil {
		x.records = append(x.records, change)
	}
	if len(x.records) == 0 && len(s.stalled) > 0 && overlap(b.LogDirs, s.stalled) && x.handoffDue(t, s) {
		if x.handOffStalled(b, s.stalled); len(x.records) == 0 {
			s.handoffAt, s.handoffOffset = t.Mono.Add(handoffBackoff), x.img.Offset()
		}
	}
}

// loseDirs evicts the replicas in directories that went offline (K2). If no other replica leads,
// the metadata keeps the replica's directory assignment.
func (x *decisionBuilder) loseDirs(b *metaimage.Broker, offline []kafka.UUID, all bool) {
	x.eachPartition(b.BrokerID, func(t *metaimage.Topic, p *metaimage.Partition) {
		if !all && !slices.Contains(offline, p.DirectoryOf(b.BrokerID)) {
			return
		}
		c := x.newChange(t, p)
		c.evict(b.BrokerID)
		c.settle()
		if i := slices.Index(p.Replicas, b.BrokerID); i < len(c.dirs) && c.leader != metaimage.NoLeader {
			c.dirs = slices.Clone(c.dirs)
			c.dirs[i] = kafka.DirLost
		}
		x.addRecord(c)
	})
}

// handoffBackoff is the time before the controller retries moving leaderships for which it found no
// successor. handoffBackoffMin applies instead if the metadata has changed. The backoff is needed
// because a broker reports a full disk in every heartbeat, and each attempt scans all partitions.
const (
	handoffBackoff    = 500 * time.Millisecond
	handoffBackoffMin = 100 * time.Millisecond
)

// handoffDue reports whether it is time to look for successors for a broker's stalled leaders
// again.
func (x *decisionBuilder) handoffDue(t Times, s *session) bool {
	if s.handoffOffset != x.img.Offset() {
		return t.Mono >= s.handoffAt.Add(handoffBackoffMin-handoffBackoff)
	}
	return t.Mono >= s.handoffAt
}

// handOffStalled moves leadership from replicas in stalled directories to other ISR members. The
// stalled replica stays in the ISR (K1).
func (x *decisionBuilder) handOffStalled(b *metaimage.Broker, stalled []kafka.UUID) {
	x.eachPartition(b.BrokerID, func(t *metaimage.Topic, p *metaimage.Partition) {
		if p.Leader != b.BrokerID || !slices.Contains(stalled, p.DirectoryOf(b.BrokerID)) {
			return
		}
		c := x.newChange(t, p)
		others := slices.DeleteFunc(slices.Clone(p.ISR), func(o int32) bool { return o == b.BrokerID || x.m.stalledReplica(p, o) })
		if to, ok := c.candidate(others); ok {
			c.lead(to)
			x.records = append(x.records, c.record(false))
		}
	})
}

// Disconnected records that the connection of a broker incarnation broke. The session expires after
// DisconnectGrace unless another heartbeat arrives.
func (m *Machine) Disconnected(t Times, broker int32, brokerEpoch int64) {
	s := m.sessions.of(broker, brokerEpoch)
	if s == nil || !s.contacted { // the broker had no connection to this controller
		return
	}
	s.connBroke = true
	if !s.disconnected {
		s.disconnectedAt, s.disconnected = t.Mono, true
	}
}

// Expiring returns the brokers that a Tick at this time would fence, unless PostponeFencing prevents it.
func (m *Machine) Expiring(t Times) (ids []int32) {
	if !m.active || m.paused(t) {
		return nil
	}
	for _, b := range m.expired(t) {
		ids = append(ids, b.BrokerID)
	}
	return ids
}

// PostponeFencing keeps Tick from fencing brokers before a time. The caller uses the delay to find out
// whether this controller is at fault.
func (m *Machine) PostponeFencing(until clock.Mono) { m.fenceFrom = until }

// expired returns the brokers whose sessions have expired.
func (m *Machine) expired(t Times) (gone []*metaimage.Broker) {
	for _, own := range []bool{false, true} { // check the broker in this process last
		for i := range m.sessions.list {
			s := &m.sessions.list[i]
			if own == (s.id == m.cfg.NodeID) && t.Mono >= m.deadline(s) && m.expires(s, gone) {
				gone = append(gone, m.img.Broker(s.id))
			}
		}
	}
	return gone
}

// fenceExpired fences the brokers whose sessions have expired.
func (m *Machine) fenceExpired(t Times) (decisions [][]metarecord.Record) {
	gone := m.expired(t)
	if len(gone) == 0 || t.Mono < m.fenceFrom {
		return nil
	}
	for _, b := range gone {
		m.sessions.of(b.BrokerID, b.BrokerEpoch).expired = true
	}
	x := m.newBuilder()
	x.fence(gone...)
	return [][]metarecord.Record{m.commit(x.records)}
}
