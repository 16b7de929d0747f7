// Package upstream calls the schema registry and the Connect worker for the SQL service.
//
// A request on behalf of a caller carries that caller's credentials, and any other request carries
// the service's. The service's own password goes only to the registry of its node or host.
package upstream

import (
	"bytes"
	"cmp"
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/admin"
	"github.com/moldau/moldau/internal/security/redact"
	"github.com/moldau/moldau/service"
	"github.com/moldau/moldau/sql/internal/setting"
)

const (
	locationTTL      = 5 * time.Second // how long the address of a service on this host is cached
	responseBytesMax = 16 << 20
)

// Placeholder is the base URL for requests through a Service's transport, which replaces it.
const Placeholder = "http://upstream"

// ErrAbsent reports that no instance of a service is configured or was found.
var ErrAbsent = errors.New("no instance is configured or runs on this host")

// Service is the registry or the Connect worker. It is an http.RoundTripper.
type Service struct {
	host          *service.Host
	client        *kgo.Client
	kind, setting string
	configured    *url.URL // nil means the instance of this node or host
	authorization string   // configured credentials
	next          http.RoundTripper
	located       atomic.Pointer[location]
}

type location struct {
	url   string
	until clock.Mono
}

// Registry returns the schema registry. client finds an instance on this host.
func Registry(h *service.Host, client *kgo.Client) (*Service, error) {
	s, err := newService(h, client, "registry", setting.RegistryURL)
	if err != nil {
		return nil, err
	}
	if info := h.Settings.Text(setting.RegistryUserInfo); info != "" {
		s.authorization = basic(info)
	} else if token := h.Settings.Text(setting.RegistryToken); token != "" {
		s.authorization = "Bearer " + token
	}
	return s, nil
}

// Connect returns the Connect worker.
func Connect(h *service.Host, client *kgo.Client) (*Service, error) {
	return newService(h, client, "connect", setting.ConnectURL)
}

func newService(h *service.Host, client *kgo.Client, kind, name string) (*Service, error) {
	s := &Service{host: h, client: client, kind: kind, setting: name, next: h.Among(&http.Transport{IdleConnTimeout: time.Minute})}
	text, _, _ := strings.Cut(h.Settings.Text(name), ",") // ksqlDB accepts a list
	if text == "" {
		return s, nil
	}
	u, err := url.Parse(strings.TrimSuffix(strings.TrimSpace(text), "/"))
	if err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https" {
		return nil, fmt.Errorf("invalid value %q for setting %s: must be http://host:port", redact.URL(text), name)
	}
	if s.configured = u; u.User != nil {
		password, _ := u.User.Password()
		s.authorization = basic(u.User.Username() + ":" + password)
	}
	return s, nil
}

func basic(info string) string { return "Basic " + base64.StdEncoding.EncodeToString([]byte(info)) }

// local returns the URL of the instance on this node or host, or "".
func (s *Service) local(ctx context.Context) string {
	if sibling, managed := s.host.Sibling(s.kind); managed {
		return sibling
	}
	if known := s.located.Load(); known != nil && s.host.Clock.Mono().Sub(known.until) < 0 {
		return known.url
	}
	found := admin.LocalService(ctx, s.client, s.host.Brokers, s.kind)
	if found != "" {
		s.located.Store(&location{found, s.host.Clock.Mono().Add(locationTTL)})
	}
	return found
}

// RoundTrip sends a request for a URL below Placeholder to the service.
func (s *Service) RoundTrip(r *http.Request) (*http.Response, error) {
	ctx, to := r.Context(), s.configured
	if to == nil {
		if to, _ = url.Parse(s.local(ctx)); to == nil || to.Host == "" {
			if r.Body != nil {
				_ = r.Body.Close() // a RoundTripper must close the body
			}
			return nil, fmt.Errorf("%w: start the %s service, or set %s", ErrAbsent, s.kind, s.setting)
		}
	}
	r = r.Clone(ctx)
	r.URL.Scheme, r.URL.Host, r.Host = to.Scheme, to.Host, ""
	if r.URL.Path = to.Path + r.URL.Path; r.URL.RawPath != "" {
		r.URL.RawPath = to.EscapedPath() + r.URL.RawPath
	}
	caller := service.CallerOf(ctx)
	if header := cmp.Or(s.authorization, caller.Authorization()); header != "" {
		r.Header.Set("Authorization", header)
	} else if user, password := s.host.Login(); user != "" && caller == nil && s.kind == "registry" && (s.configured == nil || s.local(ctx) == to.Scheme+"://"+to.Host) {
		r.SetBasicAuth(user, password)
	}
	return s.next.RoundTrip(r)
}

// Client returns an HTTP client for URLs below Placeholder. It follows no redirects.
func (s *Service) Client() *http.Client {
	return &http.Client{Transport: s, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
}

// Error is an error response of a service.
type Error struct {
	Status  int
	Message string
}

func (e *Error) Error() string { return e.Message }

// StatusOf returns the HTTP status of an error response, or 0 for any other error.
func StatusOf(err error) int {
	if e, ok := errors.AsType[*Error](err); ok {
		return e.Status
	}
	return 0
}

// Call sends a request with a JSON body, unless body is nil, and decodes the response into result,
// unless result is nil.
func (s *Service) Call(ctx context.Context, method, path string, body, result any) error {
	var payload io.Reader
	if body != nil {
		data, err := json.Marshal(body)
		if err != nil {
			return err
		}
		payload = bytes.NewReader(data)
	}
	req, err := http.NewRequestWithContext(ctx, method, Placeholder+path, payload)
	if err != nil {
		return err
	}
	req.Header.Set("Content-Type", "application/json")
	resp, err := s.RoundTrip(req)
	if err != nil {
		return fmt.Errorf("cannot reach the %s service: %w", s.kind, err)
	}
	defer resp.Body.Close()
	d := json.NewDecoder(io.LimitReader(resp.Body, responseBytesMax))
	if resp.StatusCode >= http.StatusMultipleChoices {
		var e struct{ Message string }
		_ = d.Decode(&e) // the status remains if the body is not JSON
		return &Error{resp.StatusCode, fmt.Sprintf("the %s service rejected the request: %s", s.kind, cmp.Or(e.Message, resp.Status))}
	}
	if result == nil {
		return nil
	}
	if err := d.Decode(result); err != nil {
		return fmt.Errorf("cannot decode the response of the %s service: %w", s.kind, err)
	}
	return nil
}
