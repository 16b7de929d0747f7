package service

import (
	"fmt"
	"log/slog"
	"net/http"
	"net/url"
	"runtime/debug"
	"strconv"
	"strings"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/moldau/moldau/audit"
	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/security/redact"
)

// traffic records metrics and log lines for requests. Metric labels are the service's route
// patterns, never text from a caller.
type traffic struct {
	clock    clock.Clock
	log      *slog.Logger
	which    string // the value of moldau.http.log
	service  string
	byAudit  bool              // only requests that call Audit are changes
	audit    func(audit.Entry) // nil without an audit log
	took     *prometheus.HistogramVec
	counters *counters
}

func newTraffic(h *Host, registry prometheus.Registerer) *traffic {
	t := &traffic{clock: h.Clock, counters: h.counters, log: h.Logger, service: h.def.Name, byAudit: h.def.Streaming, audit: h.edges.Audit, which: strings.ToLower(h.Settings.Text("moldau.http.log"))}
	t.took = prometheus.NewHistogramVec(prometheus.HistogramOpts{
		Name: "moldau_http_request_duration_seconds", Help: "Time from receiving a request's header to the end of its response.",
		Buckets: []float64{.0005, .001, .0025, .005, .01, .025, .05, .1, .25, .5, 1, 2.5, 5, 10},
	}, []string{"route", "status"})
	registry.MustRegister(t.took)
	return t
}

// responseRecorder records the status and start time of a response.
type responseRecorder struct {
	http.ResponseWriter
	status  int
	since   clock.Mono
	note    auditNote
	traffic *traffic
}

// start records the start of the response, unless it has already started.
func (s *responseRecorder) start(status int) {
	if s.status == 0 {
		s.status = status
		s.traffic.counters.responseStarted(s.traffic.clock.Mono().Sub(s.since))
	}
}

func (s *responseRecorder) WriteHeader(status int) {
	s.start(status)
	s.ResponseWriter.WriteHeader(status)
}

func (s *responseRecorder) Write(b []byte) (int, error) {
	s.start(http.StatusOK)
	return s.ResponseWriter.Write(b)
}

// Unwrap supports http.ResponseController.
func (s *responseRecorder) Unwrap() http.ResponseWriter { return s.ResponseWriter }

func (t *traffic) begin(w http.ResponseWriter) *responseRecorder {
	return &responseRecorder{ResponseWriter: w, since: t.clock.Mono(), traffic: t}
}

// end records a completed request. If the handler panicked, end logs the panic, and only that
// request fails.
func (t *traffic) end(s *responseRecorder, r *http.Request, panicked any) {
	if panicked == http.ErrAbortHandler {
		panic(panicked)
	}
	if panicked != nil {
		t.log.Error("a request panicked", "method", r.Method, "path", r.URL.Path, "panic", fmt.Sprint(panicked), "stack", string(debug.Stack()))
		if s.status == 0 {
			Refuse(s, http.StatusInternalServerError, http.StatusInternalServerError, "internal error; see the log for details")
		}
	}
	took := t.clock.Mono().Sub(s.since)
	route := r.Pattern
	if route == "" {
		route = "other"
	}
	s.start(http.StatusOK)
	status := s.status
	t.took.WithLabelValues(route, strconv.Itoa(status)).Observe(took.Seconds())
	reads := r.Method == http.MethodGet || r.Method == http.MethodHead || t.byAudit && s.note.resource == ""
	if t.which == "all" || t.which == "changes" && (!reads || status >= http.StatusInternalServerError) {
		attrs := []any{"method", r.Method, "path", loggedURI(r.URL), "status", status, "took", took, "from", r.RemoteAddr}
		if s.note.user != "" {
			attrs = append(attrs, "user", s.note.user)
		}
		if s.note.name != "" {
			attrs = append(attrs, "name", s.note.name)
		}
		t.log.Info("request", attrs...)
	}
	if entry, needed := s.note.entry(r, t.service, status); needed && t.audit != nil {
		t.audit(entry)
	}
}

// loggedURI returns a request's path and query, without secrets such as an OAuth authorization code.
func loggedURI(u *url.URL) string {
	if u.RawQuery == "" {
		return u.RequestURI()
	}
	return u.EscapedPath() + redact.Text("?"+u.RawQuery)
}
