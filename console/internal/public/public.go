// Package public determines the address at which a browser reaches the console. Behind a reverse
// proxy, that address differs from the listener's.
package public

import (
	"cmp"
	"net/http"
	"net/url"
	"strings"

	"github.com/moldau/moldau/internal/service"
)

// URL returns the console's base URL, without a trailing slash. It is the configured URL or, if
// that is empty, the address that the request and its X-Forwarded headers describe.
//
// Any client can set those headers. Use the result only in the response to that client, and never
// to authorize or route a request.
func URL(configured string, r *http.Request) *url.URL {
	if u, err := url.Parse(strings.TrimRight(configured, "/")); err == nil && u.Host != "" {
		return u
	}
	u := &url.URL{Scheme: "http", Host: cmp.Or(forwarded(r, "Host"), r.Host)}
	if r.TLS != nil || forwarded(r, "Proto") == "https" {
		u.Scheme = "https"
	}
	if prefix := strings.TrimRight(forwarded(r, "Prefix"), "/"); service.ValidPrefix(prefix) {
		u.Path = prefix
	}
	return u
}

// forwarded returns the value that the outermost proxy put into an X-Forwarded header.
func forwarded(r *http.Request, name string) string {
	first, _, _ := strings.Cut(r.Header.Get("X-Forwarded-"+name), ",")
	return strings.TrimSpace(first)
}
