package wire

import (
	"context"
	"net"
	"net/http"
	"net/url"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/base/fair"
	"github.com/moldau/moldau/internal/service"
)

const (
	// OperationTimeout limits an administrative operation.
	OperationTimeout = 30 * time.Second
	// requestBytes estimates the buffers and stacks of a request, so that the budget also limits their number.
	requestBytes = 32 << 10
)

// Route is an endpoint.
type Route struct {
	Pattern string
	// Name identifies the endpoint in api.endpoints.allowlist and api.endpoints.blocklist.
	Name   string
	Handle func(*Request) error
}

// Config configures a Server.
type Config struct {
	Clock clock.Clock
	// Client serves the requests that have no authenticated caller.
	Client *kgo.Client
	// URL starts the links in responses. If it is empty, links use the request's Host header.
	URL                          string
	BodyBytesMax, MemoryBytesMax int64
	// ClientTimeout limits the transfer of a request body, and that of a response.
	ClientTimeout    time.Duration
	Allowed, Blocked []string
	// Stopping is canceled when the proxy stops. Streams and polls then complete early.
	Stopping context.Context
}

// Server routes requests.
type Server struct {
	config Config
	mux    *http.ServeMux
	memory *fair.Pool[string]
}

// NewServer returns a server for the routes that the lists of endpoints admit.
func NewServer(config Config, routes []Route) *Server {
	s := &Server{config: config, mux: http.NewServeMux(), memory: fair.NewPool[string](config.MemoryBytesMax)}
	for _, route := range routes {
		if (len(config.Allowed) == 0 || slices.ContainsFunc(config.Allowed, route.Matches)) && !slices.ContainsFunc(config.Blocked, route.Matches) {
			s.mux.Handle(route.Pattern, s.handler(route.Handle))
		}
	}
	s.mux.Handle("/", s.handler(s.unknown))
	return s
}

// Matches reports whether an entry in a list of endpoints selects the route.
func (r Route) Matches(entry string) bool {
	prefix, wildcard := strings.CutSuffix(entry, "*")
	return r.Name == entry || wildcard && strings.HasPrefix(r.Name, prefix)
}

// Charged returns the bytes that the running requests and the reservations hold.
func (s *Server) Charged() int64 { return s.memory.Used() }

// ServeHTTP ignores repeated and trailing slashes, and the prefix /kafka of Confluent Server and Confluent Cloud.
func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	given := r.URL.EscapedPath()
	clean := path.Clean(given)
	if strings.HasPrefix(clean, "/kafka/v3/") {
		clean = strings.TrimPrefix(clean, "/kafka")
	}
	if clean != given {
		u := *r.URL
		u.RawPath = clean
		u.Path, _ = url.PathUnescape(clean) // EscapedPath returns a valid encoding
		r.URL = &u
	}
	s.mux.ServeHTTP(w, r)
}

func (s *Server) unknown(r *Request) error {
	for _, method := range []string{http.MethodGet, http.MethodPost, http.MethodPut, http.MethodPatch, http.MethodDelete} {
		if _, pattern := s.mux.Handler(&http.Request{Method: method, URL: r.URL}); pattern != "/" {
			r.response.Header().Add("Allow", method)
		}
	}
	if r.Method != http.MethodGet && r.response.Header().Get("Allow") != "" {
		return Errorf(http.StatusMethodNotAllowed, "HTTP 405 Method Not Allowed")
	}
	return Errorf(http.StatusNotFound, "HTTP 404 Not Found")
}

func (s *Server) handler(handle func(*Request) error) http.HandlerFunc {
	return func(w http.ResponseWriter, in *http.Request) {
		r := &Request{
			Request: in, Caller: service.CallerOf(in.Context()), Client: s.config.Client, MediaType: "application/json",
			server: s, response: w, control: http.NewResponseController(w),
		}
		if r.Caller != nil {
			r.Client = r.Caller.Client
			r.owner = r.Caller.Identity()
		} else {
			r.owner, _, _ = net.SplitHostPort(in.RemoteAddr) // clients without an address share one part
		}
		defer func() { r.Release(r.charged) }()
		if r.ContentLength != 0 {
			r.limitRead()
		}
		err := r.Charge(requestBytes)
		if err == nil {
			err = handle(r)
		}
		if err != nil && !r.started {
			// The client may send its next request as soon as it has the error.
			r.Release(max(0, r.charged-requestBytes))
			r.fail(ErrorOf(err))
		}
	}
}
