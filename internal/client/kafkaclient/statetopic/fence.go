package statetopic

import (
	"context"
	"errors"
	"net"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/clock"
)

// Fence initializes the client's transactional ID, which fences the previous writer. It returns
// false and no error if the cluster does not support transactions or denies the ID. While the
// cluster is unreachable, it retries until the timeout. The caller must not write after an error.
func Fence(ctx context.Context, client *kgo.Client, on clock.Clock, timeout time.Duration) (fenced bool, err error) {
	until := on.Mono().Add(timeout)
	for {
		producer, _, err := client.ProducerID(ctx)
		var netErr *net.OpError
		switch {
		case err == nil:
			return producer >= 0, nil // franz-go continues without a producer ID if the cluster is too old
		case errors.Is(err, kerr.TransactionalIDAuthorizationFailed), errors.Is(err, kerr.UnsupportedVersion):
			return false, nil
		case !kerr.IsRetriable(err) && !errors.As(err, &netErr):
			return false, err
		case until.Sub(on.Mono()) <= 0, !on.Sleep(retryBackoff, ctx.Done()):
			if errors.Is(err, kerr.CoordinatorNotAvailable) && neverHadTransactions(ctx, client) {
				return false, nil
			}
			return false, err
		}
	}
}

// neverHadTransactions reports whether the transaction state topic does not exist. A cluster with
// fewer brokers than transaction.state.log.replication.factor cannot create it, so no other
// instance has a transactional ID either.
func neverHadTransactions(ctx context.Context, client *kgo.Client) bool {
	const states = "__transaction_state"
	topics, err := kadm.NewClient(client).ListTopicsWithInternal(kadm.WithAuthorizedOps(ctx), states)
	return err == nil && errors.Is(topics[states].Err, kerr.UnknownTopicOrPartition)
}
