package tablemanager

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/moldau/moldau/internal/httpclient/connectclient"
)

// Metrics returns the collector for the tables of the catalog. Only the leader reports on tables.
func (m *Manager) Metrics() prometheus.Collector { return collector{m} }

type collector struct{ *Manager }

// Describe implements prometheus.Collector. The collector is unchecked, so it describes nothing.
func (collector) Describe(chan<- *prometheus.Desc) {}

// Collect implements prometheus.Collector. It does not contact the cluster.
func (c collector) Collect(out chan<- prometheus.Metric) {
	emit := func(name, help string, value int64, labels prometheus.Labels) {
		desc := prometheus.NewDesc("moldau_connect_"+name, help, nil, labels)
		out <- prometheus.MustNewConstMetric(desc, prometheus.GaugeValue, float64(value))
	}
	emit("table_catalog", "1 for a worker that has a warehouse or an external catalog.", 1, nil)
	if _, isLeader := c.Herder.Leader(); !isLeader {
		return
	}
	emit("table_manager_failures", "Number of consecutive failures to update the connectors of topic tables.",
		c.failures.Load(), nil)
	var all []connectclient.Table
	if c.Catalog != nil {
		all = c.Catalog.Tables()
	}
	for _, t := range all {
		labels := prometheus.Labels{"table": t.Name}
		emit("table_rows", "Number of rows in a table of the built-in catalog.", t.Rows, labels)
		emit("table_data_files", "Number of data files in a table's current snapshot.", t.DataFiles, labels)
		emit("table_bytes", "Size of the files in a table's current snapshot.", t.Bytes, labels)
		emit("table_missing_offsets", "Number of offsets that were deleted before a topic's table received them.",
			t.MissingOffsets, labels)
	}
	if near := c.nearRetention.Load(); near != nil {
		for _, topic := range *near {
			emit("table_near_retention", "1 while a table lacks records that have used half of their retention.",
				1, prometheus.Labels{"connector": c.connectorOf(topic), "topic": topic})
		}
	}
}
