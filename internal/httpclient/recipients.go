package httpclient

import (
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"strings"
)

// ErrRecipient means that an endpoint must not receive a credential.
var ErrRecipient = errors.New("the endpoint is not allowed")

// Recipients describes the servers that may receive a bearer token of the process. Unlike a
// signature, such a token is of use to any server that sees it. The zero value permits no server.
type Recipients struct {
	// IsVendor reports whether a host belongs to the service for which the token was issued.
	IsVendor func(host string) bool
	// Any permits all other hosts. Set it only if the operator of the process trusts every endpoint.
	Any bool
}

// Check returns an error that wraps ErrRecipient unless an endpoint may receive the token.
func (r Recipients) Check(endpoint *url.URL) error {
	host := endpoint.Hostname()
	isEncrypted := endpoint.Scheme == "https"
	isName := strings.Trim(host, "abcdefghijklmnopqrstuvwxyz0123456789-.") == "" // the zone of an IPv6 address can end like a domain
	isLocal := host == "localhost" || net.ParseIP(host).IsLoopback()
	switch {
	case isEncrypted && isName && r.IsVendor != nil && r.IsVendor(host):
		return nil
	case !r.Any:
		return fmt.Errorf("%w: the worker sends its own credentials to %s://%s only with connector.host.identity.enable=true",
			ErrRecipient, endpoint.Scheme, endpoint.Host)
	case !isEncrypted && !isLocal:
		return fmt.Errorf("%w: an access token requires https://", ErrRecipient)
	}
	return nil
}

// Guard returns a transport that sends only the requests that Check permits.
func (r Recipients) Guard(next http.RoundTripper) http.RoundTripper { return guard{r, next} }

type guard struct {
	recipients Recipients
	next       http.RoundTripper
}

func (g guard) RoundTrip(req *http.Request) (*http.Response, error) {
	err := g.recipients.Check(req.URL)
	if err == nil {
		return g.next.RoundTrip(req)
	}
	if req.Body != nil {
		_ = req.Body.Close() // the contract of RoundTrip
	}
	return nil, err
}

// CloseIdleConnections lets http.Client reach the guarded transport.
func (g guard) CloseIdleConnections() {
	client := http.Client{Transport: g.next}
	client.CloseIdleConnections()
}
