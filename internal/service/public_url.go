package service

import (
	"fmt"
	"net/http"
	"net/url"
	"strings"
)

// parsePublicURL returns the URL in the setting Definition.URLSetting, or nil if there is none. The
// result has no trailing slash and no default port, so its origin is the one that browsers send.
func parsePublicURL(h *Host) (*url.URL, error) {
	name := h.def.URLSetting
	if name == "" || h.Settings.Text(name) == "" {
		return nil, nil
	}
	text := h.Settings.Text(name)
	u, err := url.Parse(text)
	if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Hostname() == "" || u.User != nil || u.RawQuery != "" || u.Fragment != "" {
		return nil, fmt.Errorf("invalid value %q for setting %s: must be https://host or https://host/path", text, name)
	}
	prefix := strings.TrimRight(u.EscapedPath(), "/")
	if !ValidPrefix(prefix) {
		return nil, fmt.Errorf("invalid value %q for setting %s: the segments of the path must consist of letters, digits and -._~", text, name)
	}
	defaultPort := map[string]string{"http": ":80", "https": ":443"}[u.Scheme]
	return &url.URL{Scheme: u.Scheme, Host: strings.ToLower(strings.TrimSuffix(u.Host, defaultPort)), Path: prefix}, nil
}

// ValidPrefix reports whether a path prefix is empty or has the form /a/b. A valid prefix needs no
// escaping in a URL, a cookie or HTML, and cannot refer to another host.
func ValidPrefix(prefix string) bool {
	const unreserved = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-._~"
	segments := strings.Split(prefix, "/")
	for _, s := range segments[1:] {
		if strings.Trim(s, ".") == "" || strings.Trim(s, unreserved) != "" {
			return false
		}
	}
	return segments[0] == ""
}

// stripPrefix removes a path prefix from a request, unless the reverse proxy has removed it. A
// proxy that replaces /prefix with / leaves two slashes, which become one.
func stripPrefix(r *http.Request, prefix string) *http.Request {
	if prefix == "" {
		return r
	}
	raw := r.URL.EscapedPath()
	if strings.HasPrefix(raw+"/", prefix+"/") {
		raw = raw[len(prefix):]
	}
	u := *r.URL
	u.RawPath = "/" + strings.TrimLeft(raw, "/")
	u.Path, _ = url.PathUnescape(u.RawPath) // EscapedPath returns a valid encoding
	r = r.WithContext(r.Context())
	r.URL = &u
	return r
}
