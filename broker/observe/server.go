package observe

import (
	"cmp"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/pprof"
	"strings"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/security/totals"
	"github.com/moldau/moldau/net/transport"
)

const (
	// connectionsMax is the maximum number of open connections. Further connections are closed
	// immediately.
	connectionsMax = 64
	// scrapesMax is the maximum number of concurrent scrapes. Further scrapes get status 503.
	scrapesMax = 4
	// headerBytesMax is the maximum size of a request header.
	headerBytesMax = 16 << 10
	// readTimeout is the time limit for a request header, and for waiting for the next request.
	// writeTimeout is the time limit for a client to read pieceBytes of a response. It does not
	// apply while a profile runs and sends nothing.
	readTimeout  = 30 * time.Second
	writeTimeout = 30 * time.Second
	pieceBytes   = 64 << 10
)

// Config configures a Server. Listener, Source and Clock are required.
type Config struct {
	// More holds additional collectors for metrics that do not come from the node.
	More []prometheus.Collector
	// Listener is owned by the Server after the call to New.
	Listener transport.Listener
	Source   Source
	Clock    clock.Clock
	// Events, if not nil, is exported as moldau_events_total.
	Events *Counter
	// Live returns an error if the process should be restarted, and Ready returns an error if it
	// should receive no traffic. A nil function always passes.
	Live, Ready func() error
	// Synced, if not nil, is a stricter Ready that also fails while the node is catching up.
	// /readyz?synced uses it instead of Ready until it has passed once.
	Synced func() error
	// InSync, if not nil, replaces Ready in /readyz?synced after Synced has passed.
	InSync func() error
	// PeersUp, if not nil, must pass together with Synced in /readyz?synced&rollout.
	PeersUp func() error
	// CaughtUp, if not nil, replaces Ready in /readyz?insync.
	CaughtUp func() error
	// Troubles, if not nil, returns problems that need an operator's attention. Both health checks
	// list them, one per line, after their result.
	Troubles func() []string
	// Logger receives the HTTP server's errors. If it is nil, they are dropped.
	Logger *slog.Logger
	// Process adds the metrics of the Go runtime and the process.
	Process bool
	// CPUProfile, if not nil, serves /debug/pprof/profile instead of the handler of net/http/pprof.
	CPUProfile http.Handler
	// TLS, if not nil, makes the server use HTTPS.
	TLS *tls.Config
	// HidesNames, if not nil, reports whether a scrape receives totals instead of the series with names.
	HidesNames func(*http.Request) bool
	// Wrap, if not nil, wraps the handler of all requests, for example to authorize them.
	Wrap func(http.Handler) http.Handler
}

// Server serves the monitoring endpoints. Create it with New, run it with Serve, and stop it with
// Close.
type Server struct {
	listener net.Listener
	http     *http.Server
	closed   atomic.Bool
}

// New returns a Server. Call Serve to start it.
func New(cfg Config) (*Server, error) {
	if cfg.Listener == nil || cfg.Source == nil || cfg.Clock == nil {
		return nil, errors.New("observe config: listener, source and clock are required")
	}
	logger := cfg.Logger
	if logger == nil {
		logger = slog.New(slog.DiscardHandler)
	}
	var l net.Listener = newListener(cfg.Listener)
	if cfg.TLS != nil {
		l = tls.NewListener(l, cfg.TLS)
	}
	h := handler(&cfg)
	if cfg.Wrap != nil {
		h = cfg.Wrap(h)
	}
	return &Server{
		listener: l,
		http: &http.Server{
			Handler: h, MaxHeaderBytes: headerBytesMax,
			ReadHeaderTimeout: readTimeout, IdleTimeout: readTimeout,
			ErrorLog: slog.NewLogLogger(logger.Handler(), slog.LevelDebug),
		},
	}, nil
}

// Addr returns the bound address, including the actual port.
func (s *Server) Addr() string { return s.listener.Addr().String() }

// Serve handles requests until Close is called, and then returns nil.
func (s *Server) Serve() error {
	if err := s.http.Serve(s.listener); err != nil && !errors.Is(err, http.ErrServerClosed) {
		return fmt.Errorf("serve http on %s: %w", s.Addr(), err)
	}
	return nil
}

// Close closes the listener and all connections.
func (s *Server) Close() error {
	if s.closed.Swap(true) {
		return nil
	}
	return errors.Join(s.http.Close(), s.listener.Close())
}

func handler(cfg *Config) http.Handler {
	registry := prometheus.NewRegistry()
	node := newCollector(cfg.Source, cfg.Clock)
	registry.MustRegister(node)
	if cfg.Events != nil {
		registry.MustRegister(cfg.Events)
	}
	if cfg.Process {
		registerProcess(registry)
	}
	registry.MustRegister(cfg.More...)
	mux := http.NewServeMux()
	mux.Handle("GET /metrics", metricsHandler(registry, cfg.HidesNames))
	mux.HandleFunc("GET /healthz", probe(cfg.Live, cfg.Troubles))
	mux.HandleFunc("GET /readyz", readiness(cfg))
	mux.HandleFunc("GET /debug/slow", node.slowRequests)
	mux.HandleFunc("/debug/pprof/", pprof.Index) // omits cmdline, which may contain passwords
	mux.Handle("/debug/pprof/profile", cmp.Or[http.Handler](cfg.CPUProfile, http.HandlerFunc(pprof.Profile)))
	mux.HandleFunc("/debug/pprof/symbol", pprof.Symbol)
	mux.HandleFunc("/debug/pprof/trace", pprof.Trace)
	mux.HandleFunc("GET /{$}", index)
	return mux
}

// metricsHandler returns the handler of /metrics.
func metricsHandler(registry *prometheus.Registry, hidesNames func(*http.Request) bool) http.HandlerFunc {
	options := promhttp.HandlerOpts{MaxRequestsInFlight: scrapesMax, ErrorHandling: promhttp.ContinueOnError}
	marker := prometheus.NewRegistry()
	marker.MustRegister(prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "moldau_scrape_reduced", Help: "1 if this response has totals instead of names.",
	}, func() float64 { return 1 }))
	// These labels have fixed values or node IDs. Any other label counts as a name, so a new one is hidden.
	withoutNames := totals.Of(registry, "cause", "event", "kind", "leader", "level", "listener", "mechanism",
		"operation", "outcome", "path", "peer", "quantile", "reason", "request", "service", "state", "type", "version")
	all := promhttp.HandlerFor(registry, options)
	reduced := promhttp.HandlerFor(prometheus.Gatherers{withoutNames, marker}, options)
	return func(w http.ResponseWriter, r *http.Request) {
		if hidesNames != nil && hidesNames(r) {
			reduced.ServeHTTP(w, r)
			return
		}
		all.ServeHTTP(w, r)
	}
}

// readiness returns the handler of /readyz. With the parameter synced, a rolling restart can wait
// until the node has caught up. The parameter delay postpones the first success by a duration.
func readiness(cfg *Config) http.HandlerFunc {
	var (
		firstSynced atomic.Pointer[clock.Mono]
		started     atomic.Bool
	)
	starting := func(delay time.Duration, rollout bool) error {
		err := cfg.Synced()
		if err == nil && rollout && cfg.PeersUp != nil {
			err = cfg.PeersUp()
		}
		if err != nil {
			return err
		}
		now := cfg.Clock.Mono()
		firstSynced.CompareAndSwap(nil, &now)
		if delay > 0 && now.Sub(*firstSynced.Load()) < delay {
			return fmt.Errorf("the node caught up less than %s ago", delay)
		}
		started.Store(true)
		return nil
	}
	return func(w http.ResponseWriter, r *http.Request) {
		query := r.URL.Query()
		delay, err := time.ParseDuration(cmp.Or(query.Get("delay"), "0"))
		if err != nil {
			http.Error(w, "delay must be a duration, such as 5s", http.StatusBadRequest)
			return
		}
		check := cfg.Ready
		switch {
		case cfg.CaughtUp != nil && query.Has("insync"):
			check = cfg.CaughtUp
		case cfg.Synced == nil || !query.Has("synced"):
		case !started.Load():
			check = func() error { return starting(delay, query.Has("rollout")) }
		case cfg.InSync != nil:
			check = cfg.InSync
		}
		probe(check, cfg.Troubles)(w, r)
	}
}

// probe returns a handler that responds with 200 and "ok", or with 503 and the reason. The current
// problems follow on separate lines.
func probe(state func() error, troubles func() []string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "text/plain; charset=utf-8")
		lines := []string{"ok"}
		status := http.StatusOK
		if state != nil {
			if err := state(); err != nil {
				status, lines[0] = http.StatusServiceUnavailable, err.Error()
			}
		}
		if troubles != nil {
			lines = append(lines, troubles()...)
		}
		w.WriteHeader(status)
		io.WriteString(w, strings.Join(lines, "\n")+"\n")
	}
}

func index(w http.ResponseWriter, _ *http.Request) {
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	io.WriteString(w, "moldau\n\n/metrics\n/healthz\n/readyz\n/debug/slow\n/debug/pprof/\n")
}
