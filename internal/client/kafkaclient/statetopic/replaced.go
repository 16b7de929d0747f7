package statetopic

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/base/retry"
)

// ErrReplaced reports that the topic was recreated or truncated, so that the state includes records
// which the topic no longer has. The Reader is then unusable, and so are the clients that have written
// to the topic. Package service runs a service again if it fails with this error.
var ErrReplaced = errors.New("the topic was replaced")

// Health receives the readiness of a service. *service.Host implements it.
type Health interface {
	Ready()
	Unready(why string)
}

const (
	// missingAttempts is the number of consecutive responses without the topic after which it counts as
	// deleted. A broker can learn of a new topic later than the reader.
	missingAttempts = 4
	// missingBackoffMax is the longest time between two requests for a deleted topic.
	missingBackoffMax = time.Second
	// rejectedTimeout is how long the leaders may reject the topic ID although the topic has not
	// changed. The client has then taken the ID of an earlier topic from outdated metadata.
	rejectedTimeout = 30 * time.Second
)

// streak is a period in which an error repeats.
type streak struct {
	active      bool
	first, last clock.Mono
}

// extend records an error, and returns the duration of its streak. A pause starts a new streak.
func (s *streak) extend(now clock.Mono) time.Duration {
	if !s.active || now.Sub(s.last) > rejectedTimeout/2 {
		s.active, s.first = true, now
	}
	s.last = now
	return now.Sub(s.first)
}

// invalidate makes Run and all waiting methods fail with ErrReplaced. The first reason applies.
func (r *Reader) invalidate(reason error) {
	r.fail(fmt.Errorf("read %s: %w: %w", r.cfg.Topic, ErrReplaced, reason))
}

// handleErrors invalidates the reader if the errors of a poll show that the topic was replaced.
func (r *Reader) handleErrors(ctx context.Context, fetches kgo.Fetches) {
	var unknown, rejected bool
	var other error
	fetches.EachError(func(_ string, _ int32, err error) {
		switch {
		case errors.As(err, new(*kgo.ErrDataLoss)):
			r.invalidate(err)
		case errors.Is(err, kerr.UnknownTopicID), errors.Is(err, kerr.InconsistentTopicID):
			rejected = true
		case errors.Is(err, kerr.UnknownTopicOrPartition):
			unknown = true
		case !kerr.IsRetriable(err):
			other = err
		}
	})
	if unknown || rejected {
		r.verifyTopic(ctx)
	}
	if rejected && r.rejections.extend(r.cfg.Clock.Mono()) > rejectedTimeout {
		r.invalidate(kerr.UnknownTopicID)
	}
	if other != nil && ctx.Err() == nil {
		r.cfg.Logger.Warn("cannot read the topic", "topic", r.cfg.Topic, "error", other)
		r.cfg.Clock.Sleep(retryBackoff, ctx.Done())
	}
}

// verifyTopic invalidates the reader if the topic has a new ID. It waits while the topic does not exist.
// It must not create the topic, because an empty topic would prevent a restore or a failback.
func (r *Reader) verifyTopic(ctx context.Context) {
	missing := 0
	for range retry.Between(retryBackoff, missingBackoffMax).Attempts(r.cfg.Clock, ctx.Done()) {
		_, topic, err := r.describe(ctx)
		if err == nil {
			err = kerr.ErrorForCode(topic.ErrorCode)
		}
		deleted, hasID := missing >= missingAttempts, r.id != [16]byte{} // topics have IDs since Kafka 2.8
		switch {
		case errors.Is(err, kerr.UnknownTopicOrPartition):
			missing++
			r.reportMissing(missing)
		case err != nil && deleted:
		case err != nil: // the next fetch fails again
			return
		case hasID && topic.TopicID != r.id, !hasID && deleted:
			r.invalidate(errors.New("it was deleted and created again"))
			return
		default:
			if deleted && r.cfg.Health != nil {
				r.cfg.Health.Ready()
			}
			return
		}
	}
}

// reportMissing repeats the reason at each attempt, because other parts of the service also set its readiness.
func (r *Reader) reportMissing(attempts int) {
	if attempts == missingAttempts {
		r.cfg.Logger.Error("the service's topic was deleted: "+r.missingRemedy(), "topic", r.cfg.Topic)
	}
	if attempts >= missingAttempts && r.cfg.Health != nil {
		r.cfg.Health.Unready(r.missingReason())
	}
}
