package service

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/base/budget"
	"github.com/moldau/moldau/internal/client/kafkaclient/fetchlimit"
	"github.com/moldau/moldau/internal/client/kafkaclient/statetopic"
	"github.com/moldau/moldau/internal/protocol/clusterlevel"
	"github.com/moldau/moldau/internal/protocol/healthapi"
)

// Host provides a running service with its settings, Kafka clients and HTTP server.
type Host struct {
	// Life, Clock, Entropy, Dial and Listen are copied from Edges.
	Life    context.Context
	Clock   clock.Clock
	Entropy clock.Entropy
	Dial    func(ctx context.Context, network, address string) (net.Conn, error)
	Listen  func(address string) (net.Listener, error)
	// ReadFile reads a file that a setting refers to.
	ReadFile func(name string) ([]byte, error)
	Logger   *slog.Logger
	// Brokers lists the bootstrap brokers as host:port.
	Brokers  []string
	Settings *Settings
	// URL is the advertised address of the HTTP server, without a trailing slash.
	URL string
	// Metrics registers the service's own collectors.
	Metrics prometheus.Registerer
	// Memory is the budget that all work of the service shares.
	Memory *budget.Budget
	// Probation tells how to show the state of the service's work.
	Probation Probation
	// Decompressor is for the responses of fetch requests that the service sends itself.
	Decompressor *fetchlimit.Decompressor
	// Reloading is set if the service runs again because a state topic was replaced. The service must
	// then not create its topics, because an empty topic would take the place of a restored one.
	Reloading bool

	def        *Definition
	edges      Edges
	httpServer *httpServer
	clients    *clients
	peerTLS    func() *tls.Config // for outgoing HTTP connections
	once       *sync.Once         // announces the first readiness
	firstReady chan struct{}      // closed by once
	startMs    int64
	counters   *counters
	rejections *rejections
	masks      *atomic.Pointer[[]healthapi.Mask]
	fail       context.CancelCauseFunc // cancels the context of Definition.Run
}

// Run runs a service until ctx is canceled. The HTTP server starts immediately. Until the service
// calls Serve, the server responds with status 503 and the reason.
func Run(ctx context.Context, def *Definition, settings *Settings, edges Edges) (err error) {
	h := &Host{
		Life: edges.Life, Clock: edges.Clock, Entropy: edges.Entropy, Dial: edges.Dial, Listen: edges.Listen,
		ReadFile: edges.ReadFile, Logger: edges.Logger, Settings: settings, def: def, edges: edges,
		Memory: budget.New(), Probation: edges.Probation,
		clients: &clients{}, once: new(sync.Once), firstReady: make(chan struct{}), startMs: edges.Clock.Wall(), counters: &counters{},
		masks: new(atomic.Pointer[[]healthapi.Mask]), rejections: &rejections{},
	}
	if def.WrapDial != nil {
		h.Dial = def.WrapDial(h.Dial)
	}
	h.Decompressor = fetchlimit.NewDecompressor(h.Memory)
	bootstrap, err := settings.bootstrap()
	if err != nil {
		return err
	}
	if h.Brokers, err = brokers(bootstrap); err != nil {
		return err
	}
	registry := prometheus.NewRegistry()
	for _, c := range edges.Collectors {
		registry.MustRegister(c)
	}
	h.Metrics = registry
	if h.clients.security, err = newSecurity(settings, edges.ReadFile); err != nil {
		return err
	}
	if err := h.loadPeerKeys(); err != nil {
		return err
	}
	if h.httpServer, err = newHTTPServer(h, registry); err != nil {
		return err
	}
	h.URL = h.httpServer.url
	serving := make(chan error, 1)
	go func() { serving <- h.httpServer.serve() }()
	defer func() {
		h.httpServer.close()
		err = errors.Join(err, <-serving)
		h.clients.close(h.Clock)
	}()
	stopTagging, err := h.tagProfiles()
	if err != nil {
		return err
	}
	defer stopTagging()
	stopReports, err := h.reportHealth(registry)
	if err != nil {
		return err
	}
	err = h.runService(ctx)
	rejected := errors.Is(err, clusterlevel.ErrTooOld) // the cluster must not list such an instance as down
	stopReports(ctx.Err() != nil || err == nil || errors.Is(err, context.Canceled) || rejected)
	if ctx.Err() != nil && (errors.Is(err, context.Canceled) || errors.Is(err, context.Cause(ctx))) {
		return nil
	}
	if err == nil && ctx.Err() == nil {
		err = fmt.Errorf("%s stopped unexpectedly", def.Name)
	}
	return err
}

// bootstrap returns bootstrap.servers without the addresses whose prefix, such as SSL://, demands
// encryption that security.protocol does not enable.
func (s *Settings) bootstrap() ([]string, error) {
	all := s.List("bootstrap.servers")
	if len(all) == 0 || strings.HasSuffix(strings.ToUpper(s.client("security.protocol")), "SSL") {
		return all, nil
	}
	if all = slices.DeleteFunc(all, func(b string) bool { return strings.Contains(strings.ToUpper(b), "SSL://") }); len(all) == 0 {
		return nil, fmt.Errorf("bootstrap.servers lists only TLS listeners: set %ssecurity.protocol to SSL or SASL_SSL", s.prefix)
	}
	return all, nil
}

// brokers converts bootstrap addresses to the form that kgo accepts. It removes a protocol prefix
// such as PLAINTEXT://, which Confluent's configuration files use.
func brokers(given []string) (out []string, err error) {
	for _, b := range given {
		if _, address, ok := strings.Cut(b, "://"); ok {
			b = address
		}
		if _, _, err := net.SplitHostPort(b); err != nil {
			if strings.Contains(b, ":") && net.ParseIP(b) == nil {
				return nil, fmt.Errorf("invalid broker %q: must be host:port, with an IPv6 host in brackets", b)
			}
			b = net.JoinHostPort(strings.Trim(b, "[]"), "9092")
		}
		out = append(out, b)
	}
	if len(out) == 0 {
		return nil, errors.New("no broker given: set bootstrap.servers=host:port or use --brokers")
	}
	return out, nil
}

// Ready marks the service as ready. Readiness is reported once Serve has also been called.
func (h *Host) Ready() {
	h.httpServer.report("")
	h.announce()
}

func (h *Host) announce() {
	if h.httpServer.state() != "" {
		return
	}
	h.once.Do(func() {
		close(h.firstReady)
		h.Logger.Info("ready", "url", h.URL)
		if h.edges.Told != nil {
			h.edges.Told(h.URL)
		}
	})
}

// Unready marks the service as not ready. /readyz reports the reason, but requests still reach the
// service.
func (h *Host) Unready(why string) { h.httpServer.report(why) }

// Serve serves requests with handler until ctx is canceled. Then it waits for the requests in
// progress. If the cause of the cancellation is a replaced state topic, it first cancels them.
func (h *Host) Serve(ctx context.Context, handler http.Handler) error {
	requests := newRevocable(handler)
	h.httpServer.use(requests)
	h.announce()
	select {
	case <-ctx.Done():
	case <-h.httpServer.failed:
		return errors.New("the HTTP server stopped")
	}
	cause := context.Cause(ctx)
	if errors.Is(cause, statetopic.ErrReplaced) {
		h.httpServer.suspend(cause)
		requests.revoke(h)
		return cause
	}
	h.httpServer.drain(h.Clock, h.Settings.Millis("moldau.http.stop.ms"))
	return nil
}

// LookupHost returns the addresses of a host name for Dial. Without Edges.LookupHost, it returns the name.
func (h *Host) LookupHost(ctx context.Context, host string) ([]string, error) {
	if h.edges.LookupHost == nil {
		return []string{host}, nil
	}
	return h.edges.LookupHost(ctx, host)
}

// Sibling returns the URL of another service of the node that started this service. managed is false
// if no node runs that service alongside this one. The URL is empty while that service is not ready.
func (h *Host) Sibling(name string) (url string, managed bool) {
	if h.edges.Sibling == nil {
		return "", false
	}
	return h.edges.Sibling(name)
}
