package identity

import (
	"crypto/tls"
	"errors"
	"fmt"
	"net/http"
	"net/url"

	"github.com/moldau/moldau/internal/httpclient"
)

// Error is a failure to obtain a credential. Its text is one line, with the remedy and without secrets.
type Error struct {
	text      string
	temporary bool
}

func (e *Error) Error() string { return e.text }

// Temporary reports whether a retry may succeed without a change of the configuration.
func (e *Error) Temporary() bool { return e.temporary }

// Temporary reports whether err is caused by the outage of a token service.
func Temporary(err error) bool {
	e, ok := errors.AsType[*Error](err)
	return ok && e.temporary
}

// Permanent reports whether err is caused by a rejected or missing credential.
func Permanent(err error) bool {
	e, ok := errors.AsType[*Error](err)
	return ok && !e.temporary
}

// Provider is the name of a cloud in messages.
type Provider string

// Missing returns the error for a process that has no credentials.
func (p Provider) Missing(remedy string) error {
	return &Error{text: fmt.Sprintf("no %s credentials were found; %s", p, remedy)}
}

// Invalid returns the error for credentials that are malformed or were rejected.
func (p Provider) Invalid(cause, remedy string) error {
	return &Error{text: fmt.Sprintf("cannot use the %s credentials: %s; %s", p, httpclient.Excerpt(cause), remedy)}
}

// Outage returns the error for a token service that is unavailable.
func (p Provider) Outage(cause string) error {
	const format = "the %s token service is unavailable: %s; if this lasts, check that this host can reach it"
	return &Error{text: fmt.Sprintf(format, p, httpclient.Excerpt(cause)), temporary: true}
}

// Unreachable returns the error for a request that has no response. caVariable is the environment
// variable that names trusted certificates.
func (p Provider) Unreachable(err error, caVariable string) error {
	if e, ok := errors.AsType[*url.Error](err); ok {
		err = e.Err // the URL may hold a secret
	}
	if _, ok := errors.AsType[*tls.CertificateVerificationError](err); ok {
		return p.Invalid(err.Error(), "if a private CA issued the token service's certificate, set "+caVariable+" to its PEM file")
	}
	if errors.Is(err, http.ErrSchemeMismatch) {
		return p.Invalid("the token service does not use TLS", "check its URL")
	}
	return p.Outage(err.Error())
}
