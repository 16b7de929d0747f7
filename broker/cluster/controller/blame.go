package controller

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/cluster/peerhealth"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/clock"
)

// This file decides which brokers are at fault for broken links. avoid.go acts on that.

const (
	// inquiryMin is how long the controller collects reports before it avoids a broker. The reports of one fault do
	// not arrive together, and the first may blame the wrong end of a link.
	inquiryMin = 500 * time.Millisecond
	// inquiryMax is how long it waits for the other brokers' probes if only one link is broken.
	inquiryMax = 3 * time.Second
)

// avoidance is the soft state about broken links between brokers (rule C4). Clones of the Machine share its
// lists, which are therefore replaced and never modified.
type avoidance struct {
	links peerhealth.Links
	// cause has the links between brokers in service.
	cause    peerhealth.Links
	stranded []int32
	// suspects are the brokers that the reports blame so far. They get no further leaderships.
	suspects []int32
	// brokers are the suspects that are avoided. While the lists differ, an inquiry runs, since inquirySince.
	brokers      []int32
	inquirySince clock.Mono
	// pruned is the image in which pruneAvoided last ran since cause has changed, or nil.
	pruned *metaimage.Image
}

func (a *avoidance) inquires() bool { return len(a.suspects) > len(a.brokers) }

// settled reports whether brokers are avoided, and no inquiry runs.
func (a *avoidance) settled() bool { return len(a.brokers) > 0 && !a.inquires() }

// noteReport records the report in a heartbeat.
func (m *Machine) noteReport(s *session, req *kmsg.BrokerHeartbeatRequest) {
	s.report = peerhealth.ReportOf(req)
	m.avoidance.links = m.avoidance.links.Update(s.id, &s.report)
}

// verdict returns the controller's part of a broker's heartbeat.
func (m *Machine) verdict(t Times, s *session) peerhealth.Verdict {
	a := &m.avoidance
	stuck := t.Mono.Sub(s.advancedAt) > m.SessionTimeoutOf(s.id)
	leftBehind := stuck && slices.Contains(a.brokers, s.id)
	return peerhealth.Verdict{Avoided: a.brokers, Inquiry: a.inquires(), LeftBehind: leftBehind}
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
	if !a.inquires() {
		if slices.Equal(cause, a.cause) && slices.Equal(stranded, a.stranded) {
			return
		}
		a.inquirySince = t.Mono
	}
	a.cause = cause
	a.stranded = stranded
	a.pruned = nil
	x := m.newBuilder()
	rest := cause.Without(func(k peerhealth.Link) bool {
		return slices.Contains(stranded, k.From) || slices.Contains(stranded, k.To)
	})
	a.suspects = append(rest.Culprits(x.evidence(t)), stranded...)
	slices.Sort(a.suspects)
	cleared := func(b int32) bool { return !slices.Contains(a.suspects, b) }
	a.brokers = slices.DeleteFunc(slices.Clone(a.brokers), cleared)
	if x.inquiryEnds(t) {
		for _, b := range a.suspects {
			if !slices.Contains(a.brokers, b) {
				m.noteFailure(t, x.liveSession(b), peerhealth.Never)
			}
		}
		a.brokers = a.suspects
	}
}

// evidence returns what decides between the ends of a broken link.
func (x *decisionBuilder) evidence(t Times) peerhealth.Evidence {
	leaderships := map[int32]int{}
	for _, topic := range x.img.Topics() {
		for _, p := range topic.Partitions() {
			leaderships[p.Leader]++
		}
	}
	reached := map[int32]bool{}
	for id := range x.img.Brokers() {
		if s := x.liveSession(id); s != nil {
			for _, to := range s.report.Reached {
				reached[to] = true
			}
		}
	}
	return peerhealth.Evidence{
		Record:      func(broker int32) int { return x.record(t, broker) },
		Reached:     func(broker int32) bool { return reached[broker] },
		Leaderships: func(broker int32) int { return leaderships[broker] },
	}
}

// record ranks a broker by its earlier faults. One that cannot reach this controller's node ranks high too, because
// its metadata may not arrive either.
func (x *decisionBuilder) record(t Times, broker int32) int {
	s := x.liveSession(broker)
	switch {
	case slices.Contains(x.m.avoidance.brokers, broker):
		return 4
	case x.m.avoidance.links.Broken(broker, x.m.cfg.NodeID):
		return 3
	case x.img.Broker(broker).Demoted():
		return 2
	case s != nil && s.record.Penalty(t.Mono) > 0:
		return 1
	}
	return 0
}

// inquiryEnds reports whether there is enough evidence against each suspect, or no more can be expected.
func (x *decisionBuilder) inquiryEnds(t Times) bool {
	a := &x.m.avoidance
	lasted := t.Mono.Sub(a.inquirySince)
	if lasted < inquiryMin || lasted >= inquiryMax {
		return lasted >= inquiryMax
	}
	return !slices.ContainsFunc(a.cause, func(k peerhealth.Link) bool {
		shared := len(a.cause.Peers(k.From)) > 1 || len(a.cause.Peers(k.To)) > 1
		return !shared && !x.examined(k)
	})
}

// examined reports whether all other brokers have probed the target of a link, and its source has probed them.
func (x *decisionBuilder) examined(k peerhealth.Link) bool {
	for id := range x.img.Brokers() {
		other := x.live(id) && id != k.From && id != k.To
		if other && !(x.reaches(id, k.To) && x.reaches(k.From, id)) {
			return false
		}
	}
	return true
}

// noteFailure adds a failure to the record of a session, which may be nil.
func (m *Machine) noteFailure(t Times, s *session, lasted time.Duration) {
	if s != nil && m.cfg.Adapts {
		s.record.Failed(t.Mono, lasted)
	}
}

// recordAfterRestart returns the record with which the successor of an incarnation starts. old may be nil.
// A clean restart clears the record, because it usually follows a repair.
func (m *Machine) recordAfterRestart(t Times, old *metaimage.Broker) (record peerhealth.Record) {
	if old == nil || old.InControlledShutdown || !m.cfg.Adapts {
		return record
	}
	s := m.sessions.of(old.BrokerID, old.BrokerEpoch)
	if s != nil && !s.leaving {
		record = s.record
		record.Crashed(t.Mono)
	}
	return record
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
