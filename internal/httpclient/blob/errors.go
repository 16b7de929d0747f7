package blob

import (
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"

	"github.com/moldau/moldau/disk/object"
	"github.com/moldau/moldau/internal/httpclient"
)

var (
	// ErrRange means that a range starts at or after the end of the object.
	ErrRange = errors.New("the range is not satisfiable")
	// ErrRejected means that the service will never accept the request.
	ErrRejected = errors.New("the request was rejected")
	// ErrEndpoint means that an endpoint must not receive the credentials.
	ErrEndpoint = httpclient.ErrRecipient
	// ErrRetained means that the bucket does not permit the removal of an object yet.
	ErrRetained = fmt.Errorf("%w: a retention policy or a hold protects the object; use a bucket without one, and protect it with versioning or soft delete", object.ErrDenied)
)

// Permanent reports whether a sink should fail instead of repeating a request.
func Permanent(err error) bool {
	return object.Misconfigured(err) || errors.Is(err, ErrRejected)
}

// unexpected returns the temporary error for a response that is not from the service.
func unexpected(resp *http.Response, service string) error {
	host := resp.Request.URL.Host
	if remedy := httpclient.ExplainRedirect(resp, "the endpoint"); remedy != "" {
		return fmt.Errorf("%s responded with status %d: %s", host, resp.StatusCode, remedy)
	}
	if httpclient.TemporaryStatus(resp.StatusCode) {
		return fmt.Errorf("%s responded with status %d", host, resp.StatusCode)
	}
	return fmt.Errorf("the response of %s, with status %d, is not from %s; check the endpoint and the proxy", host, resp.StatusCode, service)
}

// explainConnection adds the remedy to a failure to get any response.
func explainConnection(host string, err error) error {
	remedy := ""
	if _, ok := errors.AsType[*tls.CertificateVerificationError](err); ok {
		remedy = "; if a private authority issued the certificate, set SSL_CERT_FILE to its PEM file"
	}
	if _, ok := errors.AsType[tls.RecordHeaderError](err); ok {
		remedy = "; use http:// in the endpoint"
	}
	if dns, ok := errors.AsType[*net.DNSError](err); ok && dns.IsNotFound {
		remedy = "; check the name of the account or the endpoint"
	}
	return fmt.Errorf("no response from %s: %w%s", host, err, remedy)
}
