package service

import (
	"context"
	"errors"
	"io"
	"net"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/base/timeout"
)

// nextBrokerDelay is how long a check of a caller waits for a broker before it also asks the next one.
const nextBrokerDelay = 400 * time.Millisecond

// askAnyBroker sends a request that changes nothing, and returns the first response. A frozen broker neither accepts
// nor refuses a request, so the client alone would wait for its timeout. A rejected login counts as a response.
func askAnyBroker[Request any, Response kmsg.Response, P interface {
	*Request
	RequestWith(context.Context, kmsg.Requestor) (Response, error)
}](ctx context.Context, on clock.Clock, client *kgo.Client, req P) (Response, error) {
	type result struct {
		resp Response
		err  error
	}
	targets := []kmsg.Requestor{client}
	for _, broker := range slices.Concat(client.DiscoveredBrokers(), client.SeedBrokers()) {
		targets = append(targets, broker)
	}
	results, pending := make(chan result, len(targets)), 0
	timer := on.NewTimer(nextBrokerDelay)
	defer timer.Stop()
	for {
		if len(targets) > 0 {
			to, own := targets[0], *req // a client sets the version of its request
			go func() {
				// A cancellation would close the connection, and the client would repeat the writes that share it.
				ctx, cancel := timeout.Context(context.WithoutCancel(ctx), on, 2*callerTimeout)
				defer cancel()
				resp, err := P(&own).RequestWith(ctx, to)
				results <- result{resp, err}
			}()
			targets = targets[1:]
			pending++
			timer.Reset(nextBrokerDelay)
		}
		select {
		case <-timer.C():
		case <-ctx.Done():
			return *new(Response), ctx.Err()
		case r := <-results:
			pending--
			hasResponded := r.err == nil || errors.As(r.err, new(*kerr.Error))
			if hasResponded || pending+len(targets) == 0 {
				return r.resp, r.err
			}
		}
	}
}

// ping makes a client authenticate with a broker.
func (h *Host) ping(ctx context.Context, client *kgo.Client) error {
	_, err := askAnyBroker(ctx, h.Clock, client, &kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{}})
	return err
}

// permissionsUnknown is the failure of a query for a caller's permissions.
type permissionsUnknown struct{ cause error }

func (e permissionsUnknown) Unwrap() error { return e.cause }

func (e permissionsUnknown) Error() string {
	isSilent := errors.As(e.cause, new(net.Error)) || errors.Is(e.cause, io.EOF)
	if isSilent || (kgo.IsRetryableBrokerErr(e.cause) && !errors.As(e.cause, new(*kerr.Error))) {
		return "cannot check the permissions, because no broker responds: run 'moldau doctor'"
	}
	return "cannot check the permissions: " + e.cause.Error()
}
