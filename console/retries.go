package console

import (
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// quickRetries is the number of retries that follow almost at once. The client sends each to another broker, so
// a page finds a live broker without a noticeable delay.
const quickRetries = 20

// backoff returns the pause before a retry.
func backoff(failures int) time.Duration {
	if failures <= quickRetries {
		return 5 * time.Millisecond
	}
	return 250 * time.Millisecond << min(failures-quickRetries-1, 3)
}

// briefRetries returns the options of a client whose requests fail within about a second.
func briefRetries() []kgo.Opt {
	return []kgo.Opt{kgo.RetryBackoffFn(backoff), kgo.RequestRetries(quickRetries + 2)}
}
