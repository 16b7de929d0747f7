package prober

import (
	"slices"
	"time"

	"github.com/moldau/moldau/broker/cluster/peerhealth"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/clock"
)

// Status is what the prober has found, and what the controller has decided. It is never modified.
type Status struct {
	// Report is sent with each heartbeat.
	Report peerhealth.Report
	// Unreachable describes the brokers in Report.Unreachable.
	Unreachable []Unreachable
	// SlowestDisk is the log directory whose latency is in the report.
	SlowestDisk string
	// CutOff is set if the broker has been cut off since the controller's response at Answered.
	CutOff   bool
	Answered clock.Mono
	// Avoided lists the brokers that the controller avoids as leaders because of broken links.
	Avoided []int32
	// Demotion is the cause for which this broker is demoted.
	Demotion peerhealth.Cause
	// AvoidedSince and DemotedSince are valid while this broker is avoided or demoted.
	AvoidedSince, DemotedSince clock.Mono
}

// Unreachable is a peer that accepts no new connection from this broker.
type Unreachable struct {
	peerhealth.Failure
	Address string
}

// Status returns the result of the last step.
func (p *Prober) Status() *Status { return p.status.Load() }

// Report returns the broker's part of the next heartbeat.
func (p *Prober) Report() *peerhealth.Report { return &p.Status().Report }

// publish replaces the status, and announces the changes.
func (p *Prober) publish(now clock.Mono, img *metaimage.Image, answered clock.Mono, avoided []int32) {
	silence := now.Sub(answered)
	s := &Status{CutOff: p.isolation.Decide(silence), Answered: answered, Avoided: avoided}
	s.Report.Reached = p.reach.Reached()
	for _, f := range p.reach.Failures() {
		s.Report.Unreachable = append(s.Report.Unreachable, f.Broker)
		s.Unreachable = append(s.Unreachable, Unreachable{Failure: f, Address: p.address(img, f.Broker)})
	}
	s.SlowestDisk, s.Report.Latency.Disk = p.slowestDisk(now)
	s.Report.Latency.Network, _ = p.networkLatencies(now)
	s.Report.Demotable = p.cfg.Demotable(img)
	if me := img.Broker(p.cfg.NodeID); me != nil {
		s.Demotion = peerhealth.Cause(me.Demotion)
	}
	s.AvoidedSince, s.DemotedSince = p.Status().starts(p.cfg.NodeID, now)
	before := p.status.Swap(s)
	p.announcePeers(before, s)
	p.announceSelf(before, s, silence)
}

// starts returns the AvoidedSince and DemotedSince of the status that follows s.
func (s *Status) starts(self int32, now clock.Mono) (avoided, demoted clock.Mono) {
	avoided, demoted = now, now
	if slices.Contains(s.Avoided, self) {
		avoided = s.AvoidedSince
	}
	if s.Demotion != peerhealth.NotSlow {
		demoted = s.DemotedSince
	}
	return avoided, demoted
}

func (p *Prober) announcePeers(before, now *Status) {
	for _, u := range now.Unreachable {
		if !slices.Contains(before.Report.Unreachable, u.Broker) {
			p.cfg.Events.Emit(PeerUnreachable{Broker: u.Broker, Address: u.Address, Err: u.Err})
			p.cfg.OnUnreachable(u.Broker)
		}
	}
	for _, u := range before.Unreachable {
		if slices.Contains(now.Report.Reached, u.Broker) {
			p.cfg.Events.Emit(PeerReachable{Broker: u.Broker, Address: u.Address})
		}
	}
}

func (p *Prober) announceSelf(before, now *Status, silence time.Duration) {
	switch {
	case now.CutOff && !before.CutOff:
		p.cfg.Events.Emit(CutOff{Silence: silence})
		p.cfg.OnCutOff(silence)
	case before.CutOff && !now.CutOff:
		p.cfg.Events.Emit(CutOffEnded{})
	}
	avoided := slices.Contains(now.Avoided, p.cfg.NodeID)
	switch was := slices.Contains(before.Avoided, p.cfg.NodeID); {
	case avoided && !was:
		p.cfg.Events.Emit(Avoided{})
	case was && !avoided:
		p.cfg.Events.Emit(AvoidanceEnded{})
	}
	switch now.Demotion {
	case before.Demotion:
	case peerhealth.NotSlow:
		p.cfg.Events.Emit(DemotionEnded{})
	default:
		p.cfg.Events.Emit(Demoted{Cause: now.Demotion, Latency: now.Report.Latency.Of(now.Demotion)})
	}
}
