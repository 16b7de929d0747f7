package service

import (
	"fmt"
	"mime"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"
)

// guard protects the service from cross-site requests. A web page can make its visitor's browser
// send requests to localhost in two ways. It can use a content type that needs no CORS preflight.
// It can also point its own host name at 127.0.0.1 (DNS rebinding), which lets it read the
// responses too.
//
// Clients other than browsers send neither Origin nor Sec-Fetch-Site. They may use any Host header
// if the service listens on a non-loopback address, because the network determines its names.
type guard struct {
	hosts     []string // allowed host names
	origins   []string // allowed origins; * allows all
	methods   []string // allowed in cross-origin requests
	headers   string
	loopback  bool   // all listeners are on loopback addresses
	public    string // origin of the public URL, or empty
	anyType   bool   // clients other than browsers may send any content type
	proxyHint string // ends the rejections of a service that can have a public URL
}

func newGuard(h *Host) guard {
	g := guard{
		hosts:   append(h.Settings.List("moldau.http.hosts"), "localhost", h.edges.Hostname, h.Settings.Text("host.name")),
		origins: h.Settings.List("access.control.allow.origin"), methods: h.Settings.List("access.control.allow.methods"),
		headers:  strings.Join(h.Settings.List("access.control.allow.headers"), ", "),
		loopback: true, anyType: h.def.Streaming,
	}
	if h.def.URLSetting != "" {
		g.proxyHint = ", or set " + h.def.URLSetting + " if the service is behind a reverse proxy"
	}
	return g
}

// addPublicURL records the URL at which browsers reach the service.
func (g *guard) addPublicURL(u *url.URL) {
	g.hosts, g.public = append(g.hosts, u.Hostname()), u.Scheme+"://"+u.Host
}

// addListener records the host of a listener.
func (g *guard) addListener(host string) {
	g.hosts = append(g.hosts, host)
	ip := net.ParseIP(host)
	g.loopback = g.loopback && (host == "localhost" || ip != nil && ip.IsLoopback())
}

// rejection is the response to a request that the guard blocks.
type rejection struct {
	status int
	text   string
}

// check returns nil if the request is allowed.
func (g *guard) check(w http.ResponseWriter, r *http.Request) *rejection {
	origin, site := r.Header.Get("Origin"), r.Header.Get("Sec-Fetch-Site")
	fromBrowser := origin != "" || site != "" && site != "none"
	if (g.loopback || fromBrowser) && !g.allowsHost(r.Host) {
		return &rejection{http.StatusForbidden, fmt.Sprintf("host %q is not allowed; add it to moldau.http.hosts to allow it%s", r.Host, g.proxyHint)}
	}
	listed := origin != "" && (slices.Contains(g.origins, "*") || slices.Contains(g.origins, origin))
	if listed {
		w.Header().Add("Vary", "Origin")
		w.Header().Set("Access-Control-Allow-Origin", origin)
		w.Header().Set("Access-Control-Allow-Methods", strings.Join(g.methods, ","))
		w.Header().Set("Access-Control-Allow-Headers", g.headers)
	}
	upgrades := r.Header.Get("Upgrade") != "" // the same-origin policy does not apply to WebSockets
	if !upgrades && (r.Method == http.MethodGet || r.Method == http.MethodHead || r.Method == http.MethodOptions) {
		return nil
	}
	foreign := fromBrowser && !g.sameOrigin(origin, site, r.Host)
	if foreign && listed && !containsFold(g.methods, r.Method) { // browsers send POST even if the preflight response omits it
		return &rejection{http.StatusForbidden, fmt.Sprintf("method %s is not allowed from origin %q; add it to access.control.allow.methods to allow it", r.Method, origin)}
	}
	if foreign && !listed {
		return &rejection{http.StatusForbidden, fmt.Sprintf("origin %q is not allowed; add it to access.control.allow.origin to allow it%s", origin, g.proxyHint)}
	}
	if skipsPreflight(r.Header.Get("Content-Type")) && (fromBrowser || !g.anyType) {
		return &rejection{http.StatusUnsupportedMediaType, "HTTP 415 Unsupported Media Type: use Content-Type: application/json"}
	}
	return nil
}

// allowsHost reports whether a Host header refers to this service. IP addresses are always allowed,
// because DNS rebinding cannot redirect them.
func (g *guard) allowsHost(host string) bool {
	if h, _, err := net.SplitHostPort(host); err == nil {
		host = h
	}
	host = strings.TrimSuffix(strings.Trim(host, "[]"), ".")
	return slices.ContainsFunc(g.hosts, func(h string) bool { return h != "" && strings.EqualFold(h, host) }) ||
		net.ParseIP(host) != nil || strings.HasSuffix(strings.ToLower(host), ".localhost")
}

// sameOrigin reports whether a request comes from one of the service's own pages. A reverse proxy
// can replace the Host header or drop its port, so the header does not have to match the origin.
//
// A page cannot forge Sec-Fetch-Site. The value same-origin means that the browser loaded the page
// from the address that it sends the request to. Only DNS rebinding can make that a foreign page,
// and the origin's host is then not allowed. Any other value overrides a matching Host header, which
// has no scheme and which a proxy may have replaced.
func (g *guard) sameOrigin(origin, site, host string) bool {
	if site == "cross-site" || site == "same-site" {
		return false
	}
	if origin == "" {
		return site == "same-origin"
	}
	u, err := url.Parse(origin)
	if err != nil || u.Host == "" {
		return false
	}
	return strings.EqualFold(u.Host, host) || origin == g.public || site == "same-origin" && g.allowsHost(u.Host)
}

// skipsPreflight reports whether browsers send a content type to other origins without a CORS
// preflight.
func skipsPreflight(contentType string) bool {
	if contentType == "" {
		return false
	}
	kind, _, err := mime.ParseMediaType(contentType)
	return err != nil || slices.Contains([]string{"text/plain", "application/x-www-form-urlencoded", "multipart/form-data"}, kind)
}
