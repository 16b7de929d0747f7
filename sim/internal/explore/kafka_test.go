package explore

import (
	"testing"

	"github.com/moldau/moldau/broker/kafka"
)

// Kafka's controller elects the last known leader although it has lost a committed record. The replica
// does not lead, so the follower keeps the record (rule K3).
func TestLastKnownLeaderIsHeld(t *testing.T) {
	const steps = "append A; fetch B; fetch B; crash B 1; restart B; crash A 0; restart A; learn A; learn B; " +
		"learn C; fetch C; fetch B"
	x := newWorker(World{Mixed: true, Durability: kafka.DurabilityOS, Appends: 1, Crashes: 2, Elections: 2})
	s, _, violation := x.script(steps)
	a, b := x.brokers.get(s.brokers[0]), x.brokers.get(s.brokers[1])
	if violation != "" || !a.status.Held || b.disk.end() != 1 {
		t.Errorf("%q in\n%s", violation, x.describe(&s))
	}
}
