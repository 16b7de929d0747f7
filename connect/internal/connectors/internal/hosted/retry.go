package hosted

import (
	"context"
	"time"

	"github.com/moldau/moldau/clock/sysclock"
	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/internal/base/retry"
)

// backoffMax is the maximum delay between two attempts, unless the user or the server requests more.
const backoffMax = 30 * time.Second

// Retry calls f, and calls it again up to retries times while its error is retriable. The delay
// starts at backoff and doubles. It is at least as long as the server's Retry-After header requests.
// f must be safe to repeat after an attempt with an unknown outcome.
func Retry(ctx context.Context, t *sdk.Task, retries int64, backoff time.Duration, f func() error) error {
	for try := int64(0); ; try++ {
		err := f()
		if !sdk.IsRetriable(err) || try >= retries {
			return err
		}
		t.Retrying(err)
		delay := retry.Between(backoff, max(backoff, backoffMax)).Delay(int(try))
		if !t.Sleep(ctx, max(retry.Jitter(delay, sysclock.Entropy{}), AsError(err).RetryAfter)) {
			return ctx.Err()
		}
	}
}
