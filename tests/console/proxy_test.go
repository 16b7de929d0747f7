package console

import (
	"log"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"testing"

	"github.com/moldau/moldau/internal/testkit/node"
)

const prefix = "/kafka"

// proxyStyle describes how a reverse proxy forwards the requests below prefix.
type proxyStyle struct {
	strips    bool // removes the prefix
	forwarded bool // keeps the Host header and sets the X-Forwarded headers, as Traefik does
	noURL     bool // the console does not know its public URL
}

// behindProxy starts a console behind a reverse proxy, and returns its public URL. A request outside
// the prefix fails the test.
func behindProxy(t *testing.T, style proxyStyle, brokers string, set ...string) string {
	t.Helper()
	server := httptest.NewUnstartedServer(nil)
	public := "http://" + server.Listener.Addr().String() + prefix
	if !style.noURL {
		set = append(set, "moldau.console.url="+public)
	}
	console, err := url.Parse(node.Service(t, "console", brokers, set...))
	if err != nil {
		t.Fatal(err)
	}
	var proxy http.Handler = &httputil.ReverseProxy{ErrorLog: log.New(t.Output(), "", 0), Rewrite: func(r *httputil.ProxyRequest) {
		r.SetURL(console)
		if style.forwarded {
			r.Out.Host = r.In.Host
			r.SetXForwarded()
			r.Out.Header.Set("X-Forwarded-Prefix", prefix)
		}
	}}
	if style.strips {
		proxy = http.StripPrefix(prefix, proxy)
	}
	server.Config.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.HasPrefix(r.URL.Path+"/", prefix+"/") {
			proxy.ServeHTTP(w, r)
			return
		}
		if r.URL.Path != "/favicon.ico" {
			t.Errorf("%s %s is outside the prefix", r.Method, r.URL)
		}
		http.NotFound(w, r)
	})
	server.Start()
	t.Cleanup(server.Close)
	return public
}
