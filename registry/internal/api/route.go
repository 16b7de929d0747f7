package api

import (
	"net/http"
	"net/url"
	"strings"
)

// route is like mux.ServeHTTP, but also supports the subject "/". A ServeMux treats a path segment
// that is only %2F as a trailing slash, which no wildcard matches.
func route(mux *http.ServeMux, w http.ResponseWriter, r *http.Request) {
	standIn := routable(r)
	if standIn == r {
		mux.ServeHTTP(w, r)
		return
	}
	handler, pattern := mux.Handler(standIn)
	r.Pattern = pattern
	parts := strings.Split(r.URL.EscapedPath(), "/")
	for i, part := range strings.Split(pattern, "/") {
		if strings.HasPrefix(part, "{") && i < len(parts) {
			value, _ := url.PathUnescape(parts[i]) // EscapedPath is well formed
			r.SetPathValue(strings.Trim(part, "{}"), value)
		}
	}
	handler.ServeHTTP(w, r)
}

// routable returns r, or a copy of r in which each path segment that is only %2F is replaced by a
// name that no subject may have.
func routable(r *http.Request) *http.Request {
	if !strings.Contains(r.URL.Path, "//") {
		return r
	}
	parts := strings.Split(r.URL.EscapedPath(), "/")
	for i, part := range parts {
		if strings.EqualFold(part, "%2F") {
			parts[i] = "%00"
		}
	}
	other := r.Clone(r.Context())
	other.URL.RawPath = strings.Join(parts, "/")
	other.URL.Path, _ = url.PathUnescape(other.URL.RawPath) // EscapedPath is well formed
	return other
}
