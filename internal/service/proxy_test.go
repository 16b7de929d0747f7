package service_test

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"

	"github.com/moldau/moldau/internal/httpclient"
	"github.com/moldau/moldau/internal/service"
)

func startTLS(t *testing.T, h http.Handler, config *tls.Config) (address string) {
	server := httptest.NewUnstartedServer(h)
	server.TLS, server.Config.ErrorLog = config, slog.NewLogLogger(slog.DiscardHandler, 0)
	server.StartTLS()
	t.Cleanup(server.Close)
	return server.Listener.Addr().String()
}

// tunnelTo returns a proxy that connects every CONNECT request to one address.
func tunnelTo(t *testing.T, address string, count *atomic.Int32) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		count.Add(1)
		far, dialErr := net.Dial("tcp", address)
		near, _, err := http.NewResponseController(w).Hijack()
		if err != nil || dialErr != nil {
			t.Error(err, dialErr)
			return
		}
		relay := func(to, from net.Conn) {
			_, _ = io.Copy(to, from)
			to.Close()
		}
		fmt.Fprint(near, "HTTP/1.1 200 OK\r\n\r\n")
		go relay(far, near)
		relay(near, far)
	}
}

// Only requests to other systems use the proxy. The truststore, the client certificate and the check
// of the host name apply inside its tunnel.
func TestProxy(t *testing.T) {
	s := newSecrets(t)
	provider := startTLS(t, http.NotFoundHandler(), &tls.Config{
		Certificates: []tls.Certificate{s.issue("a", "provider.test", "exempt.test")}, ClientAuth: tls.RequireAnyClientCert,
	})
	var tunnels atomic.Int32
	proxy := tunnelTo(t, provider, &tunnels)
	plain := httptest.NewServer(proxy)
	defer plain.Close()
	addresses := map[string]string{
		"provider.test:443": provider, "exempt.test:443": provider, "proxy.test:80": plain.Listener.Addr().String(),
		"proxy.test:443": startTLS(t, proxy, &tls.Config{Certificates: []tls.Certificate{s.issue("b", "proxy.test")}}),
	}
	check := func(h *service.Host) {
		if _, err := httpclient.WithoutProxy(h.AnonymousHTTP()).Get("https://provider.test"); err == nil {
			t.Error("the anonymous client has presented a certificate")
		}
		for i, c := range []struct {
			client  *http.Client
			host    string
			tunnels int32
		}{
			{h.HTTP(), "provider.test", 1},
			{h.HTTP(), "wrong.test", 1},
			{h.HTTP(), "exempt.test", 0},
			{h.Peers(), "provider.test", 0},
			{httpclient.WithoutProxy(h.HTTP()), "provider.test", 0},
		} {
			resp, err := c.client.Get("https://" + c.host)
			if err == nil {
				resp.Body.Close()
			}
			_, unverified := errors.AsType[*tls.CertificateVerificationError](err)
			used := tunnels.Swap(0)
			if used != c.tunnels || unverified != (c.host == "wrong.test") || err != nil && !unverified {
				t.Errorf("case %d: got %d tunnels and error %v", i, used, err)
			}
		}
	}
	for _, url := range []string{"http://proxy.test", "https://proxy.test"} {
		env := map[string]string{"https_proxy": url, "NO_PROXY": "exempt.test"}
		err := within(t, s.settings("HTTPS KEY TRUST"), check, func(e *service.Edges) {
			e.Getenv = func(name string) string { return env[name] }
			e.Dial = func(_ context.Context, network, address string) (net.Conn, error) {
				return net.Dial(network, addresses[address]) // fails for any other address
			}
		})
		if err != nil {
			t.Error(err)
		}
	}
}
