package monitoring

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"net/url"
	"slices"
	"sync"
	"time"

	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/client/health/scrape"
	"github.com/moldau/moldau/internal/client/kafkaclient/healthclient"
	"github.com/moldau/moldau/internal/protocol/clusterlevel"
	"github.com/moldau/moldau/internal/protocol/healthapi"
)

// cluster is what the brokers report about the processes of their cluster.
type cluster struct {
	id    string
	nodes []member
}

// member is a broker or a controller.
type member struct {
	id     int32
	host   string         // the advertised host
	report healthapi.Node // the zero value if there is none
	why    string         // the reason why the report has no HTTP endpoint
}

// describe requests the report of each broker. It fails if no broker responds.
func describe(ctx context.Context, client *admin.Client, timeout time.Duration) (c cluster, err error) {
	if _, err := clusterlevel.Require(ctx, client.Kafka()); err != nil { // older brokers omit their HTTP endpoint
		return c, err
	}
	var brokers []admin.Broker
	if c.id, brokers, err = client.Registrations(ctx); err != nil {
		return c, err
	}
	c.nodes = make([]member, len(brokers))
	errs := make([]error, len(brokers))
	var all sync.WaitGroup
	for i, b := range brokers {
		all.Go(func() {
			ctx, cancel := context.WithTimeout(ctx, timeout)
			defer cancel()
			m := &c.nodes[i]
			*m = member{id: b.ID, host: b.Host}
			errs[i] = healthclient.Send(ctx, client.Kafka().Broker(int(b.ID)), healthapi.Request{Op: healthapi.OpReport}, &m.report)
			if errs[i] != nil {
				m.why = "does not respond, so its services are missing"
			}
		})
	}
	all.Wait()
	if len(errs) > 0 && !slices.Contains(errs, nil) {
		return c, fmt.Errorf("request the report of broker %d: %w", brokers[0].ID, errs[0])
	}
	quorum, err := client.DescribeQuorum(ctx)
	if err != nil {
		return c, fmt.Errorf("list the controllers: %w", err)
	}
	for _, r := range slices.Concat(quorum.Voters, quorum.Observers) {
		host, _, err := net.SplitHostPort(r.Endpoint)
		if err == nil && !slices.ContainsFunc(c.nodes, func(m member) bool { return m.id == r.ReplicaID }) {
			c.nodes = append(c.nodes, member{id: r.ReplicaID, host: host, why: "is only a controller"})
		}
	}
	return c, nil
}

// withoutHTTP returns the nodes whose HTTP server is disabled.
func (c cluster) withoutHTTP() (ids []int32) {
	for _, m := range c.nodes {
		if m.report.HTTP != nil && m.report.HTTP.Address == "" {
			ids = append(ids, m.id)
		}
	}
	return ids
}

// targets returns the nodes, and then the services by kind.
func (c cluster) targets() []scrape.Target {
	var nodes, services []scrape.Target
	newest := map[[2]string]healthapi.Service{} // the instances that no node runs, by kind and URL
	for _, m := range c.nodes {
		if t, ok := c.nodeTarget(m); ok {
			nodes = append(nodes, t)
		}
		for _, s := range m.report.Services {
			key := [2]string{s.Kind, s.URL}
			if known, ok := newest[key]; s.Node == nil && (!ok || s.AgeMs < known.AgeMs) {
				newest[key] = s
			}
			if t, ok := serviceTarget(s); ok && s.Node != nil {
				services = append(services, m.noteLoopback(t, "the service's listeners"))
			}
		}
	}
	for _, s := range newest { //det:ok sorted below
		if t, ok := serviceTarget(s); ok && !s.Stopped {
			services = append(services, t)
		}
	}
	slices.SortStableFunc(services, func(a, b scrape.Target) int {
		return cmp.Or(cmp.Compare(a.Kind, b.Kind), cmp.Compare(a.Address, b.Address))
	})
	var all []scrape.Target
	for _, t := range slices.Concat(nodes, services) { // Prometheus would scrape a duplicate only once
		if !slices.ContainsFunc(all, func(o scrape.Target) bool { return o.Kind == t.Kind && o.Address == t.Address }) {
			all = append(all, t)
		}
	}
	return all
}

// nodeTarget returns the target of a node. A node without a report is assumed to resemble the first
// broker that has one, because a missing target could never raise an alert.
func (c cluster) nodeTarget(m member) (t scrape.Target, ok bool) {
	e := m.report.HTTP
	if e == nil {
		e = &healthapi.Endpoint{Address: ":9644"}
		if i := slices.IndexFunc(c.nodes, func(o member) bool { return o.report.HTTP != nil && o.report.HTTP.Address != "" }); i >= 0 {
			e = c.nodes[i].report.HTTP
		}
		t.Note = fmt.Sprintf("the port, scheme and authentication are assumed, because node %d %s", m.id, m.why)
	}
	host, port, err := net.SplitHostPort(e.Address)
	if err != nil {
		return t, false
	}
	// The certificate names the advertised host, and not the address to which that host resolves.
	if m.report.HTTP == nil || host == "" || net.ParseIP(host).IsUnspecified() || admin.IsLoopback(host) == admin.IsLoopback(m.host) && e.TLS {
		host = m.host
	}
	t.Kind, t.Address, t.TLS, t.Auth = scrape.Node, net.JoinHostPort(host, port), e.TLS, e.Auth
	return m.noteLoopback(t, "moldau.http.listen"), true
}

// noteLoopback adds a note if a target is on loopback although its node serves other hosts.
func (m member) noteLoopback(t scrape.Target, property string) scrape.Target {
	if host, _, _ := net.SplitHostPort(t.Address); admin.IsLoopback(host) && !admin.IsLoopback(m.host) {
		t.Note = fmt.Sprintf("only the host of node %d can reach it; change %s on each node", m.id, property)
	}
	return t
}

// serviceTarget returns the target of a service. Every user who may describe the cluster can announce a
// service, and Prometheus would send its credentials to that address. Such a target therefore has a note.
func serviceTarget(s healthapi.Service) (t scrape.Target, ok bool) {
	u, err := url.Parse(s.URL)
	if err != nil || u.Port() == "" || !slices.Contains(scrape.Services(), s.Kind) {
		return t, false
	}
	t = scrape.Target{Kind: s.Kind, Address: u.Host, TLS: u.Scheme == "https", Auth: s.ScrapeAuth}
	if !s.Trusted && t.Auth != scrape.Open && t.Auth != "" {
		t.Note = "it will receive credentials, and only " + s.Principal + " has announced it"
	}
	return t, true
}
