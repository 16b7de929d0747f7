package sibling

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync/atomic"
	"time"

	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/security/redact"
)

// locationTTL is how long a discovered address is cached.
const locationTTL = 2 * time.Second

// ErrAbsent reports that no instance of a service is configured or was found.
var ErrAbsent = errors.New("no instance is configured or runs on this host")

// Host is the part of service.Host that describes the calling service.
type Host interface {
	Sibling(kind string) (url string, managed bool)
	Login() (user, password string)
}

// Config describes the service to call.
type Config struct {
	Kind    string // such as registry or connect
	Setting string // the name of the setting that holds URL, for messages
	// URL is the configured address. If it is empty, requests go to the instance of this node or host.
	URL string
	// AnonymousURL, if set, receives requests without credentials when URL is empty and the node does
	// not run the service.
	AnonymousURL string
	// Authorization is a configured header for Send. It takes precedence over a password in URL.
	Authorization string

	Host  Host
	Clock clock.Clock
	// Discover returns the URL of an instance on this host that the cluster confirms, or "".
	Discover  func(ctx context.Context) string
	Transport http.RoundTripper
}

// Service is the transport to a service. It uses only the path and the query of a request's URL. It
// is safe for concurrent use.
type Service struct {
	config     Config
	configured url.URL
	discovered atomic.Pointer[location]
}

type location struct {
	url   string
	until clock.Mono
}

// New validates the configured URL and returns the service.
func New(c Config) (*Service, error) {
	c.URL = strings.TrimSpace(c.URL)
	u, err := url.Parse(c.URL)
	if err != nil || c.URL != "" && (u.Host == "" || u.Scheme != "http" && u.Scheme != "https") {
		return nil, fmt.Errorf("invalid value %q for setting %s: must be http://host:port", redact.URL(c.URL), c.Setting)
	}
	return &Service{config: c, configured: *u}, nil
}

// String returns the configured URL without its password, or else the kind of the service.
func (s *Service) String() string { return cmp.Or(redact.URL(s.config.URL), s.config.Kind) }

// Configured reports whether the service has a configured URL, or the node runs it.
func (s *Service) Configured() bool {
	_, managed := s.config.Host.Sibling(s.config.Kind)
	return managed || s.config.URL != ""
}

// RoundTrip forwards a request with the credentials that it has. It adds none.
func (s *Service) RoundTrip(r *http.Request) (*http.Response, error) {
	if s.config.URL != "" {
		return s.sendTo(s.config.URL, r)
	}
	_, managed := s.config.Host.Sibling(s.config.Kind)
	if !managed && s.config.AnonymousURL != "" && r.Header.Get("Authorization") == "" {
		return s.sendTo(s.config.AnonymousURL, r)
	}
	return s.sendTo(s.local(r.Context()), r)
}

// Identity lists the credentials that a request may use, in order of preference.
type Identity struct {
	Caller   string // the Authorization header of the caller on whose behalf the request is sent
	Own      bool   // whether the calling service's own password may be used
	Fallback string // an Authorization header
}

// Send sends a request with the configured credentials, or else with those of an identity.
func (s *Service) Send(r *http.Request, as Identity) (*http.Response, error) {
	r = r.Clone(r.Context())
	switch {
	case s.config.Authorization != "":
		r.Header.Set("Authorization", s.config.Authorization)
	case s.configured.User != nil:
		password, _ := s.configured.User.Password()
		r.SetBasicAuth(s.configured.User.Username(), password)
	case as.Caller != "":
		r.Header.Set("Authorization", as.Caller)
	case as.Own && s.mayReceiveLogin(r.Context()):
		r.SetBasicAuth(s.config.Host.Login())
	case as.Fallback != "":
		r.Header.Set("Authorization", as.Fallback)
	}
	return s.RoundTrip(r)
}

// mayReceiveLogin reports whether the calling service has a password, and s is its local registry.
func (s *Service) mayReceiveLogin(ctx context.Context) bool {
	user, _ := s.config.Host.Login()
	if user == "" || s.config.Kind != "registry" {
		return false
	}
	local := s.local(ctx)
	return local != "" && (s.config.URL == "" || local == s.configured.Scheme+"://"+s.configured.Host)
}

// local returns the URL of the instance on this node or host, or "".
func (s *Service) local(ctx context.Context) string {
	if address, managed := s.config.Host.Sibling(s.config.Kind); managed {
		return address
	}
	if known := s.discovered.Load(); known != nil && s.config.Clock.Mono().Sub(known.until) < 0 {
		return known.url
	}
	found := s.config.Discover(ctx)
	if found != "" {
		s.discovered.Store(&location{found, s.config.Clock.Mono().Add(locationTTL)})
	}
	return found
}

func (s *Service) sendTo(address string, r *http.Request) (*http.Response, error) {
	to, err := url.Parse(address)
	if err != nil || to.Host == "" {
		if r.Body != nil {
			_ = r.Body.Close() // a RoundTripper must close the body
		}
		return nil, fmt.Errorf("%w: start the %s service, or set %s", ErrAbsent, s.config.Kind, s.config.Setting)
	}
	routed := httputil.ProxyRequest{In: r, Out: r.Clone(r.Context())}
	routed.SetURL(to)
	return s.config.Transport.RoundTrip(routed.Out)
}
