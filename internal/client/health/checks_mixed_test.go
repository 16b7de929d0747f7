package health

import (
	"slices"
	"strings"
	"testing"

	"github.com/moldau/moldau/internal/protocol/healthapi"
)

func TestMixedClusterHasStageAndNextStep(t *testing.T) {
	for _, c := range []struct {
		mixed       healthapi.Mixed
		isr         []int32
		check, want string
	}{
		{healthapi.Mixed{Brokers: 2, KafkaBrokers: []int32{2}}, []int32{1, 2}, "mixed-cluster", "stop broker 2"},
		{healthapi.Mixed{Brokers: 2, KafkaBrokers: []int32{2}}, []int32{1}, "mixed-cluster",
			"wait until all replicas are in sync"},
		{healthapi.Mixed{Brokers: 2}, []int32{1, 2}, "mixed-cluster", "stop all controllers"},
		{healthapi.Mixed{Brokers: 2, Held: []string{"t"}}, []int32{1}, "leadership-held", "Start all brokers"},
	} {
		f := withReport(healthapi.Node{})
		f.Brokers[0].Host.Mixed = &c.mixed
		f.Topics[0].Partitions = []Partition{{Leader: 1, Replicas: []int32{1, 2}, ISR: c.isr}}
		findings := Evaluate(f, true).Findings
		if !slices.ContainsFunc(findings, func(f Finding) bool {
			return f.Check == c.check && strings.Contains(f.Remedy, c.want)
		}) {
			t.Errorf("%+v with the ISR %v: %+v", c.mixed, c.isr, findings)
		}
	}
}

func TestUnfinalizedSwitchHasNextStep(t *testing.T) {
	f := withReport(healthapi.Node{})
	f.Brokers[0].Host.Unfinalized = true
	findings := Evaluate(f, true).Findings
	if !slices.ContainsFunc(findings, func(f Finding) bool { return strings.Contains(f.Remedy, "cluster finalize") }) {
		t.Errorf("%+v", findings)
	}
}
