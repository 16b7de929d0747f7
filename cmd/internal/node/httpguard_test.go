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
		{"", "local", far, "", "/metrics/../%64ebug/slow", 403, false},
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
		httpGuard{tokens, test.diagnostics}.wrap(details).ServeHTTP(w, r)
		if w.Code != test.status || (w.Body.String() == "details") != test.details {
			t.Errorf("%+v: got %d %q", test, w.Code, w.Body)
		}
	}
}
