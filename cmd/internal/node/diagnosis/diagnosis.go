// Package diagnosis handles a node's health requests, which package healthapi defines. Between
// requests, it only maintains the master key.
package diagnosis

import (
	"encoding/json"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/moldau/moldau/broker"
	"github.com/moldau/moldau/broker/observe"
	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/cmd/internal/node/buildinfo"
	"github.com/moldau/moldau/internal/client/health"
	"github.com/moldau/moldau/internal/client/health/sampler"
	"github.com/moldau/moldau/internal/profiling"
	"github.com/moldau/moldau/internal/protocol/healthapi"
)

const (
	// A report waits up to lagWait for a measurement of consumer lag that is younger than lagFresh. It
	// does not use one that is older than lagStale.
	lagWait  = time.Second
	lagPoll  = 10 * time.Millisecond
	lagFresh = 15 * time.Second
	lagStale = time.Minute

	samplesBytesMax = 4 << 20
)

// Handler handles health requests. Set its fields before the node starts.
type Handler struct {
	ID       int32
	Node     *broker.Broker
	Source   observe.Source // must be safe for concurrent use
	More     []prometheus.Collector
	Children func(node int32) []healthapi.Service
	Profiler *profiling.Profiler // nil without continuous profiling
	HTTP     *healthapi.Endpoint
	FilesMax int
	Clock    clock.Clock
	// StartMs and Started are the start of the node on the wall clock and the monotonic clock.
	StartMs int64
	Started clock.Mono

	key     watchedKey
	roster  roster
	mu      sync.Mutex // guards sampler
	sampler sampler.Sampler
}

// Serve returns the JSON response to an authorized request.
func (h *Handler) Serve(r healthapi.Request) ([]byte, error) {
	var result any
	var err error
	switch {
	case r.Op == healthapi.OpReport && r.UsageOnly:
		result = h.usage()
	case r.Op == healthapi.OpProfile && r.Profile != nil:
		result, err = h.Profiler.Profile(*r.Profile)
	case r.Op == healthapi.OpReport:
		result = h.report()
	case r.Op == healthapi.OpAnnounce && r.Service != nil:
		err = h.roster.announce(*r.Service, h.Clock.Mono())
	case r.Op == healthapi.OpForget:
		result = h.roster.forget(r.Name, h.Clock.Mono())
	case r.Op == healthapi.OpFile:
		result, err = h.file(r.Name)
	default:
		err = fmt.Errorf("unknown health request %q", r.Op)
	}
	if err != nil {
		return nil, err
	}
	return json.Marshal(result)
}

func (h *Handler) report() healthapi.Node {
	for began := h.Clock.Mono(); !h.Node.LagMeasuredWithin(lagFresh) && h.Clock.Mono().Sub(began) < lagWait; {
		h.Clock.Sleep(lagPoll, nil)
	}
	lagUnknown := !h.Node.LagMeasuredWithin(lagStale)
	var host healthapi.Host
	metrics := h.registry(func(s *observe.Snapshot) { // most series describe traffic and healthy partitions
		host = s.Host
		s.Topics, s.Requests = nil, nil
		s.Partitions = slices.DeleteFunc(s.Partitions, func(p observe.Partition) bool {
			return !p.Leader || p.InSync >= p.MinInSync && p.OpenSeconds <= sampler.TransactionSeconds
		})
		if lagUnknown {
			s.Groups = nil
		}
	})
	keyKnown, keyErr := h.key.check(h.Clock)
	h.mu.Lock()
	defer h.mu.Unlock()
	report := healthapi.Node{
		ID: h.ID, Version: buildinfo.Read().Build(), FilesMax: h.FilesMax, Problems: h.Node.Troubles(), LagUnknown: lagUnknown, HTTP: h.HTTP,
		Metrics:  h.sampler.Sample(metrics, h.Clock.Mono(), samplesBytesMax),
		Services: append(h.Children(h.ID), h.roster.list(h.Clock.Mono())...),
	}
	report.Host = host // Sample has taken the snapshot
	if keyErr != nil {
		report.Problems = append(report.Problems, health.MasterKeyProblem+keyErr.Error())
	}
	if !keyKnown {
		report.Incomplete = "the key server has not responded yet"
	}
	return report
}

// registry returns the node's metrics, without those that trim removes.
func (h *Handler) registry(trim func(*observe.Snapshot)) *prometheus.Registry {
	registry := prometheus.NewRegistry()
	registry.MustRegister(observe.NewCollector(trimmed{h.Source, trim}, h.Clock))
	registry.MustRegister(h.More...)
	return registry
}

type trimmed struct {
	source observe.Source
	trim   func(*observe.Snapshot)
}

func (t trimmed) Snapshot(s *observe.Snapshot) {
	t.source.Snapshot(s)
	s.Clients = observe.ClientTelemetry{} // clients can put anything into their labels
	t.trim(s)
}
