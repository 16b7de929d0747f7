package node

import (
	"errors"
	"log/slog"
	"slices"
	"sync/atomic"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/moldau/moldau/broker"
	"github.com/moldau/moldau/broker/event"
	"github.com/moldau/moldau/cmd/internal/node/systemd"
)

// startWatch is an event sink that records what systemd and Prometheus must know about a node's start.
type startWatch struct {
	next    event.Sink
	waiting atomic.Pointer[broker.WaitingForControllers] // the latest event
	unclean atomic.Bool
}

// Emit implements event.Sink.
func (s *startWatch) Emit(e event.Event) {
	if waiting, ok := e.(broker.WaitingForControllers); ok {
		s.waiting.Store(&waiting)
	}
	if e.Kind() == "log-directory-recovered" {
		has := func(a slog.Attr) bool { return slices.ContainsFunc(e.Attrs(), a.Equal) }
		if has(slog.Bool("clean", false)) && !has(slog.Int("partitions", 0)) { // a new directory is not clean either
			s.unclean.Store(true)
		}
	}
	s.next.Emit(e)
}

// progress returns the state of the node's start.
func (s *startWatch) progress(node *broker.Broker) systemd.Progress {
	select {
	case <-node.Ready():
	default:
		if waiting := s.waiting.Load(); waiting != nil {
			return systemd.Progress{Pending: errors.New("waiting for " + waiting.Reason), Forming: waiting.NoCluster}
		}
	}
	return systemd.Progress{Pending: node.Synced()}
}

func (s *startWatch) metric() prometheus.Collector {
	return prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "moldau_unclean_start", Help: "1 if the broker's previous process ended without a clean shutdown."}, func() float64 {
		if s.unclean.Load() {
			return 1
		}
		return 0
	})
}
