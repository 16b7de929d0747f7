package console

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/console/api"
	"github.com/moldau/moldau/internal/admin"
	"github.com/moldau/moldau/internal/security/redact"
	"github.com/moldau/moldau/serde"
	"github.com/moldau/moldau/service"
)

// locationTTL is how long the address of a service in a group's metadata is cached.
const locationTTL = 2 * time.Second

// attachServices connects a cluster to its Schema Registry, Connect worker, SQL server and balancer.
func attachServices(h *service.Host, c *api.Cluster) error {
	next := h.Among(&http.Transport{ResponseHeaderTimeout: 2 * serviceTimeout, MaxIdleConnsPerHost: 8, IdleConnTimeout: time.Minute})
	registry, connect := &peer{kind: "registry", setting: "schema.registry.url"}, &peer{kind: "connect", setting: "connect.url"}
	sql := &peer{kind: "sql", setting: "moldau.console.sql.url"}
	balancer := &peer{kind: "balancer", setting: "moldau.console.balancer.url"}
	for _, p := range []*peer{registry, connect, sql, balancer} {
		p.host, p.client, p.next = h, c.Client, next
		if err := p.configure(); err != nil {
			return err
		}
	}
	if _, managed := h.Sibling(balancer.kind); managed && !h.Settings.Given(balancer.setting) {
		balancer.configured = &url.URL{Scheme: "http", Host: balancer.kind} // RoundTrip substitutes the sibling's address
	}
	c.Balancer = balancer.proxy()
	if sql.configured != nil {
		c.SQL = pathTransport{sql}
	}
	if c.Registry, c.Connect = registry.proxy(), connect.proxy(); c.Registry == nil {
		return nil
	}
	client := &http.Client{Transport: schemaTransport{registry}, Timeout: serviceTimeout, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
	codecs, err := serde.NewRegistry(serde.Config{URL: registry.configured.String(), HTTP: client})
	if err != nil {
		return err
	}
	s := &schemas{registry: codecs, lifetime: h.Life, clock: h.Clock}
	c.DecoderOf, c.EncoderOf = s.decoder, s.encoder
	return nil
}

// peer is the transport to a Schema Registry, Connect or SQL server. Requests carry credentials, so
// they go only to an address that the operator, the node or the cluster has provided. Any program
// could be listening on the default port.
type peer struct {
	kind, setting string
	host          *service.Host
	client        *kgo.Client
	next          http.RoundTripper
	configured    *url.URL // the setting or its default; nil if the service is disabled
	located       atomic.Pointer[location]
}

type location struct {
	url   string
	until clock.Mono
}

func (p *peer) configure() (err error) {
	text := p.host.Settings.Text(p.setting)
	if text == "" {
		return nil
	}
	if p.configured, err = url.Parse(text); err != nil || p.configured.Host == "" || p.configured.Scheme != "http" && p.configured.Scheme != "https" {
		return fmt.Errorf("invalid value %q for setting %s: must be http://host:port", redact.URL(text), p.setting)
	}
	return nil
}

// local returns the URL of the service on this node or host, or "".
func (p *peer) local(ctx context.Context) string {
	if sibling, managed := p.host.Sibling(p.kind); managed {
		return sibling
	}
	if known := p.located.Load(); known != nil && p.host.Clock.Mono().Sub(known.until) < 0 {
		return known.url
	}
	found := admin.LocalService(ctx, p.client, p.host.Brokers, p.kind)
	if ctx.Err() == nil {
		p.located.Store(&location{found, p.host.Clock.Mono().Add(locationTTL)})
	}
	return found
}

// RoundTrip sends a request for the configured URL to the actual address of the service.
func (p *peer) RoundTrip(r *http.Request) (*http.Response, error) {
	if p.host.Settings.Given(p.setting) {
		return p.next.RoundTrip(r)
	}
	_, managed := p.host.Sibling(p.kind)
	if !managed && strings.EqualFold(p.host.Settings.Text("authentication.method"), "NONE") && r.Header.Get("Authorization") == "" {
		return p.next.RoundTrip(r) // the default address receives no secret
	}
	return p.sendTo(p.local(r.Context()), r)
}

func (p *peer) sendTo(address string, r *http.Request) (*http.Response, error) {
	to, err := url.Parse(address)
	if err != nil || address == "" {
		if r.Body != nil {
			_ = r.Body.Close() // a RoundTripper must close the body
		}
		return nil, errors.New("no running instance was found on the console's host: start one, or set " + p.setting)
	}
	r = r.Clone(r.Context())
	r.URL.Scheme, r.URL.Host, r.Host = to.Scheme, to.Host, ""
	return p.next.RoundTrip(r)
}

// proxy returns a reverse proxy to the service, or nil if the service is disabled.
func (p *peer) proxy() http.Handler {
	if p.configured == nil {
		return nil
	}
	return &httputil.ReverseProxy{
		Transport: p,
		Rewrite: func(r *httputil.ProxyRequest) {
			r.SetURL(p.configured)
			for _, name := range []string{"Origin", "Referer", "Cookie", "Sec-Fetch-Site", "Sec-Fetch-Mode", "Sec-Fetch-Dest"} {
				r.Out.Header.Del(name) // the console is the client here, not the browser
			}
		},
		ErrorHandler: func(w http.ResponseWriter, _ *http.Request, err error) {
			name := p.kind
			if p.host.Settings.Given(p.setting) {
				name = redact.URL(p.configured.String())
			}
			service.Refuse(w, http.StatusBadGateway, http.StatusBadGateway, fmt.Sprintf("cannot reach %s: %v", name, err))
		},
	}
}

// pathTransport sends requests whose URL has only a path and a query.
type pathTransport struct{ *peer }

func (t pathTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	to := t.configured.JoinPath("/", r.URL.Path)
	to.Path, to.RawQuery = "/"+strings.TrimPrefix(to.Path, "/"), r.URL.RawQuery
	r = r.Clone(r.Context())
	r.URL = to
	return t.peer.RoundTrip(r)
}

// schemaTransport adds credentials to the console's own requests for schemas, unless the registry's
// URL has some. A request on behalf of a caller has that caller's credentials. To decode records, the
// console uses its own password, but only with the registry of its node or host.
type schemaTransport struct{ *peer }

func (t schemaTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.Header.Get("Authorization") != "" {
		return t.peer.RoundTrip(r)
	}
	r = r.Clone(r.Context())
	header := service.CallerOf(r.Context()).Authorization()
	if user, password := t.host.Login(); user != "" && header == "" {
		local := t.local(r.Context())
		if local != "" && (!t.host.Settings.Given(t.setting) || local == t.configured.Scheme+"://"+t.configured.Host) {
			r.SetBasicAuth(user, password)
			return t.sendTo(local, r)
		}
	}
	if reader, ok := r.Context().Value(readerKey{}).(*service.Caller); ok {
		header = reader.Authorization()
	}
	if header != "" {
		r.Header.Set("Authorization", header)
	}
	return t.peer.RoundTrip(r)
}
