// Package usage reads the parts of a healthapi.Usage that nodes and services have in their metrics.
package usage

import (
	dto "github.com/prometheus/client_model/go"

	"github.com/moldau/moldau/internal/protocol/healthapi"
)

// AddMetrics adds the CPU time, the memory and the lag that a process's metrics contain.
func AddMetrics(u *healthapi.Usage, families []*dto.MetricFamily) {
	for _, family := range families {
		var to *float64
		switch family.GetName() {
		case "process_cpu_seconds_total":
			to = &u.CPUSeconds
		case "process_resident_memory_bytes":
			to = &u.MemoryBytes
		case "moldau_sql_query_lag_records", "moldau_connect_sink_lag_records":
			to = &u.LagRecords
		default:
			continue
		}
		for _, series := range family.GetMetric() {
			if value := series.GetGauge().GetValue() + series.GetCounter().GetValue(); value > 0 { // an unknown lag is negative or NaN
				*to += value
			}
		}
	}
}
