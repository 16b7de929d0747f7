package service

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"net"
	"net/http"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/security/scrapetoken"
)

const (
	headerBytesMax = 64 << 10 // maximum size of a request header
	bodyBytesMax   = 16 << 20 // default maximum size of a request body
	headerTimeout  = 30 * time.Second
	idleTimeout    = 2 * time.Minute
	listenersMax   = 8
	loopback       = "127.0.0.1"
)

// httpServer is the HTTP server of a service. It serves the health and metrics endpoints, checks
// and authenticates all other requests, and records their metrics. It runs for the whole life of
// the process.
type httpServer struct {
	host       *Host
	url        string
	prefix     string // the path of the public URL
	listeners  []net.Listener
	server     *http.Server
	idle       *idleLimit // nil without a limit
	guard      guard
	callers    *callers
	traffic    *traffic
	metrics    *metrics
	headers    http.Header // added to every response
	advertised address
	failed     chan struct{} // closed when a listener fails

	handler       atomic.Pointer[http.Handler]
	unreadyReason atomic.Pointer[string] // why the service is not ready; empty if it is ready
}

// newHTTPServer opens the configured listeners.
func newHTTPServer(h *Host, registry *prometheus.Registry) (*httpServer, error) {
	callers, err := newCallers(h)
	if err != nil {
		return nil, err
	}
	f := &httpServer{host: h, failed: make(chan struct{}), callers: callers, traffic: newTraffic(h, registry)}
	tokens := scrapetoken.File{Path: h.Settings.Text(scrapetoken.Property), Read: h.ReadFile}
	if err := tokens.Check(); err != nil {
		return nil, err
	}
	f.metrics = newMetrics(f, registry, tokens)
	if f.headers, err = responseHeaders(h.Settings); err != nil {
		return nil, err
	}
	f.report("starting")
	if err := f.listen(); err != nil {
		return nil, errors.Join(err, f.closeListeners())
	}
	f.server = &http.Server{
		Handler: http.HandlerFunc(f.handle), MaxHeaderBytes: headerBytesMax, ReadHeaderTimeout: headerTimeout, IdleTimeout: idleTimeout,
		ErrorLog: slog.NewLogLogger(h.Logger.Handler(), slog.LevelDebug),
	}
	if setting := h.def.IdleConnectionsSetting; setting != "" {
		f.idle = limitIdle(f.server, int(h.Settings.Number(setting)))
	}
	if h.def.Streaming {
		f.server.Protocols = new(http.Protocols)
		f.server.Protocols.SetHTTP1(true)
		f.server.Protocols.SetHTTP2(true)
		f.server.Protocols.SetUnencryptedHTTP2(true)
	}
	return f, nil
}

func (f *httpServer) listen() error {
	requested, err := f.host.Settings.addresses()
	if err != nil {
		return err
	}
	f.guard = newGuard(f.host)
	public, err := parsePublicURL(f.host)
	if err != nil {
		return err
	}
	if public != nil {
		f.prefix = public.Path
		f.guard.addPublicURL(public)
	}
	if err := f.checkListeners(requested); err != nil {
		return err
	}
	if len(requested) == 0 {
		return f.listenByDefault()
	}
	for _, at := range requested {
		l, err := f.host.Listen(net.JoinHostPort(at.host, at.port))
		if err != nil {
			return fmt.Errorf("listen on %s: %w", at, err)
		}
		if at.secured() {
			config, err := f.host.serverTLS(at.name, f.callers.byCertificate())
			if err != nil {
				return errors.Join(fmt.Errorf("listen on %s: %w", at, err), l.Close())
			}
			l = tls.NewListener(l, config)
		}
		f.add(l, at)
	}
	return nil
}

// listenByDefault listens on the service's default port on loopback.
func (f *httpServer) listenByDefault() error {
	l, err := f.host.listenOnLoopback(f.host.def.Port)
	if err == nil {
		f.add(l, address{"http", "http", loopback, strconv.Itoa(f.host.def.Port)})
	}
	return err
}

// add registers a listener. The first listener determines the advertised URL.
func (f *httpServer) add(l net.Listener, requested address) {
	f.listeners = append(f.listeners, l)
	f.guard.addListener(requested.host)
	if f.url != "" {
		return
	}
	if _, port, err := net.SplitHostPort(l.Addr().String()); err == nil {
		requested.port = port
	}
	if given := f.host.Settings.Text("host.name"); given != "" {
		requested.host = given
	} else if ip := net.ParseIP(requested.host); requested.host == "" || ip != nil && ip.IsUnspecified() {
		requested.host = f.host.edges.Hostname
	}
	f.advertised = requested
	f.url = requested.scheme + "://" + net.JoinHostPort(requested.host, requested.port)
}

// serve serves all listeners until close is called.
func (f *httpServer) serve() error {
	errs := make([]error, len(f.listeners))
	var all sync.WaitGroup
	var once sync.Once
	for i, l := range f.listeners {
		all.Go(func() {
			if err := f.server.Serve(l); !errors.Is(err, http.ErrServerClosed) {
				errs[i] = fmt.Errorf("serve http on %s: %w", l.Addr(), err)
				once.Do(func() { close(f.failed) })
			}
		})
	}
	all.Wait()
	return errors.Join(errs...)
}

func (f *httpServer) use(handler http.Handler) {
	handler = f.idle.exempt(handler)
	f.handler.Store(&handler)
}

// suspend rejects requests until the next call of use.
func (f *httpServer) suspend(cause error) {
	f.report("reloading the state: " + cause.Error())
	f.handler.Store(nil)
}

func (f *httpServer) report(unreadyReason string) { f.unreadyReason.Store(&unreadyReason) }

// state returns the reason why the service is not ready, or "" if it is ready.
func (f *httpServer) state() string {
	if unreadyReason := *f.unreadyReason.Load(); unreadyReason != "" || f.handler.Load() != nil {
		return unreadyReason
	}
	return "starting"
}

// publicState is like state, for callers that have not authenticated. The reason can name topics,
// hosts and files.
func (f *httpServer) publicState() string {
	state := f.state()
	if f.callers.method == "NONE" || state == "" || state == "starting" || state == "stopping" {
		return state
	}
	return "waiting for the cluster; see the log for details"
}

// drain waits up to limit for the requests in progress to complete.
func (f *httpServer) drain(on clock.Clock, limit time.Duration) {
	f.report("stopping")
	ctx, cancel := context.WithCancel(f.host.Life)
	defer cancel()
	drained := make(chan struct{})
	go func() {
		on.Sleep(limit, drained)
		cancel()
	}()
	if err := f.server.Shutdown(ctx); err != nil {
		f.host.Logger.Warn("aborted requests that were still running at shutdown", "after", limit)
	}
	close(drained)
}

func (f *httpServer) close() {
	_ = f.server.Close()
	_ = f.closeListeners()
	f.callers.close()
}

func (f *httpServer) closeListeners() (err error) {
	for _, l := range f.listeners {
		err = errors.Join(err, l.Close())
	}
	return err
}

// handle handles every request. It serves the built-in endpoints directly. Other requests pass the
// origin check and authentication before they reach the service's handler.
func (f *httpServer) handle(w http.ResponseWriter, r *http.Request) {
	maps.Copy(w.Header(), f.headers.Clone())
	switch r.URL.Path {
	case "/healthz":
		probe(w, "")
		return
	case "/readyz":
		probe(w, f.publicState())
		return
	case "/metrics":
		f.metrics.ServeHTTP(w, r)
		return
	}
	r = stripPrefix(r, f.prefix) // before authentication, which depends on the path
	seen := f.traffic.begin(w)
	ctx, memory := f.host.withMemory(context.WithValue(r.Context(), auditKey{}, &seen.note), seen)
	defer memory.release()
	r = r.WithContext(ctx) // a copy, because the server still needs the original body
	if r.Body != http.NoBody && !f.host.def.Streaming {
		r.Body = http.MaxBytesReader(seen, r.Body, cmp.Or(f.host.def.BodyBytesMax, bodyBytesMax))
	}
	defer func() { f.traffic.end(seen, r, recover()) }()
	f.admit(seen, r)
}

func (f *httpServer) admit(w http.ResponseWriter, r *http.Request) {
	if rejection := f.guard.check(w, r); rejection != nil {
		Refuse(w, rejection.status, rejection.status, rejection.text)
		return
	}
	if r.Method == http.MethodOptions && r.Header.Get("Access-Control-Request-Method") != "" {
		w.WriteHeader(http.StatusNoContent)
		return
	}
	if f.isProfileRequest(r) { // also while the service is not ready
		f.serveProfile(w, r)
		return
	}
	handler := f.handler.Load()
	if handler == nil {
		refuseUnready(w, f.publicState())
		return
	}
	f.callers.serve(w, r, *handler)
}

func refuseUnready(w http.ResponseWriter, reason string) {
	w.Header().Set("Retry-After", "1")
	Refuse(w, http.StatusServiceUnavailable, http.StatusServiceUnavailable, "the service is not ready: "+reason)
}

func probe(w http.ResponseWriter, unreadyReason string) {
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	if unreadyReason == "" {
		io.WriteString(w, "ok\n")
		return
	}
	w.WriteHeader(http.StatusServiceUnavailable)
	io.WriteString(w, unreadyReason+"\n")
}
