package mm2

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/moldau/moldau/internal/client/mirroring/mirrorinfo"
)

// collector exports the metrics of all flows.
type collector []*flow

// Describe describes nothing, which makes the collector unchecked: its series depend on the topics.
func (collector) Describe(chan<- *prometheus.Desc) {}

func (c collector) Collect(out chan<- prometheus.Metric) {
	for _, f := range c {
		emit := func(kind prometheus.ValueType, name, help string, value float64, labels ...string) {
			constant := prometheus.Labels{"flow": f.Name()}
			for i := 0; i < len(labels); i += 2 {
				constant[labels[i]] = labels[i+1]
			}
			out <- prometheus.MustNewConstMetric(prometheus.NewDesc("moldau_mirrormaker_"+name, help, nil, constant), kind, value)
		}
		const counter, gauge = prometheus.CounterValue, prometheus.GaugeValue
		emit(counter, "copied_records_total", "Records that this instance has committed in the target.", float64(f.records.Load()))
		emit(counter, "copied_bytes_total", "Bytes of batches that this instance has committed in the target.", float64(f.bytes.Load()))
		emit(counter, "accepted_losses_total", "Partitions that continued after a loss, as moldau.resume.topics allows.", float64(f.losses.Load()))
		if f.standby() {
			continue
		}
		report := f.status()
		emit(gauge, "problems", "Activities of the flow that are failing.", float64(len(report.Problems)))
		emit(gauge, "untranslated_offsets", "Group offsets for which no exact checkpoint exists.", float64(f.untranslated.Load()))
		states := map[mirrorinfo.State]int{}
		for _, t := range mirrorinfo.Merge([]mirrorinfo.Report{report}, report.TimeMs)[0].Topics {
			if t.State != mirrorinfo.Paused { // otherwise the lag has not been measured yet
				emit(gauge, "lag_records", "Offsets of the source that are not copied yet.", float64(t.Records), "topic", t.Topic)
				emit(gauge, "lag_seconds", "Time since the target had everything that the source had.", float64(t.Ms)/1000, "topic", t.Topic)
			}
			for _, p := range t.Partitions {
				states[p.State]++
			}
		}
		for _, state := range []mirrorinfo.State{mirrorinfo.Following, mirrorinfo.Retrying, mirrorinfo.Stopped} {
			emit(gauge, "partitions", "Partitions by state.", float64(states[state]), "state", string(state))
		}
	}
}
