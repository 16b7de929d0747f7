package worker

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/internal/base/timeout"
)

// heartbeatTime is the longest interval between the heartbeats of a sink task.
const heartbeatTime = 3 * time.Second

var (
	// errEvicted reports that the group has removed a sink task, or may have removed it. Another task
	// may own its partitions, so the task must write nothing more.
	errEvicted = errors.New("the task has lost its partitions")
	// errTooSlow reports that a write was canceled so that the group does not remove the task. The task
	// still owns its partitions, so it can flush and commit.
	errTooSlow = fmt.Errorf("a rebalance cannot wait any longer for the sink, so its write was canceled (%w): "+
		"lower consumer.override.max.poll.records, or raise consumer.override.max.poll.interval.ms", context.Canceled)
)

// lease limits the writes of a sink task to the time in which the task owns its partitions. The Kafka
// client reports a lost membership only between polls, so the lease sends its own heartbeats during
// a long write.
type lease struct {
	clock clock.Clock
	// session is the session timeout, and rebalance is the time in which a member must rejoin.
	session, rebalance time.Duration
	// heartbeat returns nil if the task is a member, and an error with errEvicted if it is not.
	heartbeat func(context.Context) error
	// interrupt cancels the writes and ends the task's run.
	interrupt func(cause error)

	mu      sync.Mutex
	writers int
	expires clock.Mono // before this time, the session cannot expire; zero before the first heartbeat
	blocked bool       // a rebalance waits for the task
	since   clock.Mono // when blocked was set
}

// tick returns the interval between heartbeats.
func (l *lease) tick() time.Duration { return min(heartbeatTime, l.session/4, l.rebalance/10) }

// remaining returns how long the session is known to last.
func (l *lease) remaining() time.Duration {
	now := l.clock.Mono()
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.expires == 0 {
		return 0
	}
	return l.expires.Sub(now)
}

// prepare renews the lease before a write, unless half of the session remains.
func (l *lease) prepare(ctx context.Context) error {
	if ctx.Err() != nil || l.remaining() > l.session/2 {
		return ctx.Err()
	}
	return l.renew(ctx)
}

func (l *lease) renew(ctx context.Context) error {
	sent := l.clock.Mono()
	if err := l.heartbeat(ctx); err != nil {
		return err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.expires = max(l.expires, sent.Add(l.session))
	return nil
}

// addWriters counts the calls that may write to the destination, and returns their number.
func (l *lease) addWriters(n int) int {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.writers += n
	return l.writers
}

// setBlocked records whether a rebalance waits for the task.
func (l *lease) setBlocked(blocked bool) {
	now := l.clock.Mono()
	l.mu.Lock()
	defer l.mu.Unlock()
	if blocked && !l.blocked {
		l.since = now
	}
	l.blocked = blocked
}

func (l *lease) isBlocked() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.blocked
}

// watch interrupts a write before another task can take over its partitions.
func (l *lease) watch(ctx context.Context) {
	for l.clock.Sleep(l.tick(), ctx.Done()) {
		if l.addWriters(0) == 0 {
			continue
		}
		if err := l.check(ctx); err != nil {
			l.interrupt(err)
			return
		}
	}
}

// check returns the reason why the current write must stop, or nil.
func (l *lease) check(ctx context.Context) error {
	var err error
	if remaining := l.remaining(); remaining > 0 {
		limited, cancel := timeout.Context(ctx, l.clock, remaining)
		err = l.renew(limited)
		cancel()
	}
	switch remaining := l.remaining(); {
	case errors.Is(err, errEvicted):
		return err
	case l.addWriters(0) == 0:
		return nil
	case remaining <= 0, err != nil && remaining <= l.tick():
		return fmt.Errorf("%w: the group coordinator has not confirmed its membership within the session timeout", errEvicted)
	}
	now := l.clock.Mono()
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.blocked && now.Sub(l.since) >= l.rebalance/2 {
		return errTooSlow
	}
	return nil
}

// owning calls write while the task owns its partitions.
func (s *sinkRun) owning(ctx context.Context, write func() error) error {
	if err := s.attempt(ctx, retryTimeout, func() error { return s.lease.prepare(ctx) }); err != nil {
		return err
	}
	s.lease.addWriters(1)
	defer s.lease.addWriters(-1)
	return write()
}

// confirmAssignment implements sdk.Task.ConfirmAssignment with a heartbeat. The client does not
// give up partitions during Put or Flush, so a valid member still owns the partitions of its sink.
func (s *sinkRun) confirmAssignment(ctx context.Context) error {
	req := kmsg.NewPtrHeartbeatRequest()
	req.Group = sinkGroup(s.id.Connector)
	req.MemberID, req.Generation = s.client.GroupMetadata()
	resp, err := req.RequestWith(ctx, s.client)
	if err != nil {
		return sdk.Retriable(fmt.Errorf("cannot reach the group coordinator: %w", err))
	}
	switch err := kerr.ErrorForCode(resp.ErrorCode); {
	case err == nil, errors.Is(err, kerr.RebalanceInProgress):
		return nil
	case kerr.IsRetriable(err), errors.Is(err, kerr.IllegalGeneration): // a cooperative rebalance may just have completed
		return sdk.Retriable(err)
	case errors.Is(err, kerr.UnknownMemberID):
		return fmt.Errorf("%w: %w", errEvicted, err)
	default:
		return fmt.Errorf("cannot confirm that the task owns its partitions: %w", err)
	}
}
