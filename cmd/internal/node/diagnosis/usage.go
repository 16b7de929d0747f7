package diagnosis

import (
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"

	"github.com/moldau/moldau/internal/client/health/usage"
	"github.com/moldau/moldau/internal/protocol/healthapi"
)

// usage returns a report that has only the counters of the node and of the services that it knows.
func (h *Handler) usage() healthapi.Node {
	u := h.Node.Usage()
	u.StartMs, u.UptimeMs, u.Profiled = h.StartMs, h.Clock.Mono().Sub(h.Started).Milliseconds(), h.Profiler.KeepsHistory()
	process := prometheus.NewRegistry()
	process.MustRegister(collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	families, _ := process.Gather() // a missing metric leaves its figure at zero
	usage.AddMetrics(&u, families)
	services := append(h.Children(h.ID), h.roster.list(h.Clock.Mono())...)
	for i := range services {
		services[i].Metrics = healthapi.Metrics{}
	}
	return healthapi.Node{ID: h.ID, Usage: &u, Services: services}
}
