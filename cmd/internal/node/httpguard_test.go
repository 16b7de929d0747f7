package node

import (
	"context"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/moldau/moldau/internal/security/scrapetoken"
)

func TestHTTPGuard(t *testing.T) {
	const token, far, own, loopback = "0123456789abcdef", "192.0.2.7:1", "192.0.2.1:1", "[::1]:1"
	details := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(http.StatusOK)
		io.WriteString(w, "details")
	})
	for _, test := range []struct {
		file, diagnostics, client, token, path string
		status                                 int
		details                                bool
	}{
		{"", "network", far, "", "/debug/pprof/heap", 200, true},
		{"", "network", far, "", "/readyz", 200, true},
		{"", "local", far, "", "/metrics", 200, true},
		{"", "local", far, "", "/readyz", 200, false},
		{"", "local", far, "", "/debug/slow", 403, false},
		{"", "local", far, "", "/metrics/../%64ebug/slow", 404, false},
		{"", "none", loopback, "", "/debug/slow", 403, false},
		{"f", "network", far, "", "/debug/slow", 401, false},
		{"f", "network", far, token, "/debug/slow", 200, true},
		{"f", "local", far, token, "/debug/pprof/", 403, false},
		{"f", "local", own, "", "/debug/pprof/", 200, true},
		{"f", "local", loopback, "", "/debug/slow", 200, true},
		{"f", "local", loopback, "", "/metrics", 401, false},
		{"f", "local", far, token + "0", "/metrics", 401, false},
		{"f", "local", far, token, "/metrics", 200, true},
		{"f", "network", far, "", "/healthz", 200, false},
		{"f", "local", far, token, "/readyz", 200, true},
		{"f", "local", own, "", "/readyz", 200, true},
	} {
		ctx := context.WithValue(t.Context(), http.LocalAddrContextKey, &net.TCPAddr{IP: net.IPv4(192, 0, 2, 1), Port: 9644})
		w, r := httptest.NewRecorder(), httptest.NewRequestWithContext(ctx, http.MethodGet, test.path, nil)
		r.RemoteAddr = test.client
		r.Header.Set("Authorization", "Bearer "+test.token)
		tokens := scrapetoken.File{Path: test.file, Read: func(string) ([]byte, error) { return []byte(token), nil }}
		httpGuard{tokens: tokens, diagnostics: test.diagnostics}.wrap(details).ServeHTTP(w, r)
		if w.Code != test.status || (w.Body.String() == "details") != test.details {
			t.Errorf("%+v: got %d %q", test, w.Code, w.Body)
		}
	}
}

func TestSecuredNodeNeedsToken(t *testing.T) {
	const token = "0123456789abcdef"
	for _, test := range []struct {
		file, diagnostics, token, path string
		public                         bool
		status                         int
		names                          bool
	}{
		{"", "network", "", "/metrics", false, 200, false},
		{"", "network", "", "/readyz", false, 200, false},
		{"", "network", "", "/debug/slow", false, 401, false},
		{"", "local", "", "/debug/pprof/heap", false, 401, false},
		{"", "network", "", "/metrics", true, 200, true},
		{"", "network", "", "/debug/slow", true, 401, false},
		{"f", "local", "", "/metrics", false, 401, false},
		{"f", "local", "", "/metrics", true, 200, true},
		{"f", "local", "", "/healthz", false, 200, false},
		{"f", "local", "", "/debug/slow", false, 401, false},
		{"f", "local", "", "/debug/pprof/..%2f..%2fhealthz", false, 404, false},
		{"f", "local", "", "//debug/slow", false, 404, false},
		{"f", "local", token, "/healthz", false, 200, true},
		{"f", "local", token, "/metrics", false, 200, true},
		{"f", "local", token, "/debug/pprof/", false, 200, true},
	} {
		tokens := scrapetoken.File{Path: test.file, Read: func(string) ([]byte, error) { return []byte(token), nil }}
		guard := httpGuard{tokens: tokens, diagnostics: test.diagnostics, secured: true, public: test.public}
		w, r := httptest.NewRecorder(), httptest.NewRequest(http.MethodGet, test.path, nil)
		r.RemoteAddr = "127.0.0.1:1"
		r.Header.Set("Authorization", "Bearer "+test.token)
		guard.wrap(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			w.WriteHeader(http.StatusOK)
			if r.URL.Path != "/metrics" || !guard.hidesNames(r) {
				io.WriteString(w, "names")
			}
		})).ServeHTTP(w, r)
		if w.Code != test.status || (w.Body.String() == "names") != test.names {
			t.Errorf("%+v: got %d %q", test, w.Code, w.Body)
		}
	}
}
