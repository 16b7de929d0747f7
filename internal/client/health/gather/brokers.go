package gather

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/client/health"
	"github.com/moldau/moldau/internal/client/kafkaclient/healthclient"
	"github.com/moldau/moldau/internal/protocol/healthapi"
	"github.com/moldau/moldau/internal/security/redact"
)

// headStart is how long one broker has to respond before the next one is tried too.
const headStart = 200 * time.Millisecond

// reconnecting repeats a failed request once, because an idle connection may have been closed.
type reconnecting struct{ broker *kgo.Broker }

func (r reconnecting) Request(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
	resp, err := r.broker.Request(ctx, req)
	if err != nil && ctx.Err() == nil {
		return r.broker.Request(ctx, req)
	}
	return resp, err
}

func ping(ctx context.Context, to kmsg.Requestor) (*kmsg.ApiVersionsResponse, error) {
	req := kmsg.NewPtrApiVersionsRequest()
	req.ClientSoftwareName, req.ClientSoftwareVersion = "moldau", "1"
	return req.RequestWith(ctx, to)
}

// findBrokers lists the brokers through the first one that responds. It does not cancel the slower
// requests, because that would close connections that the client's other users share.
func (g *gatherer) findBrokers(ctx context.Context) (err error) {
	type result struct {
		from    kmsg.Requestor
		brokers []health.Broker
		err     error
	}
	candidates := append(g.Client.SeedBrokers(), g.Client.DiscoveredBrokers()...)
	results, found := make(chan result, len(candidates)), make(chan struct{})
	defer close(found)
	for i, candidate := range candidates {
		go func() {
			if i > 0 && !g.Clock.Sleep(min(time.Duration(i)*headStart, g.Timeout), found) {
				return
			}
			r := result{from: reconnecting{candidate}}
			r.err = g.within(ctx, func(ctx context.Context) (err error) {
				r.brokers, err = listBrokers(ctx, r.from)
				return err
			})
			results <- r
		}()
	}
	for range candidates {
		r := <-results
		if r.err == nil {
			g.entry, g.facts.Brokers = r.from, r.brokers
			return nil
		}
		err = cmp.Or(err, r.err)
	}
	return err
}

func listBrokers(ctx context.Context, from kmsg.Requestor) (brokers []health.Broker, err error) {
	req := kmsg.NewPtrDescribeClusterRequest()
	req.IncludeFencedBrokers = true
	resp, err := req.RequestWith(ctx, from)
	if admin.IsUnsupported(err) {
		resp, err = brokersFromMetadata(ctx, from)
	}
	if err != nil {
		return nil, err
	}
	for _, b := range resp.Brokers {
		brokers = append(brokers, health.Broker{ID: b.NodeID, Address: net.JoinHostPort(b.Host, fmt.Sprint(b.Port)), Rack: *cmp.Or(b.Rack, new("")), Fenced: b.IsFenced})
	}
	slices.SortFunc(brokers, func(a, b health.Broker) int { return cmp.Compare(a.ID, b.ID) })
	return brokers, kerr.ErrorForCode(resp.ErrorCode)
}

// brokersFromMetadata replaces DescribeCluster for a cluster that does not support it.
func brokersFromMetadata(ctx context.Context, from kmsg.Requestor) (*kmsg.DescribeClusterResponse, error) {
	req := kmsg.NewPtrMetadataRequest()
	req.Topics = []kmsg.MetadataRequestTopic{}
	metadata, err := req.RequestWith(ctx, from)
	if err != nil {
		return nil, err
	}
	resp := kmsg.NewPtrDescribeClusterResponse()
	for _, b := range metadata.Brokers {
		resp.Brokers = append(resp.Brokers, kmsg.DescribeClusterResponseBroker{NodeID: b.NodeID, Host: b.Host, Port: b.Port, Rack: b.Rack})
	}
	return resp, nil
}

// broker gathers the facts of one broker through its advertised address.
func (g *gatherer) broker(ctx context.Context, b *health.Broker) {
	if b.Fenced {
		g.fenced(ctx, b)
		return
	}
	to := reconnecting{g.Client.Broker(int(b.ID))}
	err := g.within(ctx, func(ctx context.Context) error {
		_, err := ping(ctx, to)
		return err
	})
	if err != nil {
		b.Unreachable = admin.Cause(err).Error()
		return
	}
	g.privileged(ctx, "disks, the store, keys, certificates, lag and services", func(ctx context.Context) error {
		return healthclient.Send(ctx, to, healthapi.Request{Op: healthapi.OpReport}, &b.Report)
	})
	if b.Report != nil && b.Report.ID != b.ID {
		b.Unreachable = fmt.Sprintf("broker %d responds at that address", b.Report.ID)
		b.Report = nil
		return
	}
	if b.Report != nil {
		b.Host = b.Report.Host
	}
	g.step(ctx, "groups", func(ctx context.Context) error { return groups(ctx, to, b) })
	if g.Configs {
		g.privileged(ctx, "configurations", func(ctx context.Context) error { return g.configs(ctx, b) })
	}
	g.privileged(ctx, "log directories", func(ctx context.Context) error { return logDirs(ctx, to, b) })
}

func groups(ctx context.Context, to kmsg.Requestor, b *health.Broker) error {
	resp, err := kmsg.NewPtrListGroupsRequest().RequestWith(ctx, to)
	if err != nil {
		return err
	}
	for _, g := range resp.Groups {
		b.Groups = append(b.Groups, health.Group{Name: g.Group, ProtocolType: g.ProtocolType, State: g.GroupState})
	}
	return kerr.ErrorForCode(resp.ErrorCode)
}

func logDirs(ctx context.Context, to kmsg.Requestor, b *health.Broker) error {
	req := kmsg.NewPtrDescribeLogDirsRequest()
	req.Topics = []kmsg.DescribeLogDirsRequestTopic{} // no replicas
	resp, err := req.RequestWith(ctx, to)
	if err != nil {
		return err
	}
	for _, d := range resp.Dirs {
		b.Dirs = append(b.Dirs, admin.LogDir{Broker: b.ID, Path: d.Dir, Offline: d.ErrorCode != 0, TotalBytes: d.TotalBytes, UsableBytes: d.UsableBytes})
	}
	return kerr.ErrorForCode(resp.ErrorCode)
}

func (g *gatherer) configs(ctx context.Context, b *health.Broker) error {
	entries, err := g.admin.DescribeConfigs(ctx, admin.BrokerResource(b.ID))
	b.Configs = map[string]string{}
	for _, entry := range entries {
		if !entry.Sensitive && !redact.IsSecretName(entry.Name) {
			b.Configs[entry.Name] = redact.Text(*cmp.Or(entry.Value, new("")))
		}
	}
	return err
}
