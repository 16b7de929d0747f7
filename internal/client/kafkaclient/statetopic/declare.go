package statetopic

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/moldau/moldau/internal/base/timeout"
	"github.com/moldau/moldau/internal/client/admin/topicadmin"
	"github.com/moldau/moldau/internal/protocol/clusterlevel"
)

const (
	// declareTimeout limits one attempt, because a service must also start while there is no active controller.
	declareTimeout = 2 * time.Second
	// declareInterval is the time between two attempts.
	declareInterval = 10 * time.Second
)

// remembers reports whether the cluster remembers state topics. Apache Kafka does not.
func (r *Reader) remembers(ctx context.Context) (bool, error) {
	cluster, err := clusterlevel.Require(ctx, r.client)
	return cluster.Level != nil, err
}

// declare makes the cluster remember that the existing topic holds state, so that no later start replaces
// it with an empty topic. See package stateapi.
func (r *Reader) declare(ctx context.Context) error {
	ctx, cancel := timeout.Context(ctx, r.cfg.Clock, declareTimeout)
	defer cancel()
	remembers, err := r.remembers(ctx)
	if !remembers {
		return err
	}
	// Without partitions, the request cannot create a topic that has just been deleted.
	err = topicadmin.Ensure(ctx, r.client, topicadmin.Spec{Name: r.cfg.Topic, Replicas: -1, State: true})
	if err != nil && !errors.Is(err, kerr.TopicAuthorizationFailed) { // such a user cannot create an empty topic either
		return fmt.Errorf("declare topic %s as a state topic: %w", r.cfg.Topic, err)
	}
	return nil
}

// declareLater repeats a failed declaration until it succeeds or ctx is canceled.
func (r *Reader) declareLater(ctx context.Context) {
	warned := false
	for err := r.undeclared; err != nil && r.cfg.Clock.Sleep(declareInterval, ctx.Done()); {
		err = r.declare(ctx)
		if err != nil && !warned && ctx.Err() == nil {
			warned = true
			r.cfg.Logger.Warn("a later start would not notice that the topic was deleted; retrying", "topic", r.cfg.Topic, "error", err)
		}
	}
}
