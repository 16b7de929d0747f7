package profiling

import (
	"log/slog"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/moldau/moldau/clock/manual"
	"github.com/moldau/moldau/internal/protocol/healthapi"
)

func TestPushesUseTheProxy(t *testing.T) {
	hosts := make(chan string, 1)
	proxy := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { hosts <- r.URL.Host }))
	defer proxy.Close()
	t.Setenv("HTTP_PROXY", proxy.URL)
	t.Setenv("NO_PROXY", "other.invalid")
	const server = "pyroscope.invalid:4040" // no proxy applies to a loopback address
	clk := manual.New()
	p, err := startPusher(Pyroscope{URL: "http://" + server, Application: "a"}, clk, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	p.push(healthapi.CPUProfile, 0, 1000, []byte("profile"))
	p.stop(clk)
	if len(hosts) == 0 || <-hosts != server {
		t.Errorf("the proxy received no request for %s", server)
	}
}
