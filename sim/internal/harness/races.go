package harness

import (
	"fmt"
	"math/rand/v2"

	"github.com/moldau/moldau/sim/internal/draws"
	"github.com/moldau/moldau/sim/internal/workload"
)

// addRaces makes half of the transactional producers race with themselves.
func (r *run) addRaces() {
	if r.o.Checks.Races == "none" || !r.takesExtras() {
		return
	}
	draw := r.streams.Stream("races")
	add := func(i int, t *workload.Transactions) {
		if draw.IntN(2) == 0 || r.o.Checks.Races == "all" {
			drawRaces(draw, t)
			r.trace("run", fmt.Sprintf("c%d races with itself: %+v", i+1, t.Races))
		}
	}
	for i, actor := range r.actors {
		switch a := actor.(type) {
		case workload.Jobs:
			add(i, &a.Transactions)
			r.actors[i] = a
		case workload.Transformer:
			add(i, &a.Transactions)
			r.actors[i] = a
		}
	}
}

// drawRaces draws the races of a producer. Half of these producers share an epoch between
// transactions, because a broker then needs more than the epoch to recognize a late request.
func drawRaces(draw *rand.Rand, t *workload.Transactions) {
	t.Races = workload.Races{Impatience: draws.OneOf(draw, 150, 500), Echoes: draws.OneOf(draw, 0, 100, 400), Strays: draws.OneOf(draw, 0, 200)}
	t.Shared, t.Renews = draw.IntN(2) == 0, max(t.Renews, draws.OneOf(draw, 0, 50, 50))
}
