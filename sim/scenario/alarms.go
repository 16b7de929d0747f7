package scenario

import (
	"fmt"
	"slices"

	"github.com/moldau/moldau/broker/event"
	"github.com/moldau/moldau/sim/world"
)

// diskAlarms lists the events that ask an operator to repair a disk or a log.
var diskAlarms = [...]string{
	"journal-damaged", "damage-found", "no-good-copy", "log-directory-offline", "log-read-failed", "log-cleaning-failed",
	"replica-offline", "coordinator-load-failed", "metadata-snapshot-failed",
}

// checkAlarm reports a disk alarm in a run whose disks have kept all data. Such an alarm shows a
// failure that the replicas would otherwise hide from clients.
func (r *run) checkAlarm(n *world.Node, e event.Event) {
	if !slices.Contains(diskAlarms[:], e.Kind()) {
		return
	}
	// A script may damage disks without the injector, and a key service may fail.
	if p := &r.plan; !r.drewFaults || p.CopiesLostMax > 0 || p.Secrets != nil {
		return
	}
	if !r.mayFillDisks() && r.disksSound() && r.losses.none(true) {
		r.falseBelief("false-alarm", fmt.Sprintf("%s logs %s %v, although no disk has failed", n.Host, e.Kind(), e.Attrs()))
	}
}
