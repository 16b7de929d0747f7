package linearizability

import (
	"strings"

	"github.com/moldau/moldau/linearizability/history"
)

// checkBeliefs reports the differences that the run found between the nodes' state and the truth.
func checkBeliefs(r *run) { r.relay(history.EventFalseBelief) }

// checkCauses reports the errors for which the run found no cause.
func checkCauses(r *run) { r.relay(history.EventUnjustified) }

// relay reports the events of a kind as violations. Their names are an anomaly, a colon and a
// description.
func (r *run) relay(kind history.EventKind) {
	for _, event := range r.events {
		if event.Kind == kind {
			anomaly, text, _ := strings.Cut(event.Name, ": ")
			r.violation(anomaly, nil, "at %s: %s", seconds(event.At), text)
		}
	}
}
