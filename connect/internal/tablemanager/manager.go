package tablemanager

import (
	"context"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/connect/internal/herder"
	"github.com/moldau/moldau/connect/internal/tables"
	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/connect/worker"
	"github.com/moldau/moldau/internal/base/timeout"
	"github.com/moldau/moldau/internal/protocol/topictable"
)

const (
	// The leader reads the topics at pollInterval. In a large cluster, it pauses for pollPauseFactor times as long as
	// that takes, up to pollIntervalMax.
	pollInterval, pollIntervalMax = 3 * time.Second, time.Minute
	pollPauseFactor               = 50
	requestTimeout                = 30 * time.Second
	// failuresQuietMax is the number of consecutive failures that a restart of a broker can explain.
	failuresQuietMax = 5
)

// Manager manages the connectors of a Connect cluster's topic tables. It implements tables.Tasks.
// All exported fields except Catalog are required.
type Manager struct {
	Herder  *herder.Herder
	Catalog *tables.Catalog // nil if the tables are in an external catalog
	// Client has the identity of the tables' tasks.
	Client *kgo.Client

	failures      atomic.Int64             // consecutive
	nearRetention atomic.Pointer[[]string] // the topics at the last measurement
	measureAt     clock.Mono
}

// Run manages the connectors while this worker is the leader, until ctx is canceled.
func (m *Manager) Run(ctx context.Context) {
	on := m.Herder.Clock
	for pause := pollInterval / 3; on.Sleep(pause, ctx.Done()); {
		if _, isLeader := m.Herder.Leader(); !isLeader {
			m.failures.Store(0)
			continue
		}
		took, err := m.reconcile(ctx)
		pause = min(max(pollInterval, pollPauseFactor*took), pollIntervalMax)
		if err == nil {
			m.failures.Store(0)
		} else if m.failures.Add(1) == failuresQuietMax && ctx.Err() == nil {
			m.Herder.Logger.Warn("cannot manage the tables of topics", "error", err)
		}
	}
}

// reconcile changes the connectors that differ from their topics. It returns how long it has read the topics.
func (m *Manager) reconcile(ctx context.Context) (took time.Duration, err error) {
	h := m.Herder
	began := h.Clock.Mono()
	limited, cancel := timeout.Context(ctx, h.Clock, requestTimeout)
	defer cancel()
	c, err := m.observe(limited)
	if err != nil {
		return 0, err
	}
	took = h.Clock.Mono().Sub(began)
	changes := c.changes(m.managed())
	for _, name := range sdk.SortedKeys(changes) {
		if changes[name] == nil {
			h.Logger.Info("deleting the connector of a topic's table", "connector", name)
			err = h.Delete(ctx, name)
		} else {
			h.Logger.Info("configuring the connector of a topic's table", "connector", name)
			_, err = h.Put(ctx, name, changes[name], worker.Running)
		}
		if err != nil {
			return took, err
		}
	}
	if began < m.measureAt {
		return took, nil
	}
	m.measureAt = began.Add(measureInterval)
	near := m.findNearRetention(ctx, c.topics)
	m.nearRetention.Store(&near)
	return took, nil
}

// managed returns the configurations of the managed connectors.
func (m *Manager) managed() map[string]map[string]string {
	configs := m.Herder.Store.Configs()
	maps.DeleteFunc(configs, func(_ string, config map[string]string) bool { return !topictable.IsManaged(config) })
	return configs
}

// Topics implements tables.Tasks.
func (m *Manager) Topics() (topics []string) {
	for _, config := range m.managed() { //det:ok sorted below
		topics = append(topics, config["topics"])
	}
	slices.Sort(topics)
	return slices.Compact(topics)
}

func (m *Manager) connectorOf(topic string) string {
	return topictable.Connector(topic, m.Herder.GroupID)
}
