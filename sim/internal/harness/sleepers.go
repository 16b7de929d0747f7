package harness

import (
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/moldau/moldau/sim/internal/actor"
	"github.com/moldau/moldau/sim/internal/draws"
	"github.com/moldau/moldau/sim/internal/workload"
)

// sleepers returns additional clients that work briefly and then stay idle for seconds. Each copies the
// topics of one of the plan's clients of the same kind, so it does nothing that the plan forbids.
func (r *run) sleepers() (added []actor.Actor) {
	if r.o.Checks.Sleepers == "none" || !r.takesExtras() {
		return nil
	}
	draw := r.streams.Stream("sleepers")
	seen := map[string]bool{}
	for _, actor := range r.actors {
		kind, sleeper := sleeperLike(draw, actor)
		if sleeper == nil || seen[kind] {
			continue
		}
		seen[kind] = true
		if draw.IntN(3) > 0 || r.o.Checks.Sleepers == "all" {
			added = append(added, sleeper)
			r.trace("run", fmt.Sprintf("c%d is a sleeping %s", len(r.actors)+len(added), kind))
		}
	}
	return added
}

// takesExtras reports whether the run may add to the behavior of the plan's clients. Plans without
// random faults are directed scripts, and take no extras. Neither do scenarios that measure time.
func (r *run) takesExtras() bool {
	s := &r.o.Scenario
	return r.drewFaults && s.Resumes == 0 && s.Strikes == 0 && r.plan.Prompt == 0
}

// sleeperLike draws a sleeping client of the same kind as an actor. It returns nil if there is none.
func sleeperLike(draw *rand.Rand, actor actor.Actor) (kind string, sleeper actor.Actor) {
	sleep := draws.OneOf(draw, 3*time.Second, 6*time.Second, 10*time.Second)
	switch a := actor.(type) {
	case workload.Producer:
		if a.Idempotent && len(a.Topics) > 0 {
			return "producer", workload.Sleeper{Topic: draws.OneOf(draw, a.Topics...), Sleep: sleep, Timeout: a.Timeout}
		}
	case workload.Jobs:
		if a.Single {
			return "", nil
		}
		a.IDs, a.Sleep, a.Endings = []string{"sleeper"}, sleep, nil
		return "transactional producer", a
	case workload.Member:
		m := draws.Member(draw, "sleepers", a.Topics)
		m.Every, m.Timeout, m.Deaths, m.Leaves, m.Away = draws.PaceLeast, a.Timeout, 30, 90, sleep
		return "group", m
	}
	return "", nil
}
