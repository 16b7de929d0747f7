package service

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/moldau/moldau/internal/security/scrapetoken"
)

func TestTotalsHideNames(t *testing.T) {
	registry := prometheus.NewRegistry()
	gauge := func(name string, a, b float64) {
		g := prometheus.NewGaugeVec(prometheus.GaugeOpts{Name: name}, []string{"connector", "status"})
		g.WithLabelValues("secret-a", "failed").Set(a)
		g.WithLabelValues("secret-b", "failed").Set(b)
		g.WithLabelValues("secret-b", "running").Set(0)
		registry.MustRegister(g)
	}
	gauge("tasks", 1, 1)
	gauge("lag_records", 7, 5)
	gauge("credential_remaining_seconds", 7, 5)
	skipped := prometheus.NewCounterVec(prometheus.CounterOpts{Name: "skipped_total"}, []string{"connector"})
	took := prometheus.NewHistogramVec(prometheus.HistogramOpts{Name: "took"}, []string{"connector"})
	registry.MustRegister(skipped, took)
	took.WithLabelValues("secret-a").Observe(1)
	server := &httpServer{}
	server.report("starting")
	handler := newMetrics(server, registry, scrapetoken.File{}).reduced
	expect := func(lines ...string) {
		t.Helper()
		w := httptest.NewRecorder()
		handler.ServeHTTP(w, httptest.NewRequest(http.MethodGet, "/metrics", nil))
		for _, line := range lines {
			if got := w.Body.String(); !strings.Contains(got, "\n"+line+"\n") || strings.Contains(got, "secret") {
				t.Fatalf("want %s and no name in:\n%s", line, got)
			}
		}
	}
	skipped.WithLabelValues("secret-a").Add(10)
	skipped.WithLabelValues("secret-b").Add(5)
	expect(`tasks{connector="(hidden)",status="failed"} 2`, `tasks{connector="(hidden)",status="running"} 0`, `lag_records{connector="(hidden)",status="failed"} 7`,
		`credential_remaining_seconds{connector="(hidden)",status="failed"} 5`, `skipped_total{connector="(hidden)"} 15`, "moldau_scrape_reduced 1", "moldau_service_unready 1")
	skipped.DeleteLabelValues("secret-a")
	expect(`skipped_total{connector="(hidden)"} 15`)
	skipped.Reset()
	skipped.WithLabelValues("secret-b").Add(2)
	expect(`skipped_total{connector="(hidden)"} 17`)
}
