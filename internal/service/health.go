package service

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/base/timeout"
	"github.com/moldau/moldau/internal/client/health/sampler"
	"github.com/moldau/moldau/internal/client/health/usage"
	"github.com/moldau/moldau/internal/client/kafkaclient/healthclient"
	"github.com/moldau/moldau/internal/protocol/clusterlevel"
	"github.com/moldau/moldau/internal/protocol/healthapi"
)

const (
	// announceTimeout limits the delivery of one health report.
	announceTimeout = 2 * time.Second
	// rejectedPause is the time between two reports to a cluster that denies or ignores them.
	rejectedPause = time.Minute
)

// reportHealth reports the service's health periodically (ADR 0099). The returned function ends the
// reports. After a deliberate stop it sends a last report, so that the instance does not count as down.
func (h *Host) reportHealth(metrics prometheus.Gatherer) (stop func(deliberate bool), err error) {
	send := h.edges.ReportToParent
	if send == nil && !h.edges.ReportToCluster {
		return func(bool) {}, nil
	}
	if send == nil {
		client, err := h.Client(kgo.WithLogger(kgo.BasicLogger(nil, kgo.LogLevelNone, nil))) // the service's other clients log outages
		if err != nil {
			return nil, err
		}
		send = (&announcer{host: h, client: client}).send
	}
	ctx, cancel := context.WithCancel(h.Life)
	started, group := h.Clock.Mono(), ""
	if h.def.GroupSetting != "" {
		group = h.Settings.Text(h.def.GroupSetting)
	}
	var running sync.WaitGroup
	running.Go(func() {
		var series sampler.Sampler
		h.Clock.Sleep(healthapi.Interval, h.firstReady)
		for ctx.Err() == nil {
			now := h.Clock.Mono()
			families, err := metrics.Gather()
			gathered := prometheus.GathererFunc(func() ([]*dto.MetricFamily, error) { return families, err })
			used := h.counters.usage()
			used.StartMs, used.UptimeMs = h.startMs, now.Sub(started).Milliseconds()
			used.Profiled = h.edges.Profiler != nil && h.edges.Profiler.KeepsHistory()
			usage.AddMetrics(used, families)
			send(healthapi.Service{
				Kind: h.def.Name, URL: h.URL, Group: group, UptimeMs: now.Sub(started).Milliseconds(), Unready: h.httpServer.state(), ScrapeAuth: h.httpServer.metrics.auth(),
				Metrics: series.Sample(gathered, now, healthapi.RequestBytesMax/2), Usage: used,
				Masks: h.reportedMasks(), Level: clusterlevel.Newest,
			})
			h.Clock.Sleep(healthapi.Interval, ctx.Done())
		}
	})
	return func(deliberate bool) {
		cancel()
		h.once.Do(func() { close(h.firstReady) })
		running.Wait()
		if deliberate {
			send(healthapi.Service{Kind: h.def.Name, URL: h.URL, Stopped: true})
		}
	}, nil
}

// ReportMasks sets the masks in the following health reports.
func (h *Host) ReportMasks(masks []healthapi.Mask) { h.masks.Store(&masks) }

func (h *Host) reportedMasks() []healthapi.Mask {
	if masks := h.masks.Load(); masks != nil {
		return *masks
	}
	return nil
}

// announcer sends health reports to all brokers.
type announcer struct {
	host     *Host
	client   *kgo.Client
	rejected *clock.Mono // when the cluster last denied or ignored a report
}

func (a *announcer) send(report healthapi.Service) {
	h := a.host
	now := h.Clock.Mono()
	if a.rejected != nil && now.Sub(*a.rejected) < rejectedPause {
		return
	}
	ctx, cancel := timeout.Context(h.Life, h.Clock, announceTimeout)
	defer cancel()
	brokers := a.client.DiscoveredBrokers()
	if len(brokers) == 0 {
		brokers = a.client.SeedBrokers()
	}
	errs := make([]error, len(brokers))
	var all sync.WaitGroup
	for i, b := range brokers {
		all.Go(func() {
			errs[i] = healthclient.Send(ctx, b, healthapi.Request{Op: healthapi.OpAnnounce, Service: &report}, new(any))
		})
	}
	var refreshErr error
	if !report.Stopped {
		refresh := kmsg.NewPtrMetadataRequest() // finds the brokers for the next report
		refresh.Topics = []kmsg.MetadataRequestTopic{}
		_, refreshErr = refresh.RequestWith(ctx, a.client)
	}
	all.Wait()
	err := errors.Join(errs...)
	switch {
	case slices.Contains(errs, nil):
		a.rejected = nil
	case errors.Is(err, kerr.ClusterAuthorizationFailed):
		if a.rejected == nil {
			h.Logger.Warn("cannot report the service's health: its user needs the Describe permission on the cluster")
		}
		a.rejected = &now
	case errors.Is(err, healthapi.ErrUnsupported):
		a.rejected = &now
	default:
		h.Logger.Debug("cannot report the service's health", "error", errors.Join(err, refreshErr))
	}
}
