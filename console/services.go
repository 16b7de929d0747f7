package console

import (
	"cmp"
	"context"
	"net/http"
	"net/http/httputil"
	"slices"
	"strings"

	"github.com/moldau/moldau/console/api"
	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/httpclient"
	"github.com/moldau/moldau/internal/httpclient/sibling"
	"github.com/moldau/moldau/internal/service"
	"github.com/moldau/moldau/serde"
)

// urlSettings are the settings that name services to which the console forwards its callers' credentials.
var urlSettings = [...]string{"schema.registry.url", "connect.url", "moldau.console.sql.url", "moldau.console.balancer.url"}

// attachServices connects a cluster to its Schema Registry, Connect worker, SQL server and balancer.
func attachServices(h *service.Host, c *api.Cluster) error {
	registry, registryErr := findService(h, c, "registry", "schema.registry.url")
	connect, connectErr := findService(h, c, "connect", "connect.url")
	sql, sqlErr := findService(h, c, "sql", "moldau.console.sql.url")
	balancer, balancerErr := findService(h, c, "balancer", "moldau.console.balancer.url")
	if err := cmp.Or(registryErr, connectErr, sqlErr, balancerErr); err != nil {
		return err
	}
	c.Registry, c.Connect, c.Balancer = proxyTo(registry), proxyTo(connect), proxyTo(balancer)
	c.Services = h.Among(httpclient.NewBase())
	c.IsSibling = func(kind, url string) bool {
		own, _ := h.Sibling(kind)
		return url == h.URL || url == own || slices.ContainsFunc(urlSettings[:], func(name string) bool { return h.Settings.Given(name) && h.Settings.Text(name) == url })
	}
	if connect != nil {
		c.Worker = connect
	}
	if sql != nil {
		c.SQL = sql
	}
	if registry == nil {
		return nil
	}
	client := httpclient.Over(schemaTransport{registry}, serviceTimeout)
	codecs, err := serde.NewRegistry(serde.Config{URL: "http://registry", HTTP: client, IgnoreRules: h.Settings.Bool(serde.IgnoreRulesProperty)}) // the transport replaces the address
	if err != nil {
		return err
	}
	s := &schemas{registry: codecs, lifetime: h.Life, clock: h.Clock}
	c.DecoderOf, c.EncoderOf, c.SchemaOf = s.decoder, s.encoder, s.version
	c.LatestVersionOf = s.latestVersion
	c.RewriterOf = s.rewriter
	return nil
}

// findService returns the transport to a service, or nil if the service is disabled.
func findService(h *service.Host, c *api.Cluster, kind, setting string) (*sibling.Service, error) {
	address, given := h.Settings.Text(setting), h.Settings.Given(setting)
	_, managed := h.Sibling(kind)
	if address == "" && (given || !managed) {
		return nil, nil
	}
	base := httpclient.NewBase()
	base.ResponseHeaderTimeout = 2 * serviceTimeout
	config := sibling.Config{
		Kind: kind, Setting: setting, Host: h, Clock: h.Clock, Transport: h.Among(base),
		Discover: func(ctx context.Context) string { return admin.LocalService(ctx, c.Client, h.Brokers, kind) },
	}
	if given {
		config.URL = address
	} else if strings.EqualFold(h.Settings.Text("authentication.method"), "NONE") {
		config.AnonymousURL = address
	}
	return sibling.New(config)
}

// proxyTo returns a reverse proxy to a service, or nil if the service is disabled.
func proxyTo(s *sibling.Service) http.Handler {
	if s == nil {
		return nil
	}
	return &httputil.ReverseProxy{
		Transport: s,
		Rewrite: func(r *httputil.ProxyRequest) {
			for _, name := range []string{"Origin", "Referer", "Cookie", "Sec-Fetch-Site", "Sec-Fetch-Mode", "Sec-Fetch-Dest"} {
				r.Out.Header.Del(name) // the console is the client here, not the browser
			}
		},
		ErrorHandler: func(w http.ResponseWriter, r *http.Request, err error) {
			err = api.OrOutage(r.Context(), err)
			service.Refuse(w, http.StatusBadGateway, http.StatusBadGateway, api.Unreachable(s, err))
		},
	}
}

// schemaTransport adds credentials to the console's own requests for schemas. A request on behalf of
// a caller has that caller's credentials. To decode records, the console uses its own password, or
// the reader's credentials if the registry must not receive that password.
type schemaTransport struct{ registry *sibling.Service }

func (t schemaTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	caller := service.CallerOf(r.Context())
	reader, _ := r.Context().Value(readerKey{}).(*service.Caller)
	return t.registry.Send(r, sibling.Identity{Caller: caller.Authorization(), Own: true, Fallback: reader.Authorization()})
}
