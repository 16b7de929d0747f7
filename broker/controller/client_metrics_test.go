package controller

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/internal/telemetry"
)

// TestSubscriptionListEdits checks APPEND and SUBTRACT on the metrics list of a client metrics
// subscription. APPEND must not create duplicates.
func TestSubscriptionListEdits(t *testing.T) {
	for _, c := range []struct {
		op                     kmsg.IncrementalAlterConfigOp
		current, operand, want string
	}{
		{kmsg.IncrementalAlterConfigOpAppend, "a", "b,c", "a,b,c"},
		{kmsg.IncrementalAlterConfigOpAppend, "a,b", "b", "a,b"},
		{kmsg.IncrementalAlterConfigOpSubtract, "a,b,c", "b,d", "a,c"},
	} {
		got, rejected := editedSubscription(configEdit{name: telemetry.ConfigMetrics, op: c.op, value: &c.operand}, &c.current)
		if rejected != nil {
			t.Fatalf("%v %q on %q: %v", c.op, c.operand, c.current, rejected)
		}
		if *got != c.want {
			t.Errorf("%v %q on %q: got %q, want %q", c.op, c.operand, c.current, *got, c.want)
		}
	}
}
