package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"slices"
	"strings"
	"syscall"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/client/admin/topicadmin"
)

// ErrTimeout is returned when an operation does not complete in time.
var ErrTimeout = errors.New("timed out")

// Error is an error code returned by a broker.
type Error = topicadmin.Error

// An ExplainedError has a message that is ready to be shown to a user. Cause
// returns such an error instead of the system error that it wraps.
type ExplainedError interface {
	error
	Explained()
}

// Cause returns the root cause of a network or file error, without the context
// that the client library and the standard library add. Every kind of timeout
// becomes ErrTimeout. Other errors are returned unchanged.
func Cause(err error) error {
	var op *net.OpError
	var errno syscall.Errno
	var closed *kgo.ErrFirstReadEOF
	var explained ExplainedError
	var netErr net.Error
	switch {
	case errors.As(err, &explained):
		return explained
	case errors.As(err, &closed):
		return errors.New("the broker closed the connection: it may be disconnected from its cluster, or may require TLS or SASL")
	case errors.As(err, &errno):
		return errno
	case errors.Is(err, context.DeadlineExceeded), errors.Is(err, os.ErrDeadlineExceeded), errors.As(err, &netErr) && netErr.Timeout(), errors.Is(err, kgo.ErrRecordTimeout):
		return ErrTimeout
	case errors.As(err, &op):
		return op.Err
	}
	return err
}

// RequestError converts an error of the client library. If err holds a Kafka
// error code, the result is an *Error with the broker's message, which may be
// empty. For other errors and for an ExplainedError, the result is Cause(err).
func RequestError(err error, message string) error {
	var converted *Error
	var explained ExplainedError
	var code *kerr.Error
	switch {
	case errors.As(err, &converted):
		return err
	case errors.As(err, &code) && !errors.As(err, &explained):
		return &Error{Code: code, Message: cmp.Or(message, code.Description)}
	}
	return Cause(err)
}

// IsUnsupported reports whether a request failed because the broker does not know it. The client
// library exports no error value for this.
func IsUnsupported(err error) bool {
	return err != nil && (errors.Is(err, kerr.UnsupportedVersion) || strings.Contains(err.Error(), "broker is too old"))
}

// codeError returns the error for the error code of a response, or nil.
func codeError(code int16, message *string) error {
	return topicadmin.CodeError(code, message)
}

// changeError converts the error of a request that modifies the cluster. If no
// response arrived, the cluster may still have applied the change.
func changeError(err error) error {
	var code *kerr.Error
	if errors.As(err, &code) {
		return RequestError(err, "")
	}
	return fmt.Errorf("%w; the change may still take effect", Cause(err))
}

// detailedError matches a sentinel error but has a more specific message.
type detailedError struct {
	sentinel error
	message  string
}

func (e *detailedError) Error() string { return e.message }
func (e *detailedError) Unwrap() error { return e.sentinel }

// detailf returns an error with the given message that matches sentinel.
func detailf(sentinel error, format string, args ...any) error {
	return &detailedError{sentinel, fmt.Sprintf(format, args...)}
}

// PartialError lists the resources for which an operation failed. The results
// for the other resources are valid. The zero value is an empty list.
type PartialError struct {
	Failures []Failure
}

// Failure is the error for one resource.
type Failure struct {
	Op  string // the operation and the resource, such as "delete topic orders"
	Err error
}

// Add appends a failure. The arguments err and message are those of RequestError.
func (e *PartialError) Add(op string, err error, message string) {
	e.Failures = append(e.Failures, Failure{op, RequestError(err, message)})
}

// Err returns e, or nil if there are no failures.
func (e *PartialError) Err() error {
	if len(e.Failures) == 0 {
		return nil
	}
	return e
}

func (e *PartialError) Error() string {
	parts := make([]string, len(e.Failures))
	for i, f := range e.Failures {
		parts[i] = f.Op + ": " + f.Err.Error()
	}
	return strings.Join(parts, "; ")
}

// Is reports whether any of the failures matches target.
func (e *PartialError) Is(target error) bool {
	return slices.ContainsFunc(e.Failures, func(f Failure) bool { return errors.Is(f.Err, target) })
}

// IsPartial reports whether err is a *PartialError, in which case the results
// that were returned with it are valid.
func IsPartial(err error) bool {
	_, ok := err.(*PartialError) // not errors.As: an operation that wraps a PartialError has no results
	return ok
}

// FirstFailure returns the first failure of a *PartialError, and other errors unchanged. It suits an
// operation on a single resource.
func FirstFailure(err error) error {
	if partial, ok := errors.AsType[*PartialError](err); ok {
		return partial.Failures[0].Err
	}
	return err
}
