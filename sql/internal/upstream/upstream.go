// Package upstream calls the schema registry and the Connect worker for the SQL service.
//
// A request on behalf of a caller carries that caller's credentials, and any other request carries
// the service's. The service's own password goes only to the registry of its node or host.
package upstream

import (
	"context"
	"encoding/base64"
	"net/http"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/httpclient"
	"github.com/moldau/moldau/internal/httpclient/jsonapi"
	"github.com/moldau/moldau/internal/httpclient/sibling"
	"github.com/moldau/moldau/internal/service"
	"github.com/moldau/moldau/sql/internal/setting"
)

const responseBytesMax = 16 << 20

// Placeholder is the base URL for requests through a Service's transport, which replaces it.
const Placeholder = "http://upstream"

// Service is the registry or the Connect worker. It is an http.RoundTripper.
type Service struct {
	kind string
	next *sibling.Service
}

// Registry returns the schema registry. client finds an instance on this host.
func Registry(h *service.Host, client *kgo.Client) (*Service, error) {
	c := sibling.Config{Kind: "registry", Setting: setting.RegistryURL}
	if info := h.Settings.Text(setting.RegistryUserInfo); info != "" {
		c.Authorization = "Basic " + base64.StdEncoding.EncodeToString([]byte(info))
	} else if token := h.Settings.Text(setting.RegistryToken); token != "" {
		c.Authorization = "Bearer " + token
	}
	return newService(h, client, c)
}

// Connect returns the Connect worker.
func Connect(h *service.Host, client *kgo.Client) (*Service, error) {
	return newService(h, client, sibling.Config{Kind: "connect", Setting: setting.ConnectURL})
}

func newService(h *service.Host, client *kgo.Client, c sibling.Config) (*Service, error) {
	c.URL, _, _ = strings.Cut(h.Settings.Text(c.Setting), ",") // ksqlDB accepts a list
	c.Host, c.Clock, c.Transport = h, h.Clock, h.Among(httpclient.NewBase())
	c.Discover = func(ctx context.Context) string { return admin.LocalService(ctx, client, h.Brokers, c.Kind) }
	next, err := sibling.New(c)
	if err != nil {
		return nil, err
	}
	return &Service{kind: c.Kind, next: next}, nil
}

// RoundTrip sends a request for a URL below Placeholder to the service.
func (s *Service) RoundTrip(r *http.Request) (*http.Response, error) {
	caller := service.CallerOf(r.Context())
	return s.next.Send(r, sibling.Identity{Caller: caller.Authorization(), Own: caller == nil})
}

// Client returns an HTTP client for URLs below Placeholder. It follows no redirects.
func (s *Service) Client() *http.Client {
	return httpclient.Over(s, 0)
}

// Endpoint returns the REST API of the service.
func (s *Service) Endpoint() jsonapi.Endpoint {
	return jsonapi.Endpoint{Name: "the " + s.kind + " service", URL: Placeholder, HTTP: s.Client(), BytesMax: responseBytesMax}
}
