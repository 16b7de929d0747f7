package health

import (
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/moldau/moldau/internal/client/health/sampler"
	"github.com/moldau/moldau/internal/protocol/healthapi"
)

// A busy key keeps a healthy partition at its limit, so only a long stall is a finding.
func TestStalledOrderNamesItsBlocker(t *testing.T) {
	registry := prometheus.NewRegistry()
	gauge := func(name string) *prometheus.GaugeVec {
		g := prometheus.NewGaugeVec(prometheus.GaugeOpts{Name: name}, []string{"group", "topic", "partition"})
		registry.MustRegister(g)
		return g
	}
	stalled, offset := gauge("moldau_share_order_stalled_seconds"), gauge("moldau_share_order_blocking_offset")
	stalled.WithLabelValues("g", "t", "0").Set(1)
	offset.WithLabelValues("g", "t", "0").Set(7)
	stalled.WithLabelValues("g", "t", "1").Set(120)
	offset.WithLabelValues("g", "t", "1").Set(0)
	metrics := new(sampler.Sampler).Sample(registry, 0, 1<<20)
	findings := Evaluate(withReport(healthapi.Node{Metrics: metrics}), false).Findings
	want := "Share group g has received no new records from t-1 for " + Duration(120_000) +
		". The record at offset 0 blocks the partition."
	if len(findings) != 1 || findings[0].Cause != want || findings[0].Command != "moldau group describe --waiting g" {
		t.Errorf("got %+v, want %q", findings, want)
	}
}
