package usage

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/console/watch"
	"github.com/moldau/moldau/internal/base/timeout"
	"github.com/moldau/moldau/internal/client/kafkaclient/healthclient"
	"github.com/moldau/moldau/internal/protocol/healthapi"
)

const (
	// intervalMin is the shortest time between two polls.
	intervalMin = time.Second
	// pollTimeout limits how long one broker delays the others' samples.
	pollTimeout = 3 * time.Second
	// unsupportedPause is the time between two requests to a broker that has no counters or denies them. A
	// denial is an entry in the audit log.
	unsupportedPause = time.Minute
	// rowsMax limits the rows of all clusters. A row takes up to about a kilobyte.
	rowsMax = 24_000
)

// Monitor polls the brokers of one cluster.
type Monitor struct {
	History

	client   *kgo.Client
	picture  func() *watch.Picture
	clock    clock.Clock
	interval time.Duration
	paused   map[int32]clock.Mono // when to ask a broker again
}

// New returns a Monitor. picture provides the brokers and the leaders.
func New(client *kgo.Client, picture func() *watch.Picture, clk clock.Clock, interval time.Duration) *Monitor {
	return &Monitor{client: client, picture: picture, clock: clk, interval: max(interval, intervalMin), paused: map[int32]clock.Mono{}}
}

// Run polls until ctx is done. The given number of clusters share the memory for history.
func (m *Monitor) Run(ctx context.Context, clusters int) {
	for ctx.Err() == nil {
		p, pause := m.picture(), m.interval
		if len(p.Nodes) == 0 {
			pause = intervalMin / 4 // the first snapshot is not complete yet
		} else {
			reports := m.poll(ctx, p.Nodes)
			m.Add(m.clock.Wall(), p, reports, rowsMax/clusters)
		}
		m.clock.Sleep(pause, ctx.Done())
	}
}

// poll returns the reports of the brokers that respond with counters, in the order of the nodes.
func (m *Monitor) poll(ctx context.Context, nodes []watch.Node) []healthapi.Node {
	ctx, cancel := timeout.Context(ctx, m.clock, pollTimeout)
	defer cancel()
	reports, errs := make([]healthapi.Node, len(nodes)), make([]error, len(nodes))
	now := m.clock.Mono()
	var all sync.WaitGroup
	for i, n := range nodes {
		if until, paused := m.paused[n.ID]; paused && now.Sub(until) < 0 {
			continue
		}
		if n.Down != "" {
			continue
		}
		all.Go(func() { errs[i] = m.request(ctx, n.ID, &reports[i]) })
	}
	all.Wait()
	for i, err := range errs {
		if errors.Is(err, healthapi.ErrUnsupported) || errors.Is(err, kerr.ClusterAuthorizationFailed) {
			m.paused[nodes[i].ID] = now.Add(unsupportedPause)
		}
	}
	return slices.DeleteFunc(reports, func(r healthapi.Node) bool { return r.Usage == nil || r.Usage.Broker == nil })
}

func (m *Monitor) request(ctx context.Context, id int32, report *healthapi.Node) error {
	err := healthclient.Send(ctx, m.client.Broker(int(id)), healthapi.Request{Op: healthapi.OpReport, UsageOnly: true}, report)
	if err != nil && !errors.Is(err, healthapi.ErrUnsupported) { // the broker may have a new address
		refresh := kmsg.NewPtrMetadataRequest()
		refresh.Topics = []kmsg.MetadataRequestTopic{}
		_, refreshErr := refresh.RequestWith(ctx, m.client)
		return errors.Join(err, refreshErr)
	}
	return err
}
