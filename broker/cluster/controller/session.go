package controller

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/cluster/peerhealth"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/policy/tenancy"
	"github.com/moldau/moldau/clock"
)

// session is the soft state of one registered broker.
type session struct {
	id    int32
	epoch int64 // broker epoch
	// renewedAt is the time of the last heartbeat or of the session's start.
	renewedAt clock.Mono
	// disconnectedAt is when the connection broke, if no heartbeat has arrived since. It is valid
	// only if disconnected is set.
	disconnectedAt clock.Mono
	disconnected   bool
	// contacted is set once this controller has received a heartbeat from the incarnation.
	contacted bool
	// lastContact is the time of the last heartbeat or of the session's start, and connBroke is set
	// if the connection broke after it. Unlike renewedAt and disconnected, they survive a
	// controller pause. See heartbeating and mayReturn.
	lastContact clock.Mono
	connBroke   bool
	// offset is the metadata offset that the broker has applied, or -1 if unknown.
	offset int64
	// shutdownOffset is where the records of the broker's controlled shutdown end, or -1.
	shutdownOffset int64
	// leaving is set if the broker has requested a shutdown, since leavingSince.
	leaving       bool
	leavingSince  clock.Mono
	stalled       []kafka.UUID // directories that accept no appends because the disk hangs or is full
	handoffAt     clock.Mono   // when to look for successors again
	handoffOffset int64        // the image's offset at the last attempt
	// corrupt has the replicas that have recently asked for a handover.
	corrupt []corruptReplica
	// rival is another incarnation that tried to register while this one was sending heartbeats.
	// beatsSinceRival counts the heartbeats since then.
	rival           kafka.UUID
	beatsSinceRival int
	// evicted is set when the broker has lost all directories and none of its replicas has a role.
	evicted bool
	// usage is the broker's last tenant usage report, which arrived in the controller epoch usageEpoch.
	usage      tenancy.Report
	usageEpoch int32
	// report is from the last heartbeat.
	report peerhealth.Report
	// slow is the resource that has been slow since slowSince. NotSlow has a start too.
	slow      peerhealth.Cause
	slowSince clock.Mono
	// intervals measures the time between heartbeats, and extension is what that adds to the session timeout.
	intervals peerhealth.Meter
	extension time.Duration
	// expired is set from the expiry of the session until the next heartbeat.
	expired bool
	// returnedAt is when the broker last returned from an expired session, or 0.
	returnedAt clock.Mono
	record     peerhealth.Record
	// advancedAt is the last time at which the broker had applied all metadata, or more than before.
	advancedAt clock.Mono
}

// sessionTimeoutMax is the limit up to which a session adapts. It covers a round trip of a second.
const sessionTimeoutMax = 3 * time.Second

// adapt runs before a heartbeat renews the session. A broker sends a heartbeat only after the response to the previous
// one, so a distant broker needs a longer session. The median ignores pauses and lost packets, which must not
// delay the fencing.
func (s *session) adapt(cfg *Config, now clock.Mono) {
	if cfg.Adapts && s.contacted {
		s.intervals.Add(now, now.Sub(s.lastContact))
		if median := s.intervals.Median(now); median > 0 { // heartbeats that wait for slow commits are too rare
			s.extension = max(min(2*median, sessionTimeoutMax)-cfg.SessionTimeout, 0)
		}
	}
	s.expired = false
}

// SessionTimeoutOf returns the adapted session timeout of a broker.
func (m *Machine) SessionTimeoutOf(broker int32) time.Duration {
	i, found := m.sessions.find(broker)
	if !found {
		return m.sessionTimeout()
	}
	return m.sessionTimeout() + m.sessions.list[i].extension
}

// deadline returns the time at which the session expires.
func (m *Machine) deadline(s *session) clock.Mono {
	d := s.renewedAt.Add(m.sessionTimeout() + s.extension)
	if s.disconnected {
		d = min(d, s.disconnectedAt.Add(m.cfg.DisconnectGrace))
	}
	return d
}

// sessions is a list of sessions sorted by broker id.
type sessions struct{ list []session }

func (ss *sessions) find(id int32) (int, bool) {
	return slices.BinarySearchFunc(ss.list, id, func(s session, id int32) int { return int(s.id) - int(id) })
}

// of returns the session of a broker incarnation, or nil.
func (ss *sessions) of(id int32, epoch int64) *session {
	if i, ok := ss.find(id); ok && ss.list[i].epoch == epoch {
		return &ss.list[i]
	}
	return nil
}

// begin starts a new session, replacing that of any older incarnation.
func (ss *sessions) begin(id int32, epoch int64, now clock.Mono) {
	s := session{id: id, epoch: epoch, renewedAt: now, lastContact: now, offset: -1, shutdownOffset: -1}
	i, ok := ss.find(id)
	if ok {
		ss.list[i] = s
		return
	}
	ss.list = slices.Insert(ss.list, i, s)
}

func (ss *sessions) end(id int32) {
	if i, ok := ss.find(id); ok {
		ss.list = slices.Delete(ss.list, i, i+1)
	}
}

// restart restarts the session timers of all registered brokers. It keeps the other state of
// unchanged incarnations.
func (ss *sessions) restart(img *metaimage.Image, now clock.Mono) {
	old := *ss
	ss.list = nil
	for id, b := range img.Brokers() {
		ss.begin(id, b.BrokerEpoch, now)
		if s := old.of(id, b.BrokerEpoch); s != nil {
			kept := *s
			kept.renewedAt, kept.disconnected = now, false
			ss.list[len(ss.list)-1] = kept
		}
	}
}

// takeOver initializes the sessions when the controller becomes active. A session that the
// controller tracked as a standby continues, so a broker that failed together with the previous
// controller is fenced immediately. All other sessions restart.
func (ss *sessions) takeOver(img *metaimage.Image, now clock.Mono) {
	old := *ss
	ss.list = nil
	for id, b := range img.Brokers() {
		ss.begin(id, b.BrokerEpoch, now)
		if s := old.of(id, b.BrokerEpoch); s != nil && s.contacted {
			ss.list[len(ss.list)-1] = *s
		}
	}
}

// Heard records a heartbeat on a standby controller. Brokers send heartbeats to every controller,
// so a standby knows which brokers have failed when it becomes active. img is the committed image.
// Heartbeats from brokers that are not in it are ignored.
func (m *Machine) Heard(t Times, img *metaimage.Image, req *kmsg.BrokerHeartbeatRequest) {
	b := img.Broker(req.BrokerID)
	if m.active || b == nil || b.BrokerEpoch != req.BrokerEpoch {
		return
	}
	s := m.sessions.of(b.BrokerID, b.BrokerEpoch)
	if s == nil {
		m.sessions.begin(b.BrokerID, b.BrokerEpoch, t.Mono)
		s = m.sessions.of(b.BrokerID, b.BrokerEpoch)
	}
	s.adapt(&m.cfg, t.Mono)
	s.renew(t.Mono, req.WantShutdown)
	s.offset = max(s.offset, req.CurrentMetadataOffset)
	m.noteReport(s, req)
}

// renew records a heartbeat and whether it requests a shutdown.
func (s *session) renew(now clock.Mono, leaving bool) {
	if leaving && !s.leaving {
		s.leavingSince = now
	}
	s.leaving = leaving
	s.renewedAt, s.disconnected, s.contacted, s.lastContact, s.connBroke = now, false, true, now, false
	s.beatsSinceRival++
}

// concurrentBeatsMin is a number of heartbeats that cannot come from an exited process. Such a
// process had at most one heartbeat in flight to each controller, plus a few that it abandoned.
const concurrentBeatsMin = 20

// runsAlongside reports whether the registered incarnation is certainly running at the same time as
// rival, which is trying to register.
func (s *session) runsAlongside(rival kafka.UUID) bool {
	if s.rival != rival {
		s.rival, s.beatsSinceRival = rival, 0
	}
	return s.beatsSinceRival >= concurrentBeatsMin
}

// Waits records that a broker is waiting for a heartbeat response. The broker sends no other
// heartbeat until then, so the delay must not expire its session.
func (m *Machine) Waits(t Times, broker int32, brokerEpoch int64) {
	if s := m.sessions.of(broker, brokerEpoch); s != nil {
		s.renewedAt, s.lastContact = t.Mono, t.Mono
	}
}

// StandBy is Tick for a standby controller, and must be called once per heartbeat interval. After a
// pause, the controller restarts all sessions because it may have missed heartbeats.
func (m *Machine) StandBy(t Times) {
	if m.active {
		return
	}
	if t.Mono > m.tickDue.Add(m.cfg.HeartbeatInterval) {
		for i := range m.sessions.list {
			m.sessions.list[i].renewedAt, m.sessions.list[i].disconnected = t.Mono, false
		}
	}
	m.tickDue = t.Mono.Add(m.cfg.HeartbeatInterval)
}

// expires reports whether missed heartbeats can expire the session. They cannot if the broker is
// already fenced, or if it runs in this process and is the only unfenced broker. In the second case
// the tick proves that the process is alive, the heartbeats are late because the CPU or the disk is
// slow, and no other broker could take over. An incarnation that never contacted this controller
// predates a restart and is not exempt. gone lists the brokers that are about to be fenced.
func (m *Machine) expires(s *session, gone []*metaimage.Broker) bool {
	b := m.img.Broker(s.id)
	if b == nil || b.BrokerEpoch != s.epoch || b.Fenced {
		return false
	}
	return s.id != m.cfg.NodeID || !s.contacted || m.othersServe(s.id, gone)
}

// othersServe reports whether a broker other than id is unfenced and not about to be fenced.
func (m *Machine) othersServe(id int32, gone []*metaimage.Broker) bool {
	for other, b := range m.img.Brokers() {
		if other != id && !b.Fenced && !slices.Contains(gone, b) {
			return true
		}
	}
	return false
}

// nextExpiry returns the time until the earliest session deadline, at most SessionTimeout.
func (m *Machine) nextExpiry(now clock.Mono) time.Duration {
	next := m.cfg.SessionTimeout
	for i := range m.sessions.list {
		if s := &m.sessions.list[i]; m.expires(s, nil) {
			next = min(next, m.deadline(s).Sub(now))
		}
	}
	return next
}
