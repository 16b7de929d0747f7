package simclock

import (
	"sync"
	"time"

	"github.com/moldau/moldau/internal/base/invariant"
	"github.com/moldau/moldau/internal/simhook/simcore"
)

const (
	// driftPpmMin and driftPpmMax limit the drift, in parts per million.
	driftPpmMin = -500_000
	driftPpmMax = 1_000_000
	// million is the unit of drift.
	million = 1_000_000
)

// Machine is the clock of a node's host, which outlives its processes. Create it with New. All
// methods may be called concurrently.
type Machine struct {
	base   simcore.Timebase
	origin time.Time
	marks  marks

	mu         sync.Mutex
	ppm        int64         // drift from true time
	trueFrom   time.Duration // true time since origin when ppm was set
	localFrom  time.Duration // the monotonic reading at that time
	offset     time.Duration // of the wall clock, in addition to the drift
	resolution time.Duration // zero means exact
	clocks     []*Clock      // of running incarnations, oldest first
}

// marks counts the readings and timers that faults affected.
type marks struct {
	skew, drift, coarse *simcore.Counter // skewed wall readings; drifting timers; coarse readings
	jump                *simcore.Counter // jumps that a later reading saw
	held                *simcore.Counter // timers that a pause held
}

// New returns a host clock that is correct. counters may be nil. It gets the counters "clock.skew",
// "clock.drift", "clock.coarse", "clock.jump" and "clock.held".
func New(base simcore.Timebase, counters *simcore.Marks) *Machine {
	invariant.Check(base != nil, "simulated clock without a timebase")
	return &Machine{base: base, origin: base.Now(), marks: marks{
		skew: counters.Counter("clock.skew"), drift: counters.Counter("clock.drift"),
		coarse: counters.Counter("clock.coarse"), jump: counters.Counter("clock.jump"), held: counters.Counter("clock.held"),
	}}
}

// Boot returns the clock of a new incarnation, whose monotonic readings start at zero. A nil fence
// never crashes.
func (m *Machine) Boot(fence *simcore.Fence) *Clock {
	c := &Clock{machine: m, fence: fence}
	m.mu.Lock()
	c.bootAt = m.local()
	m.clocks = append(m.clocks, c)
	m.mu.Unlock()
	fence.OnCrash(func(simcore.Ending) { c.crashed() })
	fence.OnResume(c.resumed)
	return c
}

// SetDrift makes the clock run ppm parts per million faster than true time, or slower if ppm is
// negative. It reschedules the timers that are set.
func (m *Machine) SetDrift(ppm int) {
	invariant.Check(ppm >= driftPpmMin && ppm <= driftPpmMax, "clock drift of %d ppm", ppm)
	m.mu.Lock()
	defer m.mu.Unlock()
	m.localFrom = m.local()
	m.trueFrom = m.base.Now().Sub(m.origin)
	m.ppm = int64(ppm)
	for _, c := range m.clocks {
		for t := c.first; t != nil; t = t.next {
			m.setAlarm(t)
		}
	}
}

// Jump moves the wall clock by d, which may be negative.
func (m *Machine) Jump(d time.Duration) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.offset += d
	for _, c := range m.clocks {
		c.jumped = true
	}
}

// SetResolution makes readings multiples of d; zero makes them exact.
func (m *Machine) SetResolution(d time.Duration) {
	invariant.Check(d >= 0, "clock resolution of %v", d)
	m.mu.Lock()
	defer m.mu.Unlock()
	m.resolution = d
}

// Heal removes the drift and the resolution, and sets the wall clock to the true time. That
// correction is not counted as a jump.
func (m *Machine) Heal() {
	m.SetDrift(0)
	m.SetResolution(0)
	m.mu.Lock()
	defer m.mu.Unlock()
	m.offset = m.trueFrom - m.localFrom
}

// Error returns how far the wall clock is ahead of the true time, ignoring the resolution.
func (m *Machine) Error() time.Duration {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.local() + m.offset - m.base.Now().Sub(m.origin)
}

// Rate returns the drift in parts per million, and the resolution.
func (m *Machine) Rate() (ppm int, resolution time.Duration) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return int(m.ppm), m.resolution
}

// local returns the host's exact monotonic time. The caller must hold mu.
func (m *Machine) local() time.Duration {
	passed := m.base.Now().Sub(m.origin) - m.trueFrom
	return m.localFrom + passed + scaled(passed, m.ppm)
}

// scaled returns d*ppm/million without overflow.
func scaled(d time.Duration, ppm int64) time.Duration {
	return d/million*time.Duration(ppm) + d%million*time.Duration(ppm)/million
}

// trueFor returns the true time in which the host's clock advances by at least d, apart from
// rounding. The caller must hold mu.
func (m *Machine) trueFor(d time.Duration) time.Duration {
	if m.ppm == 0 {
		return d
	}
	rate := time.Duration(million + m.ppm)
	return d/rate*million + (d%rate*million+rate-1)/rate
}

// coarsened rounds a reading down to the resolution. The caller must hold mu.
func (m *Machine) coarsened(reading time.Duration) time.Duration {
	if m.resolution == 0 || reading%m.resolution == 0 {
		return reading
	}
	m.marks.coarse.Add()
	return reading - reading%m.resolution
}
