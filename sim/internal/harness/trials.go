package harness

import (
	"math/rand/v2"
	"slices"

	"github.com/moldau/moldau/broker/event"
	"github.com/moldau/moldau/sim/internal/trial"
	"github.com/moldau/moldau/sim/internal/truth"
	"github.com/moldau/moldau/sim/internal/world"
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
	r.trials = r.newTrials(r.world, r.ledger, r.streams.Stream("trials"), r.diskSound)
}

// newTrials returns the trial recoveries of a cluster, or nil if they are off.
func (r *run) newTrials(w *world.World, ledger *truth.Ledger, draw *rand.Rand, sound func(*world.Node) bool) *trial.Trials {
	if r.o.Checks.NoBeliefs || r.o.Checks.Trials == "none" {
		return nil
	}
	return trial.New(trial.Config{World: w, Ledger: ledger, Rand: draw, Now: r.watch.Latest, LogDir: r.recoveryOf, Sound: sound, Report: r.falseBelief})
}

// diskSound reports whether a node's disk has had no faults other than delays and missing space.
func (r *run) diskSound(n *world.Node) bool {
	return !r.losses.diskOf(n.ID).unsound && !slices.ContainsFunc(r.losses.rottenBatches(), func(b RottenBatch) bool { return b.Node == n.ID })
}

// disksSound is like diskSound for all nodes.
func (r *run) disksSound() bool {
	return !slices.ContainsFunc(r.world.Nodes(), func(n *world.Node) bool { return !r.diskSound(n) })
}

// keptIndexes reports whether no fault may have removed entries from a node's indexes, which need not be durable.
func (r *run) keptIndexes(n *world.Node) bool {
	disk := r.losses.diskOf(n.ID)
	return !disk.lostPower && disk.fullUntil == 0 && !slices.ContainsFunc(r.plan.Nodes, func(n world.NodeConfig) bool { return n.CapacityBytes > 0 })
}
