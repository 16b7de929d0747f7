package harness

import (
	"fmt"
	"slices"
	"strings"

	"github.com/moldau/moldau/broker/event"
	"github.com/moldau/moldau/sim/world"
)

// diskAlarms lists the events that ask an operator to repair a disk or a log.
var diskAlarms = [...]string{
	"journal-damaged", "damage-found", "no-good-copy", "log-directory-offline", "log-read-failed", "log-cleaning-failed",
	"replica-offline", "coordinator-load-failed", "metadata-snapshot-failed", recordsLost,
}

// recordsLost is the alarm that a leader raises for the loss of another node.
const recordsLost = "tier-records-lost"

// missingKey is the text of an error that blames a key and not the disk. A broker can receive a batch
// before the key server has opened its ring.
const missingKey = "encryption key is not available"

// checkAlarm reports a disk alarm in a run whose disks have kept all data. Such an alarm shows a
// failure that the replicas would otherwise hide from clients.
func (r *run) checkAlarm(n *world.Node, e event.Event) {
	if !slices.Contains(diskAlarms[:], e.Kind()) {
		return
	}
	if r.plan.CopiesLostMax > 0 { // a script may damage disks without the injector
		return
	}
	attrs := fmt.Sprint(e.Attrs())
	lostPower := r.losses.powerLossOf(n.ID)
	if e.Kind() == recordsLost {
		lostPower = r.losses.anyPowerLoss()
	}
	if !strings.Contains(attrs, missingKey) && !r.filledDisks() && r.disksSound() && !lostPower {
		r.falseBelief("false-alarm", fmt.Sprintf("%s logs %s %s, although no disk has failed", n.Host, e.Kind(), attrs))
	}
}
