package httpclient

import (
	"context"
	"crypto/tls"
	"net"
	"net/http"
	"time"
)

const (
	// idleTimeout is shorter than that of Moldau's servers, so that the client closes a connection first.
	idleTimeout        = time.Minute
	idleConnectionsMax = 16 // for each server
	handshakeTimeout   = 30 * time.Second
)

// Options configures a client. The zero value suits a request to an external system.
type Options struct {
	// Dial opens connections. If it is nil, the operating system opens them.
	Dial func(ctx context.Context, network, address string) (net.Conn, error)
	// Direct disables the proxy.
	Direct bool
	// Getenv reads the proxy variables. The default is os.Getenv.
	Getenv func(name string) string
	// TLS configures all connections. The default trusts the system's certificate authorities.
	TLS *tls.Config
	// TLSFor replaces TLS if the configuration depends on the host or changes over time. It must
	// return a new value, with ServerName set, for each connection. It requires Dial. Tunnels through
	// a proxy are then not reused.
	TLSFor func(host string) *tls.Config
	// Redirects selects the redirects to follow. The default is FollowNone.
	Redirects RedirectPolicy
	// Timeout limits a request, including its response body. If it is zero, each request needs a
	// context that limits it.
	Timeout time.Duration
	// NoKeepAlive closes each connection after one request, so the client needs no cleanup.
	NoKeepAlive bool
	// Base is the transport that New completes and owns. The default is NewBase().
	Base *http.Transport
}

// NewBase returns the default of Options.Base, for a caller that adjusts protocols or limits. With
// Dial or a TLS configuration, HTTP/2 requires ForceAttemptHTTP2, because it rejects some cipher suites.
func NewBase() *http.Transport {
	return &http.Transport{
		MaxIdleConnsPerHost: idleConnectionsMax,
		IdleConnTimeout:     idleTimeout,
		TLSHandshakeTimeout: handshakeTimeout,
		HTTP2:               &http.HTTP2Config{SendPingTimeout: idleTimeout}, // detects a dead connection
	}
}

// New returns a client with its own connection pool.
func New(o Options) *http.Client {
	client := Over(newTransport(o), o.Timeout)
	if o.Redirects != nil {
		client.CheckRedirect = o.Redirects
	}
	return client
}

// Over returns a client for a transport that wraps the transport of another client. It follows no
// redirects, because such a wrapper usually adds credentials to every request.
func Over(transport http.RoundTripper, timeout time.Duration) *http.Client {
	return &http.Client{Transport: transport, Timeout: timeout, CheckRedirect: FollowNone}
}

func newTransport(o Options) http.RoundTripper {
	t := o.Base
	if t == nil {
		t = NewBase()
	}
	if o.Dial != nil {
		t.DialContext = o.Dial
	}
	if !o.Direct {
		t.Proxy = Proxy(o.Getenv)
	}
	if o.NoKeepAlive {
		t.DisableKeepAlives = true
	}
	if o.TLS != nil {
		t.TLSClientConfig = o.TLS.Clone() // net/http adds its protocols to the value
	}
	if o.TLSFor != nil {
		return newHostTLS(t, o.TLSFor)
	}
	return t
}
