package engine

import (
	"context"
	"errors"
	"fmt"
	"net/http"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/moldau/moldau/internal/httpclient/jsonapi"
	"github.com/moldau/moldau/internal/httpclient/sibling"
	"github.com/moldau/moldau/serde"
	"github.com/moldau/moldau/sql/internal/format"
	"github.com/moldau/moldau/sql/internal/sqlerr"
	"github.com/moldau/moldau/streams"
)

// Class is the kind of an error, which a protocol maps to its own codes.
type Class int

// The classes of errors.
const (
	Internal    Class = iota
	Invalid           // the statement is rejected; it may be a *sqlerr.Error
	Denied            // the caller has no permission
	Unavailable       // the statement may succeed later
	Behind            // the server has not applied a command that the caller requires
	Busy              // the server has reached its limit on concurrent queries
	Misplaced         // the statement must be passed to Query or Print
	Untrue            // an ASSERT statement failed
	NoRegistry        // the statement needs a schema registry
)

type classified struct {
	class Class
	error
}

func (c classified) Unwrap() error { return c.error }

func errorf(class Class, text string, args ...any) error {
	return classified{class, fmt.Errorf(text, args...)}
}

// Unavailablef returns an error of the class Unavailable, for implementations of Peers.
func Unavailablef(text string, args ...any) error { return errorf(Unavailable, text, args...) }

// Deniedf returns an error of the class Denied, for implementations of Peers.
func Deniedf(text string, args ...any) error { return errorf(Denied, text, args...) }

// ClassOf returns the class of an error that the engine returned.
func ClassOf(err error) Class {
	if c, ok := errors.AsType[classified](err); ok {
		return c.class
	}
	status := jsonapi.StatusOf(err)
	if e, ok := errors.AsType[*serde.Error](err); ok {
		status = e.Status
	}
	_, rejected := errors.AsType[*sqlerr.Error](err)
	kafka, _ := errors.AsType[*kerr.Error](err)
	switch {
	case kafka == kerr.TopicAuthorizationFailed, kafka == kerr.GroupAuthorizationFailed, kafka == kerr.ClusterAuthorizationFailed,
		status == http.StatusForbidden, status == http.StatusUnauthorized:
		return Denied
	case errors.Is(err, sibling.ErrAbsent), errors.Is(err, format.ErrNoRegistry):
		return NoRegistry
	case errors.Is(err, context.DeadlineExceeded), errors.Is(err, context.Canceled), errors.Is(err, format.ErrUnavailable), kafka != nil && kafka.Retriable:
		return Unavailable
	case rejected, kafka != nil, errors.Is(err, serde.ErrRules), errors.Is(err, streams.ErrStateTooLarge), status >= http.StatusBadRequest && status < http.StatusInternalServerError:
		return Invalid
	}
	return Internal
}
