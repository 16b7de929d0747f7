package timeout

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/moldau/moldau/clock/sysclock"
)

func TestContext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		expired, cancel := Context(t.Context(), sysclock.New(), time.Minute)
		defer cancel()
		canceled, cancel := Context(t.Context(), sysclock.New(), time.Minute)
		cancel()
		<-expired.Done()
		if took := time.Since(began); took != time.Minute || !errors.Is(expired.Err(), context.DeadlineExceeded) || !errors.Is(canceled.Err(), context.Canceled) {
			t.Errorf("after %v of virtual time the errors are %v and %v", took, expired.Err(), canceled.Err())
		}
	})
}
