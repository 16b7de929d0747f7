package peerhealth

import (
	"iter"
	"slices"
	"time"

	"github.com/moldau/moldau/clock"
)

const (
	// slowLatency is the latency below which no broker is slow, however fast its peers are.
	slowLatency = 100 * time.Millisecond
	// slowFactor is how many times slower than its peers a slow broker is.
	slowFactor = 5
	// comparedPeers is the number of peers that must have a figure. With one, either could be the exception.
	comparedPeers = 2

	meterSamples = 9
	// sampleLifetime is how long a sample counts.
	sampleLifetime = 10 * time.Second
)

// Latency holds a broker's median latencies. A figure is 0 if there are too few recent samples.
type Latency struct {
	// Disk is the duration of a sync in the slowest log directory.
	Disk time.Duration
	// Network is the round-trip time of a heartbeat to the nearest controller on another node. A slow
	// controller therefore does not make the other nodes look slow.
	Network time.Duration
}

// Cause is the reason for a demotion, as stored in a broker's registration.
type Cause int8

// The causes. Ended appears only in a change of the registration.
const (
	Ended       Cause = -1
	NotSlow     Cause = 0
	SlowDisk    Cause = 1
	SlowNetwork Cause = 2
	// Unstable is the cause for a broker that keeps failing and returning. It needs cluster level 5.
	Unstable Cause = 3
)

// String returns the slow resource, or "unstable".
func (c Cause) String() string {
	switch c {
	case SlowDisk:
		return "disk"
	case SlowNetwork:
		return "network"
	case Unstable:
		return "unstable"
	}
	return "none"
}

// Slow returns the resource that is much slower on a broker than on its peers. If too few peers have a
// figure, a high latency continues the current demotion, but starts none.
func Slow(own Latency, peers iter.Seq[Latency], current Cause) Cause {
	for _, cause := range []Cause{SlowDisk, SlowNetwork} {
		if own.Of(cause) < slowLatency {
			continue
		}
		var figures []time.Duration
		for p := range peers {
			if p.Of(cause) > 0 {
				figures = append(figures, p.Of(cause))
			}
		}
		continues := cause == current || current == Unstable
		if len(figures) < comparedPeers && continues {
			return cause
		}
		if len(figures) >= comparedPeers && own.Of(cause) >= slowFactor*median(figures) {
			return cause
		}
	}
	return NotSlow
}

// Of returns the figure of a resource.
func (l Latency) Of(c Cause) time.Duration {
	if c == SlowDisk {
		return l.Disk
	}
	return l.Network
}

// median sorts the list, and returns its upper median.
func median(list []time.Duration) time.Duration {
	slices.Sort(list)
	return list[len(list)/2]
}

// Meter keeps the latest samples of a latency. The zero value is empty.
type Meter struct {
	samples [meterSamples]sample
	next    int
}

type sample struct {
	at   clock.Mono
	took time.Duration // 0 for no sample
}

// Add records a sample.
func (m *Meter) Add(now clock.Mono, took time.Duration) {
	m.samples[m.next] = sample{now, max(took, time.Microsecond)}
	m.next = (m.next + 1) % meterSamples
}

// Median returns the median of the recent samples, or 0 if there are too few to ignore an outlier.
func (m *Meter) Median(now clock.Mono) time.Duration {
	recent := make([]time.Duration, 0, meterSamples)
	for _, s := range m.samples {
		if s.took > 0 && now.Sub(s.at) <= sampleLifetime {
			recent = append(recent, s.took)
		}
	}
	if len(recent) <= meterSamples/2 {
		return 0
	}
	return median(recent)
}
