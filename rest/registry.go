package rest

import (
	"cmp"
	"context"
	"crypto/tls"
	"encoding/base64"
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/httpclient"
	"github.com/moldau/moldau/internal/httpclient/sibling"
	"github.com/moldau/moldau/internal/security/tlshost"
	"github.com/moldau/moldau/internal/service"
	"github.com/moldau/moldau/rest/internal/formats"
	"github.com/moldau/moldau/secure"
	"github.com/moldau/moldau/serde"
)

const (
	registryPrefix  = "schema.registry."
	registryTimeout = 10 * time.Second
)

// registryTLSSettings returns the TLS settings that the registry's prefix can have.
func registryTLSSettings() []string {
	return []string{
		"ssl.truststore.location", "ssl.truststore.password", "ssl.truststore.type",
		"ssl.keystore.location", "ssl.keystore.password", "ssl.keystore.type", "ssl.key.password",
	}
}

func newRegistry(h *service.Host, client *kgo.Client) (*formats.Registry, error) {
	s := h.Settings
	transport, err := registryConnections(h)
	if err != nil {
		return nil, err
	}
	config := sibling.Config{
		Kind: "registry", Setting: "schema.registry.url", Host: h, Clock: h.Clock, Transport: transport,
		Discover: func(ctx context.Context) string { return admin.LocalService(ctx, client, h.Brokers, "registry") },
	}
	if login := cmp.Or(s.Text("schema.registry.basic.auth.user.info"), s.Text("basic.auth.user.info")); login != "" {
		config.Authorization = "Basic " + base64.StdEncoding.EncodeToString([]byte(login))
	}
	addresses := s.List("schema.registry.url")
	if len(addresses) == 0 {
		addresses = []string{""}
	}
	failover := &registryTransport{}
	for _, address := range addresses {
		config.URL = address
		instance, err := sibling.New(config)
		if err != nil {
			return nil, err
		}
		failover.instances = append(failover.instances, instance)
	}
	return formats.NewRegistry(formats.Config{
		Clock: h.Clock, HTTP: httpclient.Over(failover, registryTimeout), CheckSubject: s.Bool("moldau.rest.subject.check"),
		IgnoreRules: s.Bool(serde.IgnoreRulesProperty),
		SharedLogin: config.Authorization != "" || s.Given("schema.registry.ssl.keystore.location") || strings.Contains(strings.Join(addresses, ""), "@"),
		KeyStrategy: strategyOf(s.Text("key.subject.name.strategy")), ValueStrategy: strategyOf(s.Text("value.subject.name.strategy")),
	})
}

// registryConnections returns a transport with the registry's own TLS settings, or else with those of the service.
func registryConnections(h *service.Host) (http.RoundTripper, error) {
	given := map[string]string{}
	for _, name := range registryTLSSettings() {
		if h.Settings.Given(registryPrefix + name) {
			given[name] = h.Settings.Text(registryPrefix + name)
		}
	}
	if len(given) == 0 {
		return h.Among(httpclient.NewBase()), nil
	}
	keys, err := secure.Source{Read: h.ReadFile, Get: func(name string) (string, bool) {
		value, ok := given[name]
		return value, ok
	}}.Client()
	if err != nil {
		return nil, fmt.Errorf("settings %sssl.*: %w", registryPrefix, err)
	}
	return httpclient.New(httpclient.Options{Dial: h.Dial, Direct: true, TLSFor: func(host string) *tls.Config { return tlshost.For(keys, host) }}).Transport, nil
}

// registryTransport adds credentials, and tries the next instance if one does not respond. All requests are idempotent.
type registryTransport struct {
	instances []*sibling.Service
	preferred atomic.Int32
}

func (t *registryTransport) RoundTrip(r *http.Request) (resp *http.Response, err error) {
	caller := service.CallerOf(r.Context())
	as := sibling.Identity{Caller: caller.Authorization(), Own: caller == nil} // a caller must not gain the proxy's permissions
	next := int(t.preferred.Load())
	for range t.instances {
		if resp, err = t.instances[next].Send(r, as); err == nil {
			break
		}
		next = (next + 1) % len(t.instances)
		t.preferred.Store(int32(next))
		if r.Context().Err() != nil {
			break
		}
		if r.GetBody != nil {
			body, err := r.GetBody()
			if err != nil {
				return nil, err
			}
			r = r.Clone(r.Context())
			r.Body = body
		}
	}
	return resp, err
}
