package fault

import (
	"github.com/moldau/moldau/clock/simclock"
	"github.com/moldau/moldau/sim/internal/world"
)

// Heal ends all remaining network, disk and clock faults and all pauses. It does not restart
// processes.
func Heal(w *world.World) {
	w.Fabric.HealAll()
	for _, n := range w.Nodes() {
		n.Disk.Heal()
		n.SetClock((*simclock.Machine).Heal)
		n.Resume()
	}
}
