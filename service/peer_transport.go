package service

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"

	"github.com/moldau/moldau/internal/security/tlshost"
	"github.com/moldau/moldau/secure"
)

// Among configures t for calls to other services and returns a RoundTripper that wraps it. The
// transport uses this process's dialer and, for HTTPS, this service's TLS keys. If the service has a
// truststore, the transport trusts no other authority, because its requests carry the callers'
// credentials. If callers authenticate with certificates, a forwarded request also names its
// original caller.
func (h *Host) Among(t *http.Transport) http.RoundTripper {
	h.secure(t, h.Settings.Truth("moldau.http.trust.system"))
	return forwardingTransport{t}
}

// Peers returns a client for calls to other instances of this service. It has the transport of
// Among and follows no redirects. It has no timeout, so each request needs a context that limits it.
func (h *Host) Peers() *http.Client {
	transport := h.Among(newTransport())
	if setting, _ := h.Settings.advertisedListener(); setting != "" && h.httpServer.advertised.secured() {
		transport = httpsOnly{transport, setting}
	}
	return &http.Client{Transport: transport, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
}

// HTTP returns a client for calls to other systems, such as an OAuth provider. It trusts the
// service's truststore and the system's certificate authorities. It has no timeout, so each request
// needs a context that limits it.
func (h *Host) HTTP() *http.Client {
	t := newTransport()
	h.secure(t, true)
	return &http.Client{Transport: t}
}

func newTransport() *http.Transport {
	return &http.Transport{MaxIdleConnsPerHost: 16, IdleConnTimeout: idleTimeout, ForceAttemptHTTP2: true}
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

// secure makes t verify each server for the host that it dials.
func (h *Host) secure(t *http.Transport, trustSystem bool) {
	forHost := tlshost.For
	if trustSystem {
		forHost = tlshost.ForOrPublic
	}
	t.DialContext = h.Dial
	t.DialTLSContext = dialTLS(h.Dial, func(host string) *tls.Config {
		config := forHost(h.peerTLS(), host)
		if t.ForceAttemptHTTP2 {
			config.NextProtos = []string{"h2", "http/1.1"}
		}
		return config
	})
}

type dialFunc = func(ctx context.Context, network, address string) (net.Conn, error)

// dialTLS returns a dial function that adds TLS to the connections of dial.
func dialTLS(dial dialFunc, configFor func(host string) *tls.Config) dialFunc {
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := dial(ctx, network, address)
		if err != nil {
			return nil, err
		}
		host, _, _ := net.SplitHostPort(address)
		secured := tls.Client(conn, configFor(host))
		if err := secured.HandshakeContext(ctx); err != nil {
			return nil, errors.Join(err, conn.Close())
		}
		return secured, nil
	}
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
		out.Header.Set(callerHeader, cmp.Or(caller.who.Host, "-")+" "+url.QueryEscape(caller.who.Principal.Name))
	}
	return t.RoundTripper.RoundTrip(out)
}
