package harness

import (
	"slices"
	"strings"

	"github.com/moldau/moldau/broker/event"
	"github.com/moldau/moldau/sim/internal/trial"
	"github.com/moldau/moldau/sim/world"
)

// attachTrials prepares the trial recoveries, and checks the events of the nodes. It is
// called after attachAim and before any node starts.
func (r *run) attachTrials() {
	aimed, pause := r.world.Emitted, r.cleanerPauses()
	r.world.Emitted = func(n *world.Node, e event.Event) {
		r.checkEvent(n, e)
		r.checkAlarm(n, e)
		r.noteRepair(e)
		if r.plan.Emitted != nil {
			r.plan.Emitted(n, e)
		}
		if aimed != nil {
			aimed(n, e)
		}
		r.countEvent(e.Kind())
		pause(e)
	}
	if r.o.Checks.NoBeliefs || r.o.Checks.Trials == "none" {
		return
	}
	r.trials = trial.New(trial.Config{
		World: r.world, Ledger: r.ledger, Rand: r.streams.Stream("trials"), Now: r.watch.Latest, LogDir: r.recoveryOf, Lossy: nothingSurvives{},
		Sound: r.disksSound, Report: r.falseBelief, Full: r.mayFillDisks(),
	})
}

// disksSound reports whether the disks have had no faults other than delays and missing space.
func (r *run) disksSound() bool {
	for _, m := range r.world.Marks.All() {
		if kind, ok := strings.CutPrefix(m.Name, "disk."); ok && m.Fired > 0 && !slices.Contains(harmlessMarks[:], kind) {
			return false
		}
	}
	return r.ledger.Intact() && r.losses.none(false)
}
