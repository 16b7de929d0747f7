package roundtrip

import (
	"context"
	"net/http"
)

// Reloading returns a Restore event for the destination of a sink. A sink does not notice a restore, so
// the event follows the manual: it stops the sink and resets its offsets. backup copies the destination,
// and returns the function that restores the copy.
func (trip *Trip) Reloading(role string, backup func() (restore func())) func(context.Context) error {
	return func(ctx context.Context) error {
		restore := backup()
		if err := trip.Write(ctx); err != nil {
			return err
		}
		if err := trip.Settle(ctx); err != nil {
			return err
		}
		path := "/connectors/" + trip.worker.name + "-" + role
		if err := trip.worker.insist(ctx, http.MethodPut, path+"/stop", nil); err != nil {
			return err
		}
		if err := trip.worker.insist(ctx, http.MethodDelete, path+"/offsets", nil); err != nil { // succeeds when the tasks have stopped
			return err
		}
		restore()
		return trip.worker.insist(ctx, http.MethodPut, path+"/resume", nil)
	}
}
