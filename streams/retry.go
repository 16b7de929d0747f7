package streams

import (
	"context"
	"fmt"
	"time"

	"github.com/moldau/moldau/streams/internal/engine"
)

// Temporary marks an error that may pass and is not the record's fault, such as a database that does
// not answer. Return it from a codec, a Process function or a timer, or panic with it in a function that
// returns no error. OnFailure is not asked: the instance goes back to its last commit, pauses, and tries
// again for as long as the error lasts. Temporary(nil) is nil.
func Temporary(err error) error {
	if err == nil {
		return nil
	}
	return engine.Temporary{Err: err}
}

// Fatal marks an error that every record would meet until a person does something, such as a wrong
// password. OnFailure is not asked: Run ends with the error, and the record is processed after the next
// start. Fatal(nil) is nil.
func Fatal(err error) error {
	if err == nil {
		return nil
	}
	return engine.Fatal{Err: err}
}

// The pause after a temporary failure doubles within these bounds, until something is committed.
const retryPauseMin, retryPauseMax = 100 * time.Millisecond, 5 * time.Second

// retry takes the work since the last commit back after a temporary failure, and pauses. The
// instance stays in its group. It then begins with one record in a commit, so that the records before the
// failure are done only once more, and so that it gets on if the failure comes and goes.
func (s *session) retry(ctx context.Context, cause error) error {
	x := &s.trial
	x.limit, x.pause = 1, min(max(2*x.pause, retryPauseMin), retryPauseMax)
	s.a.cfg.Logger.Warn("a failure may pass: the instance pauses, and tries again from its last commit", "cause", cause, "pause", x.pause)
	end, cancel := context.WithTimeout(ctx, endTimeout)
	defer cancel()
	if err := s.cl.Flush(end); err != nil { // no answer to an old record may come after the abort
		return fmt.Errorf("after a temporary failure: %w", err)
	}
	if err := s.abort(end); err != nil {
		return fmt.Errorf("after a temporary failure: %w", err)
	}
	s.cl.AllowRebalance()
	return pause(ctx, x.pause)
}
