package engine

import (
	"slices"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/moldau/moldau/internal/client/mirroring/mirrorinfo"
)

// collector exposes the status of an instance's partitions.
type collector struct {
	engine                                        *Engine
	records, seconds, partitions, bytes, problems *prometheus.Desc
}

func newCollector(e *Engine) *collector {
	desc := func(name, help string, labels ...string) *prometheus.Desc {
		return prometheus.NewDesc(name, help, labels, prometheus.Labels{"mirror": e.settings.Name})
	}
	return &collector{
		engine:     e,
		records:    desc("moldau_mirror_lag_records", "Number of offsets that the source has and the mirror topic does not, in this instance's partitions.", "topic"),
		seconds:    desc("moldau_mirror_lag_seconds", "Longest time since one of this instance's partitions had everything that its source had.", "topic"),
		partitions: desc("moldau_mirror_partitions", "Number of this instance's partitions in each state.", "topic", "state"),
		bytes:      desc("moldau_mirror_copied_bytes_total", "Size of the batches that this instance has copied."),
		problems:   desc("moldau_mirror_problems", "Number of topics, configurations, group offsets and ACLs that cannot be copied, and of warnings."),
	}
}

// Describe implements prometheus.Collector.
func (c *collector) Describe(out chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{c.records, c.seconds, c.partitions, c.bytes, c.problems} {
		out <- d
	}
}

// Collect implements prometheus.Collector.
func (c *collector) Collect(out chan<- prometheus.Metric) {
	gauge := func(d *prometheus.Desc, value float64, labels ...string) {
		out <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, value, labels...)
	}
	out <- prometheus.MustNewConstMetric(c.bytes, prometheus.CounterValue, float64(c.engine.copier.CopiedBytes()))
	r := c.engine.status()
	if r == nil {
		r = &mirrorinfo.Report{}
	}
	gauge(c.problems, float64(len(r.Problems)))
	seen := map[string]bool{}
	for _, t := range slices.Concat(r.Uncopied, r.Topics) {
		if seen[t.Topic] {
			continue
		}
		seen[t.Topic] = true
		var records, ms int64
		count := map[mirrorinfo.State]int{}
		for _, p := range t.Partitions {
			records, ms = records+p.Records, max(ms, p.Ms)
			count[p.State]++
		}
		gauge(c.records, float64(records), t.Topic)
		gauge(c.seconds, float64(ms)/1000, t.Topic)
		for _, state := range []mirrorinfo.State{mirrorinfo.Following, mirrorinfo.Paused, mirrorinfo.Retrying, mirrorinfo.Stopped, mirrorinfo.Promoted} {
			gauge(c.partitions, float64(count[state]), t.Topic, string(state))
		}
	}
}
