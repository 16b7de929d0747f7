package batch

import (
	"errors"
	"fmt"

	"github.com/moldau/moldau/broker/kafka"
)

// Classes of decoding errors, tested with errors.Is.
var (
	// ErrPartial means that the input ends before the batch does, as with a torn write or a fetch
	// response that was truncated at its size limit.
	ErrPartial = errors.New("record batch is incomplete")
	// ErrCorrupt means that the input is not a valid record batch.
	ErrCorrupt = errors.New("record batch is corrupt")
	// ErrMagic means that the message format is not version 2.
	ErrMagic = errors.New("unsupported message format")
	// ErrTooLarge means that decompression would exceed its limit.
	ErrTooLarge = errors.New("decompressed records are too large")
	// ErrCodec means that the compression codec is unknown.
	ErrCodec = errors.New("unknown compression codec")
)

func corrupt(format string, args ...any) error {
	return fmt.Errorf("%w: "+format, append([]any{ErrCorrupt}, args...)...)
}

// RecordError identifies an invalid record in a rejected batch. Produce responses carry record
// errors from version 8.
type RecordError struct {
	Index   int32 // zero-based index of the record in its batch
	Message string
}

// Error is the reason why Validate rejected a batch.
type Error struct {
	Code    kafka.ErrorCode
	Message string
	Records []RecordError // at most recordErrorsMax; nil if the batch as a whole is invalid
	cause   error
}

func (e *Error) Error() string { return e.Code.Name() + ": " + e.Message }

// Unwrap returns the underlying decoding error, if any.
func (e *Error) Unwrap() error { return e.cause }

func reject(code kafka.ErrorCode, format string, args ...any) *Error {
	return &Error{Code: code, Message: fmt.Sprintf(format, args...)}
}

// rejectCause wraps a decoding error in an Error.
func rejectCause(code kafka.ErrorCode, cause error) *Error {
	return &Error{Code: code, Message: cause.Error(), cause: cause}
}
