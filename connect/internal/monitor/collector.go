package monitor

import (
	"strconv"
	"strings"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/connect/worker"
)

// Describe implements prometheus.Collector. The collector is unchecked, so it describes nothing.
func (m *Monitor) Describe(chan<- *prometheus.Desc) {}

// Collect implements prometheus.Collector. It does not contact the cluster.
func (m *Monitor) Collect(out chan<- prometheus.Metric) {
	for id, s := range m.tasks() { //det:ok the registry sorts the metrics
		emitter{out, []string{"connector", id.Connector, "task", strconv.Itoa(id.Task)}}.task(s)
	}
	if _, leads := m.herder.Leader(); leads {
		for name := range m.herder.Connectors() { //det:ok the registry sorts the metrics
			emitter{out, []string{"connector", name}}.states("connector_status", "1 for the current state of a connector, and 0 for the other states.",
				m.herder.ConnectorStatus(name).State, worker.Stopped)
		}
	}
	m.mu.Lock()
	lag := m.lag // replaced, but never modified
	m.mu.Unlock()
	for name, topics := range lag { //det:ok the registry sorts the metrics
		for topic, records := range topics { //det:ok the registry sorts the metrics
			emitter{out, []string{"connector", name}}.emit("sink_lag_records", "Number of offsets in a topic that the sink has not committed.", float64(records), "topic", topic)
		}
	}
}

// emitter sends metrics that have common labels.
type emitter struct {
	out    chan<- prometheus.Metric
	labels []string // alternating names and values
}

func (e emitter) task(s worker.Stats) {
	e.states("task_status", "1 for the current state of a task, and 0 for the other states.", s.State, worker.Restarting)
	e.emit("task_retrying", "1 while a task has been retrying a call for more than five seconds.", oneIf(s.Retrying))
	e.emit("task_stalled", "1 while a task makes no progress although it has not failed.", oneIf(s.Stalled))
	e.emit("task_problems", "Number of problems that a running task reports in its status.", float64(s.Problems))
	e.emit("task_failures_total", "Number of times that a task has failed.", float64(s.Failures))
	e.emit("retries_total", "Number of operations that a task has repeated after a transient error.", float64(s.Retries))
	e.emit("dead_letters_total", "Number of records that a task has stored in the dead letter queue.", float64(s.DeadLetters))
	e.emit("dead_letter_failures_total", "Number of failed writes to the dead letter queue.", float64(s.DeadLetterFailures))
	for reason, records := range s.Skipped {
		e.emit("skipped_records_total", "Number of records that a task has dropped without a dead letter.", float64(records), "reason", worker.SkipReason(reason).String())
	}
	for gauge, help := range map[sdk.Gauge]string{ //det:ok the registry sorts the metrics
		sdk.SourceLag:      "Time between a change in the source system and the moment at which the task read it.",
		sdk.SourceLagBytes: "Number of bytes in the source system that the task has not read.",
		sdk.RetainedWAL:    "Number of bytes of write-ahead log that the task's replication slot retains.",
	} {
		if value, ok := s.Gauges[gauge]; ok {
			e.emit(string(gauge), help, value)
		}
	}
}

// states sends one series for each common state and for the state extra.
func (e emitter) states(name, help string, current, extra worker.State) {
	for _, state := range []worker.State{worker.Unassigned, worker.Running, worker.Paused, worker.Failed, extra} {
		e.emit(name, help, oneIf(state == current), "status", strings.ToLower(string(state)))
	}
}

// emit sends one metric. A name that ends with _total is a counter.
func (e emitter) emit(name, help string, value float64, labels ...string) {
	kind, all := prometheus.GaugeValue, prometheus.Labels{}
	if strings.HasSuffix(name, "_total") {
		kind = prometheus.CounterValue
	}
	for labels = append(labels, e.labels...); len(labels) > 0; labels = labels[2:] {
		all[labels[0]] = strings.ToValidUTF8(labels[1], "?")
	}
	e.out <- prometheus.MustNewConstMetric(prometheus.NewDesc("moldau_connect_"+name, help, nil, all), kind, value)
}
