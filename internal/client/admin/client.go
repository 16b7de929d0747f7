package admin

import (
	"context"
	"errors"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/clock/sysclock"
	"github.com/moldau/moldau/internal/base/retry"
	"github.com/moldau/moldau/internal/base/waits"
)

// Client performs administrative operations on a cluster. It is safe for
// concurrent use. The context of each call limits how long the call takes.
type Client struct {
	adm     *kadm.Client
	raw     *kgo.Client // for requests that kadm does not support
	seed    *kgo.Broker // the first seed broker, reachable even if its advertised address is not
	timeout time.Duration
}

// NewClient returns a Client that sends its requests through client. The
// timeout is the time that brokers are given to complete an operation.
func NewClient(client *kgo.Client, timeout time.Duration) *Client {
	adm := kadm.NewClient(client)
	adm.SetTimeoutMillis(int32(min(timeout, time.Hour).Milliseconds()))
	return &Client{adm: adm, raw: client, seed: client.SeedBrokers()[0], timeout: timeout}
}

// Kafka returns the underlying franz-go client.
func (c *Client) Kafka() *kgo.Client { return c.raw }

// Request sends one request within the client's timeout. It implements kmsg.Requestor.
func (c *Client) Request(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
	ctx, cancel := c.Bound(ctx)
	defer cancel()
	resp, err := c.raw.Request(ctx, req)
	return resp, RequestError(err, "")
}

// Close closes the underlying franz-go client.
func (c *Client) Close() { c.raw.Close() }

// BrokerTimeout returns the part of an operation's timeout that a single broker
// may use. The remainder leaves time to try other brokers, or to continue
// without an optional response.
func BrokerTimeout(timeout time.Duration) time.Duration { return max(timeout/4, time.Second) }

// retryBackoff is the delay before a request to a coordinator is retried.
const retryBackoff = 100 * time.Millisecond

// retryPolicy returns the policy of administrative operations, which have no injected clock.
func retryPolicy() waits.Policy {
	return waits.Policy{Clock: sysclock.New(), Backoff: retry.Between(retryBackoff, retryBackoff)}
}

// Retry calls f until it succeeds, fails permanently, or ctx is done. It
// retries the errors of a coordinator that is loading, moving, completing a
// transaction, or waiting for its topic to be created.
func Retry(ctx context.Context, f func() error) (err error) {
	_ = retryPolicy().Retry(ctx, func() error { // only the last error tells whether a change may have been applied
		err = f()
		return waits.For(waits.Coordinator, transient(err))
	})
	return err
}

// transient returns err if a retry may succeed, and nil otherwise.
func transient(err error) error {
	for _, code := range []*kerr.Error{kerr.CoordinatorNotAvailable, kerr.CoordinatorLoadInProgress, kerr.NotCoordinator, kerr.ConcurrentTransactions} {
		if errors.Is(err, code) {
			return err
		}
	}
	return nil
}

// orEmpty returns *s, or "" if s is nil.
func orEmpty(s *string) string {
	if s == nil {
		return ""
	}
	return *s
}

// notNil returns list, or an empty slice if list is nil, so that JSON has [] instead of null.
func notNil[T any](list []T) []T {
	if list == nil {
		return []T{}
	}
	return list
}

// JoinIDs formats node or partition IDs as "1,2,3".
func JoinIDs(ids []int32) string {
	parts := make([]string, len(ids))
	for i, id := range ids {
		parts[i] = strconv.Itoa(int(id))
	}
	return strings.Join(parts, ",")
}
