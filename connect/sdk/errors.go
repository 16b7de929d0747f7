package sdk

import "errors"

type retriable struct{ error }

func (r retriable) Unwrap() error { return r.error }

// Retriable marks an error as transient, such as an error from a restarting server. It corresponds
// to RetriableException in Kafka Connect. The worker retries the same call until
// errors.retry.timeout expires, and then restarts the task.
func Retriable(err error) error {
	if err == nil {
		return nil
	}
	return retriable{err}
}

// IsRetriable reports whether err was marked with Retriable.
func IsRetriable(err error) bool {
	var r retriable
	return errors.As(err, &r)
}

// partly is the error of a Put that stopped before its last record.
type partly struct {
	error
	written int
}

func (p partly) Unwrap() error { return p.error }
func (p partly) Written() int  { return p.written }

// Partly wraps the error of a Put that partially succeeded. The first written records were written
// or rejected, and the remaining records were not touched. The worker does not deliver the written
// records again. A sink that buffers must still hold all records that it has not made durable,
// because the worker commits them after the next Flush.
func Partly(written int, err error) error {
	if err == nil {
		return nil
	}
	return partly{err, written}
}

// Written returns the number of records that was passed to Partly, or 0 for any other error.
func Written(err error) int {
	var p partly
	if errors.As(err, &p) {
		return p.written
	}
	return 0
}
