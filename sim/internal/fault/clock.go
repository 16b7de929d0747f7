package fault

import (
	"time"

	"github.com/moldau/moldau/clock/simclock"
)

const (
	// SkewMax is the maximum offset of a node's wall clock after a jump.
	SkewMax = 10 * time.Minute
	// ClockStepMax is the coarsest resolution of a node's clock. Its readings may lag by this much
	// behind the time that the checkers assume.
	ClockStepMax = 100 * time.Millisecond

	driftPpmMax = 100_000
	million     = 1_000_000
)

// Earliest returns the least true time in which a node's clock can measure a timeout under the swarm's faults.
func (s Swarm) Earliest(timeout time.Duration) time.Duration {
	if s.has("clock-coarse") {
		timeout -= ClockStepMax
	}
	if s.has("clock-drift") {
		timeout = timeout / (million + driftPpmMax) * million
	}
	return timeout
}

func clockFaults() []Fault {
	return []Fault{
		{
			Name: "clock-jump", Weight: 40, Every: 10 * time.Second, Marks: []string{"clock.jump"},
			About: "The node's wall clock jumps forward or backward, to at most ten minutes off. Sessions and timeouts are unaffected.",
			Strike: func(s *Site) {
				to := time.Duration(s.Rand.Int64N(int64(2*SkewMax))) - SkewMax
				s.Trace("%s is %v off", s.Node.Host, to)
				s.Node.SetClock(func(m *simclock.Machine) { m.Jump(to - m.Error()) })
			},
		},
		{
			Name: "clock-drift", Weight: 30, Every: 15 * time.Second, Marks: []string{"clock.drift"},
			About: "The node's clock temporarily runs up to a tenth fast or slow, so its timers fire early or late. No record expires early by that clock.",
			Strike: func(s *Site) {
				ppm := s.Rand.IntN(2*driftPpmMax+1) - driftPpmMax
				s.Trace("%s %d ppm", s.Node.Host, ppm)
				s.Node.SetClock(func(m *simclock.Machine) { m.SetDrift(ppm) })
				defer s.Node.SetClock(func(m *simclock.Machine) { m.SetDrift(0) })
				s.Hold(s.Between(time.Second, 4*holdMax))
			},
		},
		{
			Name: "clock-coarse", Weight: 20, Every: 20 * time.Second, Marks: []string{"clock.coarse"},
			About: "The node's clock temporarily has a resolution of up to 100 ms. Timed waits still end.",
			Strike: func(s *Site) {
				step := s.Between(time.Millisecond, ClockStepMax)
				s.Node.SetClock(func(m *simclock.Machine) { m.SetResolution(step) })
				defer s.Node.SetClock(func(m *simclock.Machine) { m.SetResolution(0) })
				s.holdDisk()
			},
		},
	}
}
