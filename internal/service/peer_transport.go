package service

import (
	"crypto/tls"
	"fmt"
	"net/http"

	"github.com/moldau/moldau/internal/httpclient"
	"github.com/moldau/moldau/internal/security/tlshost"
	"github.com/moldau/moldau/secure"
)

// Among configures t for calls to other services and returns a RoundTripper that wraps it. The
// transport uses this process's dialer and, for HTTPS, this service's TLS keys. If the service has a
// truststore, the transport trusts no other authority, because its requests carry the callers'
// credentials. If callers authenticate with certificates, a forwarded request also names its
// original caller. The proxy variables in the environment do not apply.
func (h *Host) Among(t *http.Transport) http.RoundTripper {
	tlsFor := h.tlsFor(h.Settings.Bool("moldau.http.trust.system"))
	client := httpclient.New(httpclient.Options{Base: t, Dial: h.Dial, Direct: true, TLSFor: tlsFor})
	return forwardingTransport{client.Transport}
}

// Peers returns a client for calls to other instances of this service. It has the transport of
// Among and follows no redirects. It has no timeout, so each request needs a context that limits it.
func (h *Host) Peers() *http.Client {
	transport := h.Among(http2Base())
	if setting, _ := h.Settings.advertisedListener(); setting != "" && h.httpServer.advertised.secured() {
		transport = httpsOnly{transport, setting}
	}
	return httpclient.Over(transport, 0)
}

// HTTP returns a client for calls to other systems, such as an OAuth provider. It trusts the
// service's truststore and the system's certificate authorities. It has no timeout, so each request
// needs a context that limits it. It uses the proxy variables from Edges.Getenv. After a redirect to
// another server, it sends neither credentials nor a body.
func (h *Host) HTTP() *http.Client { return h.httpWith(h.tlsFor(true)) }

// AnonymousHTTP is like HTTP, but presents no certificate. It is for addresses that the service's callers choose.
func (h *Host) AnonymousHTTP() *http.Client {
	return h.httpWith(func(host string) *tls.Config {
		config := h.tlsFor(true)(host)
		config.Certificates, config.GetClientCertificate = nil, nil
		return config
	})
}

func (h *Host) httpWith(tlsFor func(host string) *tls.Config) *http.Client {
	return httpclient.New(httpclient.Options{
		Dial: h.Dial, Direct: h.edges.Getenv == nil, Getenv: h.edges.Getenv,
		Base: http2Base(), TLSFor: tlsFor, Redirects: httpclient.FollowReads,
	})
}

func http2Base() *http.Transport {
	base := httpclient.NewBase()
	base.ForceAttemptHTTP2 = true
	return base
}

// loadPeerKeys loads the TLS configuration for outgoing HTTP connections, which is that of the
// advertised listener.
func (h *Host) loadPeerKeys() error {
	all, err := h.Settings.addresses()
	if err != nil {
		return err
	}
	listener := "https"
	if len(all) > 0 && all[0].secured() {
		listener = all[0].name
	}
	keeper, err := secure.Keep(h.httpsSource(listener), secure.Source.Client)
	if err != nil {
		return fmt.Errorf("https: %w", err)
	}
	h.peerTLS = h.reloading(keeper)
	return nil
}

// tlsFor returns a function that configures TLS for a host with the service's current keys.
func (h *Host) tlsFor(trustSystem bool) func(host string) *tls.Config {
	forHost := tlshost.For
	if trustSystem {
		forHost = tlshost.ForOrPublic
	}
	return func(host string) *tls.Config { return forHost(h.peerTLS(), host) }
}

// httpsOnly rejects requests to an instance that advertises an HTTP address.
type httpsOnly struct {
	http.RoundTripper
	setting string
}

func (t httpsOnly) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.URL.Scheme == "https" {
		return t.RoundTripper.RoundTrip(r)
	}
	if r.Body != nil {
		_ = r.Body.Close() // a RoundTripper must close the body
	}
	return nil, fmt.Errorf("%s requires HTTPS, but the instance at %s advertises HTTP", t.setting, r.URL.Host)
}

// forwardingTransport adds the caller in a request's context to the forwarded request.
type forwardingTransport struct{ http.RoundTripper }

func (t forwardingTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	caller := CallerOf(r.Context())
	out := r.Clone(r.Context())
	out.Header.Del(callerHeader) // the peer trusts this service, so a caller must not supply the header
	if caller != nil {           // a peer that authenticates by certificate would otherwise grant this service's permissions
		out.Header.Set(callerHeader, formatCaller(caller.who))
	}
	return t.RoundTripper.RoundTrip(out)
}
