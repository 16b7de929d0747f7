package watch

import "github.com/prometheus/client_golang/prometheus"

// groupsMeasured limits the cardinality of the metrics. Only the groups with the largest lag are
// exported.
const groupsMeasured = 5000

// Collector exports consumer group lag to Prometheus.
type Collector struct {
	watcher              *Watcher
	lag, behind, members *prometheus.Desc
}

// NewCollector returns a Collector for the groups of a watcher's cluster.
func NewCollector(cluster string, w *Watcher) *Collector {
	desc := func(name, help string) *prometheus.Desc {
		return prometheus.NewDesc(name, help, []string{"group"}, prometheus.Labels{"cluster": cluster})
	}
	return &Collector{
		w, desc("moldau_group_lag_records", "Number of records that the consumer group has not consumed."),
		desc("moldau_group_behind_seconds", "Age of the oldest record that the consumer group has not consumed."), desc("moldau_group_members", "Number of members in the consumer group."),
	}
}

// Describe implements prometheus.Collector.
func (c *Collector) Describe(out chan<- *prometheus.Desc) {
	out <- c.lag
	out <- c.behind
	out <- c.members
}

// Collect implements prometheus.Collector.
func (c *Collector) Collect(out chan<- prometheus.Metric) {
	p := c.watcher.Picture()
	if p.Counting {
		return // the lag is not known yet
	}
	for _, g := range furthest(p.Groups, groupsMeasured) {
		send := func(d *prometheus.Desc, v float64) {
			out <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, v, g.Name)
		}
		var lag int64
		for o := range g.Offsets.All() {
			if o.Committed >= 0 { // as in the brokers' metric of the same name
				lag += o.Lag
			}
		}
		send(c.lag, float64(lag))
		send(c.behind, float64(g.Behind.Ms)/1000)
		send(c.members, float64(len(g.Members)))
	}
}
