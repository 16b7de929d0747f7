package service

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"slices"
	"strconv"
)

// Endpoint is a listener for a protocol other than HTTP. It is at least as secure as the HTTP
// listeners, provided that the protocol obeys its fields.
type Endpoint struct {
	net.Listener
	// TLS is the configuration of the first HTTPS listener, or nil. The protocol starts TLS itself.
	TLS *tls.Config
	// RequiresTLS is true if all HTTP listeners use TLS, or if clients send a secret that the
	// cluster accepts only over TLS.
	RequiresTLS bool
	// RequiresSecret is true if clients authenticate with a password or a token.
	RequiresSecret bool
}

// ListenEndpoint listens on an address for the protocol with the given ALPN name. Without an address,
// it listens on loopback at defaultPort, or at a free port if that port is in use.
func (h *Host) ListenEndpoint(protocol, address string, defaultPort int) (e *Endpoint, err error) {
	all, err := h.Settings.addresses()
	if err != nil {
		return nil, err
	}
	callers := h.httpServer.callers
	e = &Endpoint{RequiresSecret: callers.method == "BASIC" || callers.method == "BEARER"}
	e.RequiresTLS = e.RequiresSecret && h.clients.security.tls != nil || len(all) > 0 && !slices.ContainsFunc(all, isPlain)
	requiresCertificate := false
	if i := slices.IndexFunc(all, isSecured); i >= 0 {
		requiresCertificate = e.RequiresTLS && h.Settings.clientAuth(all[i].name) == "required"
		https, err := h.serverTLS(all[i].name, callers.byCertificate())
		if err != nil {
			return nil, err
		}
		e.TLS = &tls.Config{GetConfigForClient: func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
			config, err := https.GetConfigForClient(hello)
			if err == nil {
				config = config.Clone()
				config.NextProtos = []string{protocol}
			}
			return config, err
		}}
	}
	if address == "" {
		e.Listener, err = h.listenOnLoopback(defaultPort)
		return e, err
	}
	host, _, _ := net.SplitHostPort(address) // Listen reports an invalid address
	if !isLoopback(host) && !requiresCertificate {
		if err := h.checkLending(protocol + "://" + address); err != nil {
			return nil, err
		}
	}
	if e.Listener, err = h.Listen(address); err != nil {
		return nil, fmt.Errorf("listen on %s: %w", address, err)
	}
	return e, nil
}

func isSecured(a address) bool { return a.secured() }
func isPlain(a address) bool   { return !a.secured() }

// listenOnLoopback listens on a default port. If that port is in use, it picks a free port, because
// the user did not request a specific one.
func (h *Host) listenOnLoopback(port int) (net.Listener, error) {
	l, err := h.Listen(net.JoinHostPort(loopback, strconv.Itoa(port)))
	if err != nil && port != 0 {
		h.Logger.Warn("the default port is in use; listening on another port", "port", strconv.Itoa(port), "error", err)
		l, err = h.Listen(net.JoinHostPort(loopback, "0"))
	}
	if err != nil {
		return nil, fmt.Errorf("listen on %s: %w", loopback, err)
	}
	return l, nil
}

// Login holds the unverified credentials of a connection to an Endpoint.
type Login struct {
	// Secret is a password, or a token if authentication.method is BEARER.
	User, Secret string
	Address      string               // the remote host and port
	TLS          *tls.ConnectionState // nil without TLS
}

// ErrUnauthenticated reports that a Login's credentials are missing, wrong or revoked.
var ErrUnauthenticated = errors.New("authentication failed")

// Call authenticates a client and calls handle with a context that has its Caller. The call is
// measured, logged and audited as an HTTP request to a route with the given name. handle returns the
// HTTP status that describes its outcome. If Call returns an error, handle was not called or panicked.
func (h *Host) Call(ctx context.Context, from Login, route string, handle func(context.Context) (status int)) (err error) {
	server := h.httpServer
	seen := server.traffic.begin(discardedResponse{})
	r, err := http.NewRequestWithContext(context.WithValue(ctx, auditKey{}, &seen.note), http.MethodPost, route, nil)
	if err != nil {
		return err
	}
	r.RemoteAddr, r.TLS, r.Pattern = from.Address, from.TLS, route
	switch server.callers.method {
	case "BASIC":
		r.SetBasicAuth(from.User, from.Secret)
	case "BEARER":
		r.Header.Set("Authorization", "Bearer "+from.Secret)
	}
	called := false
	defer func() {
		panicked := recover()
		switch server.traffic.end(seen, r, panicked); {
		case panicked != nil:
			err = errors.New("internal error; see the service's log for details")
		case !called && seen.status == http.StatusUnauthorized:
			err = ErrUnauthenticated
		case !called:
			err = errors.New("cannot authenticate the caller with the cluster: see the service's log for details")
		}
	}()
	server.callers.serve(seen, r, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		called = true
		w.WriteHeader(handle(r.Context()))
	}))
	return nil
}

// discardedResponse is the response of a Call.
type discardedResponse struct{}

func (discardedResponse) Header() http.Header         { return http.Header{} }
func (discardedResponse) WriteHeader(int)             {}
func (discardedResponse) Write(b []byte) (int, error) { return len(b), nil }
