// Package monitor publishes the measurements of a worker's tasks: as Prometheus metrics, and as a
// short history for the console's charts. It also measures the lag of sink connectors.
//
// Each worker reports only the tasks that are assigned to it. The worker with a sink's first task
// reports the sink's lag, and the leader reports the states of connectors.
package monitor

import (
	"context"
	"sync"
	"time"

	"github.com/moldau/moldau/connect/internal/herder"
	"github.com/moldau/moldau/connect/worker"
)

// interval is the time between two samples.
const interval = 5 * time.Second

// Monitor observes one worker. It implements prometheus.Collector.
type Monitor struct {
	herder *herder.Herder

	mu      sync.Mutex
	lag     map[string]map[string]int64 // by connector and topic
	history history
}

// New returns a Monitor for the worker of a Herder.
func New(h *herder.Herder) *Monitor { return &Monitor{herder: h} }

// Run takes samples until ctx is canceled. All workers sample at the same wall-clock times, so that
// their histories can be merged.
func (m *Monitor) Run(ctx context.Context) {
	on, step := m.herder.Clock, interval.Milliseconds()
	for {
		at := (on.Wall()/step + 1) * step
		if !on.Sleep(time.Duration(at-on.Wall())*time.Millisecond, ctx.Done()) {
			return
		}
		stats, lag := m.tasks(), m.measureLag(ctx)
		m.mu.Lock()
		m.lag = lag
		m.history.add(at, stats, lag)
		m.mu.Unlock()
	}
}

// tasks returns the measurements of this worker's tasks, including the paused tasks.
func (m *Monitor) tasks() map[worker.TaskID]worker.Stats {
	stats := m.herder.Worker.Stats()
	for _, id := range m.herder.AssignedTasks() {
		c := m.herder.Connector(id.Connector)
		if _, running := stats[id]; !running && c != nil && c.Target == worker.Paused {
			stats[id] = worker.Stats{State: worker.Paused}
		}
	}
	return stats
}

// measureLag returns the lag of the sinks whose first task is assigned to this worker. It omits a
// sink whose lag is not available in time.
func (m *Monitor) measureLag(ctx context.Context) map[string]map[string]int64 {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	go func() {
		m.herder.Clock.Sleep(interval, ctx.Done())
		cancel()
	}()
	all := map[string]map[string]int64{}
	for _, id := range m.herder.AssignedTasks() {
		c := m.herder.Connector(id.Connector)
		if id.Task != 0 || c == nil {
			continue
		}
		if lag, err := m.herder.Worker.SinkLag(ctx, m.herder.Client, c.Config); err != nil {
			m.herder.Logger.Debug("cannot determine the lag", "connector", c.Name, "error", err)
		} else if lag != nil {
			all[c.Name] = lag
		}
	}
	return all
}

// History returns this worker's recent samples of a connector.
func (m *Monitor) History(connector string) Series {
	m.mu.Lock()
	defer m.mu.Unlock()
	out := Series{}
	out.Merge(m.history.series[connector])
	return out
}
