package diagnosis

import (
	"bytes"
	"fmt"
	"net/http"
	"net/http/pprof"
	"net/url"
	"strings"

	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/moldau/moldau/broker/observe"
)

// file returns one of healthapi.Files. The profiles have call stacks, but no arguments or contents of memory.
func (h *Handler) file(name string) ([]byte, error) {
	switch name {
	case "metrics.txt":
		registry := h.registry(func(*observe.Snapshot) {})
		registry.MustRegister(collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
		return get(promhttp.HandlerFor(registry, promhttp.HandlerOpts{ErrorHandling: promhttp.ContinueOnError}), "")
	case "goroutine.pprof", "heap.pprof":
		return get(pprof.Handler(strings.TrimSuffix(name, ".pprof")), "")
	case "cpu.pprof":
		return get(http.HandlerFunc(h.Profiler.ServeCPUProfile), "seconds=2")
	}
	return nil, fmt.Errorf("unknown diagnostic file %q", name)
}

// get returns the body of a handler's response.
func get(handler http.Handler, query string) ([]byte, error) {
	w := &response{header: http.Header{}, status: http.StatusOK}
	handler.ServeHTTP(w, &http.Request{Method: http.MethodGet, URL: &url.URL{RawQuery: query}})
	if w.status != http.StatusOK {
		return nil, fmt.Errorf("%s", bytes.TrimSpace(w.Bytes()))
	}
	return w.Bytes(), nil
}

// response is an http.ResponseWriter in memory.
type response struct {
	bytes.Buffer
	header http.Header
	status int
}

func (r *response) Header() http.Header    { return r.header }
func (r *response) WriteHeader(status int) { r.status = status }
