package node

import (
	"crypto/tls"
	"io"
	"net/http"
	"net/netip"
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
}

func newHTTPGuard(cfg *config.Broker) (httpGuard, error) {
	g := httpGuard{scrapetoken.File{Path: cfg.HTTPTokenFile, Read: os.ReadFile}, cfg.HTTPDiagnostics}
	return g, g.tokens.Check()
}

func (g httpGuard) wrap(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		open, hasToken := g.tokens.Path == "", g.tokens.Accepts(r)
		route := path.Clean(r.URL.Path)
		isDebug := strings.HasPrefix(route, "/debug/")
		switch {
		case route == "/healthz" || route == "/readyz": // probes have no credentials
			if !hasToken && !fromThisHost(r) && (!open || g.diagnostics != "network") {
				w = statusOnly{w}
			}
		case isDebug && g.diagnostics == "local" && fromThisHost(r):
		case isDebug && g.diagnostics != "network":
			http.Error(w, "moldau.http.diagnostics is "+g.diagnostics+": use 'moldau doctor --bundle' to collect profiles", http.StatusForbidden)
			return
		case !open && !hasToken:
			w.Header().Set("WWW-Authenticate", "Bearer")
			http.Error(w, "send a token of "+scrapetoken.Property+" in the header Authorization: Bearer TOKEN", http.StatusUnauthorized)
			return
		}
		next.ServeHTTP(w, r)
	})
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
		text = "not ok; repeat the request on the node's host for details\n"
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
	if cfg.HTTPTokenFile != "" {
		e.Auth = healthapi.ScrapeToken
	}
	return e
}
