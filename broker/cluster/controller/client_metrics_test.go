package controller

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/policy/telemetry"
)

// TestSubscriptionListEdits checks APPEND and SUBTRACT on the metrics list of a client metrics
// subscription. APPEND must not create duplicates.
func TestSubscriptionListEdits(t *testing.T) {
	for _, c := range []struct {
		op                     kmsg.IncrementalAlterConfigOp
		current, operand, want string
	}{
		{kmsg.IncrementalAlterConfigOpAppend, "a", "b,c", "a,b,c"},
		{kmsg.IncrementalAlterConfigOpAppend, "a,b", "a,c,c", "a,b,c"},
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

// TestSubscriptionValidation checks the error codes for the configs of a subscription.
func TestSubscriptionValidation(t *testing.T) {
	r := metaimage.Resource{Type: metaimage.ResourceClientMetrics, Name: "all"}
	for edit, want := range map[string]kafka.ErrorCode{
		"metrics=org.apache.kafka.": kafka.ErrNone,
		"interval.ms=100":           kafka.ErrNone,
		"interval.ms=3600000":       kafka.ErrNone,
		"match=client_id=app.*":     kafka.ErrNone,
		"unknown=1":                 kafka.ErrInvalidRequest,
		"interval.ms=99":            kafka.ErrInvalidRequest,
		"interval.ms=3600001":       kafka.ErrInvalidRequest,
		"interval.ms=soon":          kafka.ErrInvalidConfig,
		"interval.ms+=100":          kafka.ErrInvalidConfig,
		"match=client_id":           kafka.ErrInvalidConfig,
		"match=unknown=a":           kafka.ErrInvalidConfig,
		"match=client_id=(":         kafka.ErrInvalidConfig,
	} {
		t.Run(edit, func(t *testing.T) {
			f := newFixture(t)
			if f.alter(want, r, edit); want == kafka.ErrNone {
				f.checkConfigs(r, edit)
			}
		})
	}
	newFixture(t).alter(kafka.ErrInvalidRequest, metaimage.Resource{Type: r.Type}, "interval.ms=100")
}
