package controller

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/internal/simhook/guard"
)

// Limits on a registration.
const (
	listenersMax   = 64      // per broker
	featuresMax    = 64      // per broker
	logDirsMax     = 256     // per broker
	replicaEndsMax = 400_000 // log ends recorded per broker; this many fit in a metadata log entry
)

// registerBroker registers a new broker incarnation (KIP-631, KIP-858). One decision evicts the
// broker's damaged replicas, removes all roles of its previous incarnation, marks its doubtful
// replicas, and finally registers it as fenced. The offset of the registration record is the broker
// epoch. The broker therefore leads only partitions that it is granted after its own registration
// (L1).
//
// A request with the registered incarnation id is a retry and changes nothing. A different
// incarnation is rejected while the registered one is alive:
//
//   - If the two share a log directory, the directory lock proves that the old process has exited,
//     unless its heartbeats still arrive.
//   - If those heartbeats continue, one process runs on a copy of the directory, and the
//     unregistered process is ordered to exit. Otherwise it would take over when the registered
//     process restarts, and lead with an older log. A fenced incarnation is an exception, because
//     its disks may have been moved to the new process.
//   - If the two share no directory, the request may come from another node while the registered
//     node is restarting, so the new incarnation must wait.
func (m *Machine) registerBroker(t Times, req *kmsg.BrokerRegistrationRequest) ([]metarecord.Record, kmsg.Response) {
	reject := func(code kafka.ErrorCode) ([]metarecord.Record, kmsg.Response) {
		return nil, ErrorReply(req, code, "")
	}
	if req.ClusterID != m.cfg.ClusterID {
		return reject(kafka.ErrInconsistentClusterID)
	}
	dirs := uuids(req.LogDirs)
	if code := m.checkRegistration(req, dirs); code != kafka.ErrNone {
		return reject(code)
	}
	proof, err := metarecord.ProofOf(req)
	if err != nil {
		return reject(kafka.ErrInvalidRequest)
	}
	reply := kmsg.NewPtrBrokerRegistrationResponse()
	old := m.img.Broker(req.BrokerID)
	if old != nil {
		if old.IncarnationID == req.IncarnationID {
			reply.BrokerEpoch = old.BrokerEpoch
			return nil, reply
		}
		shared := overlap(old.LogDirs, dirs)
		if m.heartbeating(t, old) && shared && !old.Fenced && m.sessions.of(old.BrokerID, old.BrokerEpoch).runsAlongside(req.IncarnationID) {
			_, resp := reject(kafka.ErrDuplicateBrokerRegistration)
			metarecord.SetRunsTwice(resp.(*kmsg.BrokerRegistrationResponse))
			return nil, resp
		}
		if m.heartbeating(t, old) || !shared && m.mayReturn(t, old) {
			return reject(kafka.ErrDuplicateBrokerRegistration)
		}
		if !old.Fenced && m.awaitsOthers(req.BrokerID) {
			return reject(kafka.ErrBrokerNotAvailable)
		}
	}
	x := m.newBuilder()
	x.setLive(req.BrokerID, false)
	x.setDirs(req.BrokerID, dirs)
	x.newEnds = slices.Clone(proof.Ends)
	slices.SortStableFunc(x.newEnds, comparePartitions)
	members := x.withdrawIncarnation(req, old, dirs, &proof)
	r := registration(req, dirs)
	r.ReplicaEnds = endsOfOthers(x.newEnds, members)
	x.records = append(x.records, r)
	r.BrokerEpoch = m.img.Offset() + int64(len(x.records))
	if !fits(x.records) {
		r.BrokerEpoch++ // a BeginTransaction record comes first
	}
	reply.BrokerEpoch = r.BrokerEpoch
	inherited := m.recordAfterRestart(t, old)
	m.sessions.begin(req.BrokerID, r.BrokerEpoch, t.Mono)
	m.sessions.of(req.BrokerID, r.BrokerEpoch).record = inherited
	return x.records, reply
}

func (m *Machine) checkRegistration(req *kmsg.BrokerRegistrationRequest, dirs []kafka.UUID) kafka.ErrorCode {
	switch {
	case req.BrokerID < 0 || len(req.Listeners) == 0:
		return kafka.ErrInvalidRegistration
	case len(req.Listeners) > listenersMax || len(req.Features) > featuresMax || len(dirs) > logDirsMax:
		return kafka.ErrInvalidRegistration
	case m.rejectsKafka(req):
		return kafka.ErrUnsupportedVersion
	}
	for i, d := range dirs {
		if reservedDir(d) || slices.Contains(dirs[:i], d) {
			return kafka.ErrInvalidRegistration
		}
	}
	for id, b := range m.img.Brokers() {
		if id != req.BrokerID && overlap(b.LogDirs, dirs) {
			return kafka.ErrInvalidRegistration
		}
	}
	for name, level := range m.img.Features() {
		if !supportsFeature(req.Features, name, level) {
			return kafka.ErrUnsupportedVersion
		}
	}
	return kafka.ErrNone
}

// supportsFeature reports whether a broker supports the finalized level of a feature. The only
// feature that a broker must list is metadata.version.
func supportsFeature(features []kmsg.BrokerRegistrationRequestFeature, name string, level int16) bool {
	for _, f := range features {
		if f.Name == name {
			return f.MinSupportedVersion <= level && level <= f.MaxSupportedVersion
		}
	}
	return name != metaimage.FeatureMetadataVersion
}

// reservedDir reports whether d is a reserved id that does not identify a real directory.
func reservedDir(d kafka.UUID) bool {
	for _, b := range d[:15] {
		if b != 0 {
			return false
		}
	}
	return d[15] < 100
}

func overlap(a, b []kafka.UUID) bool {
	for _, d := range a {
		if slices.Contains(b, d) {
			return true
		}
	}
	return false
}

func uuids(ids [][16]byte) []kafka.UUID {
	out := make([]kafka.UUID, len(ids))
	for i, id := range ids {
		out[i] = id
	}
	return out
}

func registration(req *kmsg.BrokerRegistrationRequest, dirs []kafka.UUID) *metarecord.RegisterBroker {
	r := metarecord.NewRegisterBroker()
	r.BrokerID, r.IncarnationID, r.Rack, r.LogDirs = req.BrokerID, req.IncarnationID, req.Rack, dirs
	for _, l := range req.Listeners {
		r.EndPoints = append(r.EndPoints, metarecord.BrokerEndpoint{Name: l.Name, Host: l.Host, Port: l.Port, SecurityProtocol: l.SecurityProtocol})
	}
	for _, f := range req.Features {
		r.Features = append(r.Features, metarecord.BrokerFeature{Name: f.Name, MinSupportedVersion: f.MinSupportedVersion, MaxSupportedVersion: f.MaxSupportedVersion})
	}
	return r
}

// endsOfOthers returns the log ends of the partitions that are not in members. The ends of members
// change soon and are not needed.
func endsOfOthers(ends []metarecord.PartitionEnd, members map[kafka.TopicPartition]bool) []metarecord.PartitionEnd {
	ends = slices.DeleteFunc(ends, func(e metarecord.PartitionEnd) bool {
		return members[kafka.TopicPartition{Topic: e.TopicID, Partition: e.PartitionID}]
	})
	return ends[:min(len(ends), replicaEndsMax)]
}

// withdrawIncarnation removes the roles of a broker's previous incarnation, according to the
// results of the new incarnation's recovery. It returns the partitions in whose ISR or ELR the
// broker remains.
func (x *decisionBuilder) withdrawIncarnation(req *kmsg.BrokerRegistrationRequest, old *metaimage.Broker, dirs []kafka.UUID, proof *metarecord.Proof) map[kafka.TopicPartition]bool {
	broker := req.BrokerID
	members := make(map[kafka.TopicPartition]bool)
	damaged, doubtful := indexEnds(proof.Damaged), indexEnds(proof.Doubtful)
	x.eachPartition(broker, func(t *metaimage.Topic, p *metaimage.Partition) {
		tp := kafka.TopicPartition{Topic: t.ID, Partition: p.ID}
		c := x.newChange(t, p)
		if _, ok := damaged[tp]; ok || directoryLost(p, broker, old, dirs) && (old != nil || !c.awaitsDownload()) {
			c.evict(broker)
		} else {
			if p.Leader == broker && x.m.cfg.Out.Out(guard.L1Controller) {
				return
			}
			c.leave(broker)
			if d, ok := doubtful[tp]; ok {
				c.mark(broker, d.LastEpoch, d.End)
			}
		}
		c.reportLogEnd(broker)
		if reservedDir(c.dirOf(broker)) {
			c.move(broker)
		}
		x.settle(c)
		if slices.Contains(c.isr, broker) || slices.Contains(c.elr, broker) {
			members[tp] = true
		}
	})
	return members
}

// awaitsOthers reports whether another broker is unfenced but has not yet sent this controller a
// heartbeat. Brokers that failed together must be fenced together. A broker that registered earlier
// would leave an ISR of dead brokers and lose its eligibility, regardless of its log.
func (m *Machine) awaitsOthers(id int32) bool {
	for i := range m.sessions.list {
		s := &m.sessions.list[i]
		if b := m.img.Broker(s.id); s.id != id && !s.contacted && b != nil && b.BrokerEpoch == s.epoch && !b.Fenced {
			return true
		}
	}
	return false
}

// indexEnds indexes log ends by partition. The map is used only for lookups.
func indexEnds(list []metarecord.PartitionEnd) map[kafka.TopicPartition]metarecord.PartitionEnd {
	m := make(map[kafka.TopicPartition]metarecord.PartitionEnd, len(list))
	for _, e := range list {
		m[kafka.TopicPartition{Topic: e.TopicID, Partition: e.PartitionID}] = e
	}
	return m
}

// directoryLost reports whether the new incarnation is missing the replica's directory. A replica
// without an assigned directory may be in any directory of the old registration, so all of them
// must still be present.
func directoryLost(p *metaimage.Partition, broker int32, old *metaimage.Broker, dirs []kafka.UUID) bool {
	if d := p.DirectoryOf(broker); !reservedDir(d) {
		return !slices.Contains(dirs, d)
	}
	if old == nil {
		return len(p.Directories) > 0
	}
	for _, d := range old.LogDirs {
		if !slices.Contains(dirs, d) {
			return true
		}
	}
	return false
}

// defaultDir returns the directory for a new replica if there is only one choice. Otherwise it
// returns DirUnassigned, and the broker reports its choice later.
func defaultDir(dirs []kafka.UUID) kafka.UUID {
	if len(dirs) == 1 {
		return dirs[0]
	}
	return kafka.DirUnassigned
}

// mayReturn reports whether a registered incarnation has a live session, or sent a heartbeat so
// recently that its successor may be about to start on the same log directories.
func (m *Machine) mayReturn(t Times, b *metaimage.Broker) bool {
	s := m.sessions.of(b.BrokerID, b.BrokerEpoch)
	return s != nil && t.Mono < max(m.deadline(s), s.lastContact.Add(m.cfg.DirectoriesKeepID))
}

// heartbeating reports whether this controller received a heartbeat from a registered incarnation
// within the session timeout, and the connection has not broken since. A session restart after a
// controller pause does not count as a heartbeat.
func (m *Machine) heartbeating(t Times, b *metaimage.Broker) bool {
	s := m.sessions.of(b.BrokerID, b.BrokerEpoch)
	return s != nil && s.contacted && !s.connBroke && t.Mono < s.lastContact.Add(m.cfg.SessionTimeout+s.extension)
}

// unregisterBroker removes a broker's registration (KIP-631). Its replicas are treated as damaged.
func (m *Machine) unregisterBroker(req *kmsg.UnregisterBrokerRequest) ([]metarecord.Record, kmsg.Response) {
	b := m.img.Broker(req.BrokerID)
	if b == nil {
		return nil, ErrorReply(req, kafka.ErrBrokerIDNotRegistered, "Broker ID "+itoa(req.BrokerID)+" is not currently registered")
	}
	x := m.newBuilder()
	x.setLive(b.BrokerID, false)
	x.eachPartition(b.BrokerID, func(t *metaimage.Topic, p *metaimage.Partition) {
		c := x.newChange(t, p)
		c.evict(b.BrokerID)
		x.settle(c)
	})
	m.sessions.end(b.BrokerID)
	x.records = append(x.records, &metarecord.UnregisterBroker{BrokerID: b.BrokerID, BrokerEpoch: b.BrokerEpoch})
	return x.records, kmsg.NewPtrUnregisterBrokerResponse()
}
