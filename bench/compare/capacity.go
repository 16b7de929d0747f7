package compare

import (
	"context"
	"math"

	"github.com/moldau/moldau/bench/load"
)

const (
	// The search for a capacity halves this range of records per second, on a logarithmic scale. Its steps
	// leave an uncertainty of 7 %.
	capacityMin, capacityMax = 2000, 128_000
	capacitySteps            = 6
	// capacityShare is the fraction of the load's duration that one step takes.
	capacityShare = 0.4
)

// capacity returns the run with the highest rate whose p99 is below load.CapacityP99. Its Capacity is 0 if
// there is none.
func (c *Config) capacity(ctx context.Context, s load.Scenario, system System) (best Run, err error) {
	seconds := capacityShare * float64(s.Records) / float64(s.PerSecond)
	s.Kind = load.Paced
	low, high := float64(capacityMin), float64(capacityMax)
	for range capacitySteps {
		rate := math.Sqrt(low * high)
		s.PerSecond = int(rate)
		s.Records = int64(rate * seconds)
		run, err := c.one(ctx, s, system)
		if err != nil {
			return run, err
		}
		c.Say("%s at %d records/s: p99 %.0f ms", system, s.PerSecond, run.EndToEndP99Ms)
		if run.EndToEndP99Ms < ms(load.CapacityP99) {
			low = rate
			run.Capacity = s.PerSecond
		} else {
			high = rate
		}
		if run.Capacity >= best.Capacity {
			best = run
		}
	}
	return best, nil
}
