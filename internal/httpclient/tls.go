package httpclient

import (
	"crypto/tls"
	"net/http"

	"github.com/moldau/moldau/internal/security/tlshost"
)

// hostTLS is a transport that obtains a TLS configuration for each connection.
type hostTLS struct {
	*http.Transport
	configFor func(host string) *tls.Config
}

func newHostTLS(base *http.Transport, configFor func(host string) *tls.Config) hostTLS {
	base.DialTLSContext = tlshost.Dialer(base.DialContext, func(host string) *tls.Config {
		config := configFor(host)
		if base.ForceAttemptHTTP2 {
			config.NextProtos = []string{"h2", "http/1.1"}
		}
		return config
	})
	return hostTLS{base, configFor}
}

// RoundTrip gives a request through a proxy its own transport. Inside a tunnel, net/http does not
// call DialTLSContext, so the shared transport would ignore the truststore and the client's key.
func (t hostTLS) RoundTrip(r *http.Request) (*http.Response, error) {
	if t.Proxy == nil || r.URL.Scheme != "https" {
		return t.Transport.RoundTrip(r)
	}
	proxy, err := t.Proxy(r)
	if err != nil || proxy == nil {
		return t.Transport.RoundTrip(r) // reports the same error
	}
	tunnel := newHostTLS(&http.Transport{
		Proxy:                 http.ProxyURL(proxy),
		DialContext:           t.DialContext,
		TLSClientConfig:       t.configFor(r.URL.Hostname()),
		TLSHandshakeTimeout:   t.TLSHandshakeTimeout,
		ResponseHeaderTimeout: t.ResponseHeaderTimeout,
		DisableKeepAlives:     true,
	}, t.configFor)
	return tunnel.Transport.RoundTrip(r)
}
