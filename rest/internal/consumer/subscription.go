package consumer

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/service"
	"github.com/moldau/moldau/rest/internal/metadata"
	"github.com/moldau/moldau/rest/internal/wire"
)

const (
	// joinTimeout is how long requests wait for the first assignment of a subscription.
	joinTimeout = 15 * time.Second
	// checkInterval is the time between two checks for an assignment.
	checkInterval   = 25 * time.Millisecond
	patternBytesMax = 1000
)

// subscription is the membership of an instance in its group.
type subscription struct {
	topics  []string
	pattern *regexp.Regexp // nil unless topics is empty

	member    *kgo.Client
	caller    *service.Caller // whose credentials member uses
	joinBy    clock.Mono
	joined    atomic.Bool
	rejection atomic.Pointer[error]
}

// Subscribe replaces the subscription with a list of topics or a pattern.
func (in *Instance) Subscribe(ctx context.Context, topics []string, pattern string) (err error) {
	s := &subscription{topics: slices.Compact(slices.Sorted(slices.Values(topics)))}
	switch {
	case len(topics) > 0 && pattern != "":
		return wire.Errorf(wire.IllegalState, "A subscription has either topics or a topic_pattern.")
	case len(topics) == 0 && pattern == "":
		return in.Unsubscribe(ctx)
	case in.subscription == nil && len(in.Assignment()) > 0:
		return wire.Errorf(wire.IllegalState, "The instance has assigned partitions. Delete its subscription to remove them.")
	case len(topics) > partitionsMax || len(pattern) > patternBytesMax:
		return wire.Errorf(http.StatusUnprocessableEntity, "A subscription can have at most %d topics, or a pattern of %d bytes.", partitionsMax, patternBytesMax)
	case slices.ContainsFunc(topics, func(t string) bool { return !metadata.ValidName(t) }):
		return wire.Errorf(http.StatusUnprocessableEntity, "A topic name is empty or too long.")
	case pattern != "":
		s.pattern, err = regexp.Compile("^(?:" + pattern + ")$")
		if err != nil {
			return wire.Errorf(http.StatusUnprocessableEntity, "The topic_pattern is invalid: %v", err)
		}
	}
	if in.subscription != nil && slices.Equal(in.subscription.selection(), s.selection()) {
		return nil
	}
	existing, err := s.existing(ctx, in.client.Load())
	if err != nil {
		return err
	}
	err = in.release(ctx)
	if err != nil {
		return err
	}
	s.joined.Store(len(existing) == 0) // the client joins only when a topic exists
	return in.join(s)
}

func (s *subscription) selection() []string {
	if s.pattern != nil {
		return []string{s.pattern.String()}
	}
	return s.topics
}

// existing returns the selected topics that exist. It fails if the caller may not describe a named topic.
func (s *subscription) existing(ctx context.Context, client *kgo.Client) (names []string, err error) {
	req := metadata.Request(s.topics...)
	if s.pattern != nil {
		req.Topics = nil
	}
	resp, err := req.RequestWith(ctx, client)
	if err != nil {
		return nil, err
	}
	for _, t := range resp.Topics {
		switch err := kerr.ErrorForCode(t.ErrorCode); {
		case t.Topic == nil:
		case err != nil && !wire.Retriable(err):
			return nil, fmt.Errorf("topic %s: %w", *t.Topic, err)
		case err == nil && (s.pattern == nil || !t.IsInternal && s.pattern.MatchString(*t.Topic)):
			names = append(names, *t.Topic)
		}
	}
	slices.Sort(names)
	return names, nil
}

// Topics returns the subscribed topics.
func (in *Instance) Topics(ctx context.Context) ([]string, error) {
	switch s := in.subscription; {
	case s == nil:
		return nil, nil
	case s.pattern == nil:
		return s.topics, nil
	default:
		return s.existing(ctx, in.client.Load())
	}
}

// join starts the membership. The assignors are eager, so each callback concerns the whole assignment.
func (in *Instance) join(s *subscription) (err error) {
	type offsets = map[string]map[int32]kgo.Offset
	h := in.config.Host
	options := []kgo.Opt{
		kgo.ConsumerGroup(in.id.Group), kgo.ConsumeTopics(s.selection()...), kgo.Balancers(kgo.RangeBalancer(), kgo.RoundRobinBalancer()),
		kgo.SessionTimeout(in.config.SessionTimeout), kgo.HeartbeatInterval(time.Second), kgo.MetadataMaxAge(metadata.Recent),
		kgo.RebalanceTimeout(in.config.PollInterval + autoCommitTimeout), kgo.WithHooks(s), kgo.DisableAutoCommit(), kgo.DisableClientMetrics(),
		kgo.AdjustFetchOffsetsFn(func(context.Context, offsets) (offsets, error) { return offsets{}, nil }), // this client fetches nothing
		kgo.OnPartitionsAssigned(func(_ context.Context, _ *kgo.Client, assigned map[string][]int32) {
			var keys []metadata.Key
			for topic, partitions := range assigned { //det:ok the keys are stored in a map
				for _, p := range partitions {
					keys = append(keys, metadata.Key{Topic: topic, Partition: p})
				}
			}
			in.assign(keys)
			s.joined.Store(true)
			s.rejection.Store(nil)
		}),
		kgo.OnPartitionsRevoked(func(ctx context.Context, member *kgo.Client, _ map[string][]int32) { in.revoke(ctx, member) }),
		kgo.OnPartitionsLost(func(context.Context, *kgo.Client, map[string][]int32) { in.dropPositions() }),
	}
	if s.pattern != nil {
		options = append(options, kgo.ConsumeRegex())
	}
	s.member, err = h.ClientAs(in.caller, options...)
	if err != nil {
		return err
	}
	s.caller, s.joinBy = in.caller, h.Clock.Mono().Add(joinTimeout)
	in.subscription = s
	return nil
}

// Unsubscribe removes the subscription or the manual assignment.
func (in *Instance) Unsubscribe(ctx context.Context) error {
	in.confirm()
	return in.release(ctx)
}

// release gives up the partitions. It confirms nothing, because a client can change its subscription while it
// processes records.
func (in *Instance) release(ctx context.Context) error {
	err := in.autoCommit(ctx)
	in.leave()
	in.mu.Lock()
	in.state = owned
	in.mu.Unlock()
	if err != nil {
		return fmt.Errorf("the instance has released its partitions, but its offsets were not committed: %w", err)
	}
	return nil
}

func (in *Instance) leave() {
	in.assign(nil) // nothing is left for the callback to commit
	if in.subscription != nil {
		in.config.Host.CloseClient(in.subscription.member)
		in.subscription = nil
		in.assign(nil)
	}
}

// awaitAssignment waits for the first rebalance, so that the first poll returns the available records.
// It returns the error that keeps the instance out of its group.
func (in *Instance) awaitAssignment(ctx context.Context) error {
	clk := in.config.Host.Clock
	for s := in.subscription; s != nil; s = in.subscription {
		err := s.failure()
		switch {
		case err != nil && !in.caller.SameCredentials(s.caller):
			in.dropPositions()
			in.leave()
			if err := in.join(&subscription{topics: s.topics, pattern: s.pattern}); err != nil {
				return err
			}
		case err != nil:
			return err
		case s.joined.Load() || clk.Mono().Sub(s.joinBy) > 0 || in.config.Stopping.Err() != nil:
			return nil
		case !clk.Sleep(checkInterval, ctx.Done()):
			return ctx.Err()
		}
	}
	return nil
}

// OnGroupManageError implements kgo.HookGroupManageError. It keeps an error that a retry does not fix.
func (s *subscription) OnGroupManageError(err error) {
	switch code, _ := errors.AsType[*kerr.Error](err); code {
	case nil, kerr.UnknownMemberID, kerr.IllegalGeneration, kerr.RebalanceInProgress:
	default:
		if !code.Retriable {
			s.rejection.Store(&err)
		}
	}
}

// failure returns the error that has kept the member out of its group since its last assignment.
func (s *subscription) failure() error {
	var immediately context.Context   // franz-go does not wait if the context is nil
	s.member.PollFetches(immediately) // discards the client's copies of the errors
	if err := s.rejection.Load(); err != nil {
		return *err
	}
	return nil
}
