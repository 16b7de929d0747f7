package prober

import (
	"slices"
	"time"

	"github.com/moldau/moldau/broker/cluster/peerhealth"
	"github.com/moldau/moldau/clock"
)

// Disk is a log directory.
type Disk interface {
	Path() string
	// SyncTimes returns the number of completed rounds of syncs, and their total duration.
	SyncTimes() (rounds uint64, total time.Duration)
	// Stalled returns the age of the write or sync in progress.
	Stalled() time.Duration
}

// diskMeter measures the syncs of one log directory.
type diskMeter struct {
	peerhealth.Meter
	path   string
	rounds uint64
	total  time.Duration
}

// sampleDisks adds one sample for each log directory that has been in use since the last call. A sync that
// has not returned counts with its age.
func (p *Prober) sampleDisks() {
	now := p.cfg.Clock.Mono()
	for i, d := range p.cfg.Disks() {
		if i == len(p.disks) {
			p.disks = append(p.disks, diskMeter{path: d.Path()})
		}
		m := &p.disks[i]
		rounds, total := d.SyncTimes()
		took := d.Stalled()
		if rounds > m.rounds {
			took = max(took, (total-m.total)/time.Duration(rounds-m.rounds))
		}
		if rounds > m.rounds || took > 0 {
			m.Add(now, took)
		}
		m.rounds = rounds
		m.total = total
	}
}

// slowestDisk returns the log directory with the highest latency.
func (p *Prober) slowestDisk(now clock.Mono) (path string, latency time.Duration) {
	for i := range p.disks {
		if d := p.disks[i].Median(now); d > latency {
			path = p.disks[i].path
			latency = d
		}
	}
	return path, latency
}

// roundTrips measures the heartbeats to one controller.
type roundTrips struct {
	peerhealth.Meter
	controller int32
}

// AddRoundTrip records the duration of a heartbeat to a controller.
func (p *Prober) AddRoundTrip(controller int32, now clock.Mono, took time.Duration) {
	if controller == p.cfg.NodeID {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	i := slices.IndexFunc(p.roundTrips, func(r roundTrips) bool { return r.controller == controller })
	if i < 0 {
		i = len(p.roundTrips)
		p.roundTrips = append(p.roundTrips, roundTrips{controller: controller})
	}
	p.roundTrips[i].Add(now, took)
}

// networkLatencies returns the round-trip times to the nearest and the farthest controller on another node, or 0.
func (p *Prober) networkLatencies(now clock.Mono) (nearest, farthest time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for i := range p.roundTrips {
		d := p.roundTrips[i].Median(now)
		if d > 0 && (nearest == 0 || d < nearest) {
			nearest = d
		}
		farthest = max(farthest, d)
	}
	return nearest, farthest
}
