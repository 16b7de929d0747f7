package harness

import (
	"cmp"
	"math/rand/v2"

	"github.com/moldau/moldau/sim/internal/draws"
	"github.com/moldau/moldau/sim/internal/schedule"
)

// setSchedule sets the goroutine scheduling policy for this run and writes it to the first line of
// the trace.
func (r *run) setSchedule() {
	policy := cmp.Or(r.o.Schedule, drawSchedule(r.streams.Stream("schedule")))
	if !schedule.Set(policy) {
		r.trace("run", "schedule: the runtime's own")
		return
	}
	r.trace("run", "schedule="+policy.String())
}

// drawSchedule draws a policy. Most policies use uniform order, with a low or high yield rate. The
// others use priorities that change between a few times and a few thousand times in a run, which
// takes at least a million locks.
func drawSchedule(draw *rand.Rand) schedule.Policy {
	if draw.IntN(4) == 0 {
		return schedule.Policy{ChangeOneIn: draws.OneOf[uint32](draw, 1_000, 10_000, 100_000)}
	}
	return schedule.Policy{YieldOneIn: draws.OneOf[uint32](draw, 2, 8, 8, 32, 200)}
}
