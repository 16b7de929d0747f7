package ctlmodel

import (
	"bytes"
	"encoding/binary"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/metadata/metarecord"
)

const (
	shutdownDelayMax = 4 * time.Second        // for partitions that need the broker
	handOffDelayMax  = 500 * time.Millisecond // between attempts to move stalled leaders
	usageWaitMax     = 3 * time.Second        // of a new controller, for all usage reports
)

// peer is a simulated broker process.
type peer struct {
	id                               int32
	rack                             *string
	level                            metaimage.Level
	incarnation                      kafka.UUID
	epoch                            int64
	running, stopping                bool
	dirs, offline, stalled, cordoned set
}

// disturb injects a fault into a broker.
func (w *world) disturb() {
	p := pick(w, w.peers...)
	switch w.draw.IntN(10) {
	case 0:
		p.running = false
	case 1:
		p.running = false
		w.disconnect(p)
	case 2:
		for _, p := range w.peers { // a power loss
			p.running = p.running && w.oneIn(4)
		}
	case 3:
		w.disconnect(p)
	case 4, 5:
		p.stopping = true
	case 6:
		p.offline |= w.subset(p.dirs)
	case 7:
		p.stalled = w.subset(p.dirs)
	case 8:
		p.cordoned = w.subset(p.dirs)
	default:
		w.active.Waits(w.now, p.id, p.epoch)
		if s := w.active.session(p.id, p.epoch); s != nil {
			s.started, s.heard = w.now.Mono, w.now.Mono
		}
	}
}

func (w *world) disconnect(p *peer) {
	for _, n := range []*node{w.active, w.standby} {
		n.Disconnected(w.now, p.id, p.epoch)
		if s := n.session(p.id, p.epoch); s != nil && s.contacted {
			if s.broken = true; s.disconnected == nil {
				s.disconnected = new(w.now.Mono)
			}
		}
	}
}

// hear records a heartbeat of a registered broker.
func (w *world) hear(n *node, req *kmsg.BrokerHeartbeatRequest) *session {
	if n.session(req.BrokerID, req.BrokerEpoch) == nil {
		n.sessions[req.BrokerID] = w.newSession(req.BrokerEpoch)
	}
	s := n.sessions[req.BrokerID]
	s.started, s.heard, s.disconnected, s.broken, s.contacted = w.now.Mono, w.now.Mono, nil, false, true
	s.offset, s.beats = max(s.offset, req.CurrentMetadataOffset), s.beats+1
	if !req.WantShutdown {
		s.stopRequested = nil
	} else if s.stopRequested == nil {
		s.stopRequested = new(w.now.Mono)
	}
	return s
}

// heartbeat sends a heartbeat to both controllers (KIP-631).
func (w *world) heartbeat(p *peer) {
	defer w.verify()
	req := &kmsg.BrokerHeartbeatRequest{
		Version: mostly[int16](w, 2, 1), BrokerID: p.id, BrokerEpoch: p.epoch, WantFence: w.oneIn(60), WantShutdown: p.stopping,
		CurrentMetadataOffset: mostly(w, w.log.Offset()-pick[int64](w, 0, 0, 0, 1), p.epoch-1, p.epoch),
		OfflineLogDirs:        dirIDs(p.id, p.offline), CordonedLogDirs: mostly(w, dirIDs(p.id, p.cordoned), nil),
	}
	var stalled []kafka.UUID
	for _, id := range dirIDs(p.id, p.stalled) {
		stalled = append(stalled, id)
	}
	metarecord.SetStalledDirs(req, stalled)
	usage := pick(w, 0, 1+w.draw.Uint64N(1000), 1+w.draw.Uint64N(1000))
	if usage > 0 {
		metarecord.SetTenantUsage(&req.UnknownTags, usageReport(usage))
	} else if w.oneIn(4) {
		metarecord.SetTenantUsage(&req.UnknownTags, []byte{9}) // malformed
	}
	stale := w.stale(p.id, p.epoch)
	if !w.oneIn(5) {
		if w.standby.Heard(w.now, w.log, req); stale == nil {
			w.hear(w.standby, req)
		}
	}
	reply, _ := w.request(req, stale).(*kmsg.BrokerHeartbeatResponse)
	if reply == nil {
		p.running = false
		return
	}
	s := w.hear(w.active, req)
	w.checkUsage(p.id, usage, reply)
	caughtUp, wasFenced, mayStop := req.CurrentMetadataOffset >= p.epoch, w.brokers[p.id].fenced, false
	if !w.reportDirs(p, s, req) {
		mayStop = w.changeState(p, s, req, caughtUp)
		wasFenced = w.brokers[p.id].fenced
	}
	if reply.IsCaughtUp != caughtUp || reply.IsFenced != wasFenced || reply.ShouldShutdown != mayStop {
		failf("the heartbeat response must have caught up %t, fenced %t and should shut down %t", caughtUp, wasFenced, mayStop)
	}
	p.running = !mayStop
}

// changeState moves a broker between its states, and reports whether it may stop.
func (w *world) changeState(p *peer, s *session, req *kmsg.BrokerHeartbeatRequest, caughtUp bool) (mayStop bool) {
	b := &w.brokers[p.id]
	switch {
	case req.WantFence || b.dirs&^p.offline == 0 || b.fenced && req.WantShutdown:
		w.wroteNothing(b.fenced)
		w.fence(setOf(p.id))
		return req.WantShutdown
	case req.WantShutdown && b.stopping:
		if s.stopOffset == none {
			s.stopOffset = w.log.Offset()
		}
		return !slices.ContainsFunc(w.unfenced().list(), func(id int32) bool { return w.session(id).offset < s.stopOffset })
	case req.WantShutdown:
		if w.now.Mono.Sub(*s.stopRequested) >= shutdownDelayMax || !w.needed(p.id) {
			b.stopping = true
			w.withdraw(setOf(p.id))
			s.stopOffset = w.last().before.Offset() + 1 + int64(count(w.partitions, (*partition).changed)+count(w.partitions, (*partition).skipsEpoch))
		}
	case b.fenced && caughtUp:
		b.fenced = false
		for _, part := range w.hostedBy(p.id) {
			if part.leader == none {
				w.repair(part, 0)
			}
		}
	}
	return false
}

// needed reports whether a broker's shutdown would stop writes to a partition that is about to get
// another in-sync replica.
func (w *world) needed(id int32) bool {
	return slices.ContainsFunc(w.partitions, func(p *partition) bool {
		joining := slices.ContainsFunc(p.replicas, func(b int32) bool {
			return !p.isr.has(b) && w.brokers[b].live() && w.session(b).stopRequested == nil && !w.offline(p, b) && !w.active.stalled(p).has(b)
		})
		return joining && p.leader != none && p.isr.has(id) && (p.isr.len() == 1 || p.isr.len() == w.minInsync(p))
	})
}

func (w *world) hostedBy(id int32) []*partition {
	return slices.DeleteFunc(slices.Clone(w.partitions), func(p *partition) bool { return !slices.Contains(p.replicas, id) })
}

func (w *world) fence(brokers set) {
	for _, id := range brokers.list() {
		w.brokers[id].fenced = true
	}
	w.withdraw(brokers)
}

func (w *world) withdraw(brokers set) {
	for _, p := range w.partitions {
		if p.isr&brokers != 0 {
			w.repair(p, brokers)
		}
	}
}

// reportDirs applies the directory states of a heartbeat, and reports whether the metadata changes.
func (w *world) reportDirs(p *peer, s *session, req *kmsg.BrokerHeartbeatRequest) bool {
	b := &w.brokers[p.id]
	was := *b
	if s.stalled != p.stalled {
		s.stalled, s.handOffDue = p.stalled, 0
	}
	changed := func() bool { return *b != was || slices.ContainsFunc(w.partitions, (*partition).changed) }
	if b.dirs&p.offline != 0 && !s.emptied {
		b.dirs &^= p.offline
		b.fenced = b.fenced || b.dirs == 0
		for _, part := range w.hostedBy(p.id) {
			if b.dirs == 0 || p.offline.has(part.dirs[p.id]) {
				if w.evict(part, p.id); part.leader != none {
					part.dirs[p.id] = dirLost
				}
			}
		}
		if b.dirs == 0 { // a registration cannot list no directories
			b.dirs = was.dirs
			s.emptied = !changed()
		}
	}
	if req.Version >= 2 && req.CordonedLogDirs != nil {
		b.cordoned = p.cordoned
	}
	return changed() || b.dirs&p.stalled != 0 && w.handOffStalled(p, s)
}

// handOffStalled moves leadership away from stalled directories, and reports whether it moved any. The
// controller may wait after an attempt that found no successor.
func (w *world) handOffStalled(p *peer, s *session) (moved bool) {
	records := w.last().records
	tried := len(records) > 0 && !slices.ContainsFunc(records, func(r metarecord.Record) bool { return r.Type() == metarecord.TypeBrokerRegistrationChange })
	if !tried && w.now.Mono < s.handOffDue {
		return false
	}
	for _, part := range w.partitions {
		if stalled := w.active.stalled(part); part.leader == p.id && stalled.has(p.id) {
			if next := w.successor(part, part.isr&^stalled); next != none {
				w.lead(part, next)
				moved = true
			}
		}
	}
	if !moved {
		s.handOffDue = w.now.Mono.Add(handOffDelayMax)
	}
	return moved
}

// usageReport encodes the disk usage of one tenant.
func usageReport(size uint64) []byte {
	if size == 0 {
		return []byte{0}
	}
	return append(binary.AppendUvarint([]byte{1, 1, 't'}, size), 0, 0, 0, 0)
}

// checkUsage checks that a broker that reports its usage receives the sum of the other unfenced brokers.
// A new controller first waits for all reports.
func (w *world) checkUsage(id int32, usage uint64, reply *kmsg.BrokerHeartbeatResponse) {
	if usage > 0 {
		w.session(id).usage, w.session(id).usageEpoch = usage, w.epoch
	}
	sum, complete := uint64(0), true
	for _, other := range (w.unfenced() &^ setOf(id)).list() {
		if s := w.session(other); s.usageEpoch == w.epoch {
			sum += s.usage
		} else {
			complete = false
		}
	}
	got, ok := metarecord.TenantUsage(&reply.UnknownTags)
	if due := usage > 0 && (complete || w.now.Mono.Sub(w.active.activeSince) >= usageWaitMax); ok != due || ok && !bytes.Equal(got, usageReport(sum)) {
		failf("the usage of the other brokers is %v, but their sum is %d and it is due: %t", got, sum, due)
	}
}
