package streams

import (
	"context"
	"fmt"
	"time"

	"github.com/moldau/moldau/internal/base/retry"
	"github.com/moldau/moldau/internal/base/sleep"
	"github.com/moldau/moldau/streams/internal/engine"
)

// Temporary marks an error as transient and not caused by the record, such as an unreachable
// database. Return the error from a codec, a Process function or a punctuation. In a function that
// returns no error, panic with it.
//
// Config.OnFailure is not called. The instance rolls back to its last commit, backs off, and
// retries for as long as the error persists. Temporary(nil) returns nil.
func Temporary(err error) error {
	if err == nil {
		return nil
	}
	return engine.Temporary{Err: err}
}

// Fatal marks an error that every record would cause until an operator intervenes, such as a wrong
// password. Config.OnFailure is not called. Run returns the error, and the record is processed
// again after the next start. Fatal(nil) returns nil.
func Fatal(err error) error {
	if err == nil {
		return nil
	}
	return engine.Fatal{Err: err}
}

// The backoff after a temporary failure doubles within these limits, until a commit succeeds.
const retryPauseMin, retryPauseMax = 100 * time.Millisecond, 5 * time.Second

// retry rolls back to the last commit after a temporary failure, and backs off. The instance stays
// in its group. It then resumes with one record per commit, so that the records before the failure
// are repeated only once, and so that it makes progress if the failure is intermittent.
func (s *session) retry(ctx context.Context, cause error) error {
	x := &s.bisection
	x.limit, x.pause = 1, retry.Between(retryPauseMin, retryPauseMax).Next(x.pause)
	s.a.cfg.Logger.Warn("temporary failure: the instance backs off and retries from its last commit", "cause", cause, "pause", x.pause)
	end, cancel := context.WithTimeout(ctx, endTimeout)
	defer cancel()
	if err := s.flush(end); err != nil { // no produce response for an old record may arrive after the abort
		return fmt.Errorf("after a temporary failure: %w", err)
	}
	if err := s.abort(end); err != nil {
		return fmt.Errorf("after a temporary failure: %w", err)
	}
	s.cl.AllowRebalance()
	return sleep.For(ctx, x.pause)
}
