package topicadmin

import (
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"
)

// Error is an error code returned by a broker.
type Error struct {
	Code    *kerr.Error
	Message string // from the broker, or the standard description of the code
}

func (e *Error) Error() string { return e.Code.Message + ": " + e.Message }
func (e *Error) Unwrap() error { return e.Code }

var errOmitted = errors.New("the response omits the topic")

// CodeError returns the *Error for the error code of a response, or nil.
func CodeError(code int16, message *string) error {
	if code == 0 {
		return nil
	}
	typed := kerr.TypedErrorForCode(code)
	if message == nil || *message == "" {
		return &Error{typed, typed.Description}
	}
	return &Error{typed, *message}
}
