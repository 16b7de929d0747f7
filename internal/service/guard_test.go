package service_test

import (
	"context"
	"net/http"
	"strings"
	"testing"

	"github.com/moldau/moldau/internal/service"
)

// open returns a service that accepts every request.
func open() service.Definition {
	return service.Definition{Name: "open", Run: func(ctx context.Context, h *service.Host) error {
		h.Ready()
		return h.Serve(ctx, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path == "/panic" {
				panic("as the test wants it")
			}
			w.WriteHeader(http.StatusOK)
		}))
	}}
}

// A foreign web page cannot make a browser change anything. Other clients and the service's own
// pages can.
func TestCrossSiteRequests(t *testing.T) {
	url, stop := start(t, open(), "access.control.allow.origin=https://console.example", "moldau.http.hosts=alias.example")
	for _, c := range []struct {
		method  string
		headers string
		want    int
	}{
		{"POST", "Content-Type: application/json", 200},
		{"POST", "Content-Type: application/vnd.schemaregistry.v1+json", 200},
		{"DELETE", "", 200},
		{"POST", "Content-Type: text/plain", 415},
		{"POST", "Content-Type: application/x-www-form-urlencoded", 415},
		{"POST", "Content-Type: application/json|Origin: https://evil.example", 403},
		{"DELETE", "Origin: https://evil.example", 403},
		{"DELETE", "Origin: null", 403},
		{"DELETE", "Sec-Fetch-Site: cross-site", 403},
		{"DELETE", "Sec-Fetch-Site: same-origin", 200},
		{"DELETE", "Origin: https://console.example", 200},
		{"PATCH", "Origin: https://console.example", 403},
		{"DELETE", "Origin: http://localhost:8081|Host: localhost:8081|Sec-Fetch-Site: cross-site", 403},
		{"DELETE", "Origin: http://evil.example|Host: localhost:8081|Sec-Fetch-Site: same-origin", 403}, // DNS rebinding through a proxy
		{"DELETE", "Origin: http://localhost:8081|Host: localhost:8081", 200},
		{"DELETE", "Origin: http://evil.example:8081|Host: evil.example:8081", 403},
		{"GET", "Host: evil.example:8081", 403},
		{"GET", "Host: alias.example:8081", 200},
		{"GET", "Host: LOCALHOST", 200},
		{"GET", "Host: [::1]:8081", 200},
		{"GET", "Origin: https://evil.example", 200}, // the browser does not let the page read the response
		{"OPTIONS", "Origin: https://console.example|Access-Control-Request-Method: POST", 204},
	} {
		var headers []string
		if c.headers != "" {
			headers = strings.Split(c.headers, "|")
		}
		if got, reply := call(t, c.method, url+"/x", nil, headers...); got != c.want {
			t.Errorf("%s with %s: got %d %s, want %d", c.method, c.headers, got, reply, c.want)
		}
	}
	if err := stop(); err != nil {
		t.Error(err)
	}
}

func TestPanicCostsOneRequest(t *testing.T) {
	url, stop := start(t, open())
	if got, _ := call(t, "GET", url+"/panic", nil); got != http.StatusInternalServerError {
		t.Errorf("got %d", got)
	}
	if got, _ := call(t, "GET", url+"/x", nil); got != http.StatusOK {
		t.Errorf("got %d after it", got)
	}
	if got, body := call(t, "GET", url+"/metrics", nil); got != http.StatusOK || !strings.Contains(body, `status="500"} 1`) {
		t.Errorf("got %d %s", got, body)
	}
	if err := stop(); err != nil {
		t.Error(err)
	}
}
