package node

import (
	"crypto/tls"
	"io"
	"net/http"
	"net/netip"
	"net/url"
	"os"
	"path"
	"strings"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/internal/protocol/healthapi"
	"github.com/moldau/moldau/internal/security/scrapetoken"
)

// httpGuard authorizes the requests to a node's HTTP server.
type httpGuard struct {
	tokens      scrapetoken.File
	diagnostics string // the value of moldau.http.diagnostics
	secured     bool   // see config.Broker.Secured
	public      bool   // the value of moldau.http.metrics.public
}

func newHTTPGuard(cfg *config.Broker) (httpGuard, error) {
	g := httpGuard{
		tokens:      scrapetoken.File{Path: cfg.HTTPTokenFile, Read: os.ReadFile},
		diagnostics: cfg.HTTPDiagnostics, secured: cfg.Secured(), public: cfg.HTTPMetricsPublic,
	}
	return g, g.tokens.Check()
}

func (g httpGuard) wrap(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		route := r.URL.Path
		isDebug := strings.HasPrefix(route+"/", "/debug/")
		switch {
		case !isCanonical(r.URL):
			http.NotFound(w, r)
		case route == "/healthz" || route == "/readyz": // probes have no credentials
			if !g.showsHealth(r) {
				w = statusOnly{w}
			}
			next.ServeHTTP(w, r)
		case isDebug && !g.reachesDiagnostics(r):
			text := "moldau.http.diagnostics is " + g.diagnostics + ": use 'moldau doctor --bundle' to collect profiles"
			http.Error(w, text, http.StatusForbidden)
		case g.needsToken(isDebug) && !g.tokens.Accepts(r):
			w.Header().Set("WWW-Authenticate", "Bearer")
			text := "send a token of " + scrapetoken.Property + " in the header Authorization: Bearer TOKEN"
			http.Error(w, text, http.StatusUnauthorized)
		default:
			next.ServeHTTP(w, r)
		}
	})
}

// isCanonical reports whether a path has only one reading. The guard reads the decoded path, whereas the
// router splits the encoded path and then cleans it.
func isCanonical(u *url.URL) bool {
	return u.RawPath == "" && (u.Path == path.Clean(u.Path) || u.Path == path.Clean(u.Path)+"/")
}

func (g httpGuard) reachesDiagnostics(r *http.Request) bool {
	return g.diagnostics == "network" || (g.diagnostics == "local" && fromThisHost(r))
}

// needsToken reports whether a request fails without a token. A secured node does not trust the other users
// of its host.
func (g httpGuard) needsToken(isDebug bool) bool {
	if isDebug {
		return g.secured || (g.tokens.Path != "" && g.diagnostics != "local")
	}
	return g.tokens.Path != "" && !g.public
}

// hidesNames reports whether the response to a request must not name topics, groups, users or hosts.
func (g httpGuard) hidesNames(r *http.Request) bool {
	return g.secured && !g.public && !g.tokens.Accepts(r)
}

// showsHealth reports whether a health check receives its details.
func (g httpGuard) showsHealth(r *http.Request) bool {
	open := g.tokens.Path == "" && g.diagnostics == "network"
	return !g.hidesNames(r) && (open || fromThisHost(r) || g.tokens.Accepts(r))
}

// fromThisHost reports whether the client runs on the node's host. Such a client has a loopback address,
// or the address to which it has connected.
func fromThisHost(r *http.Request) bool {
	remote, err := netip.ParseAddrPort(r.RemoteAddr)
	if err != nil {
		return false
	}
	var local netip.AddrPort
	if at, ok := r.Context().Value(http.LocalAddrContextKey).(interface{ String() string }); ok {
		local, _ = netip.ParseAddrPort(at.String()) // the zero value matches no client
	}
	return remote.Addr().IsLoopback() || remote.Addr() == local.Addr()
}

// statusOnly replaces the body of a health check, which can name hosts, directories and partitions.
type statusOnly struct{ http.ResponseWriter }

func (s statusOnly) Write(p []byte) (int, error) { return len(p), nil }

func (s statusOnly) WriteHeader(status int) {
	s.ResponseWriter.WriteHeader(status)
	text := "ok\n"
	if status != http.StatusOK {
		text = "not ok; send a token of " + scrapetoken.Property + " for details, or read the node's log\n"
	}
	_, _ = io.WriteString(s.ResponseWriter, text) // the client may have gone
}

// httpTLS returns the TLS configuration of the HTTP server, or nil. It follows a renewed certificate.
func (c *certificates) httpTLS(cfg *config.Broker) *tls.Config {
	keeper := c.server[cfg.HTTPTLSListener]
	if keeper == nil {
		return nil
	}
	return &tls.Config{GetConfigForClient: func(*tls.ClientHelloInfo) (*tls.Config, error) {
		current := keeper.Config().Clone()
		current.ClientAuth = tls.NoClientCert // probes have no certificates
		return current, nil
	}}
}

// httpEndpoint describes the HTTP server for health reports.
func httpEndpoint(cfg *config.Broker, address string) *healthapi.Endpoint {
	e := &healthapi.Endpoint{Address: address, TLS: cfg.HTTPTLSListener != "", Auth: healthapi.ScrapeOpen}
	if !cfg.HTTPMetricsPublic && (cfg.HTTPTokenFile != "" || cfg.Secured()) {
		e.Auth = healthapi.ScrapeToken
	}
	return e
}
