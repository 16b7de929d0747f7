package worker

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/internal/base/budget"
)

const (
	// topUpTime is how long a task with idle lanes waits for each further response, if it has a backlog.
	topUpTime = 100 * time.Millisecond
	// topUpBytesMax is the memory of the held records from which a task fetches no more for its idle lanes.
	topUpBytesMax = 32 << 20
)

// poll fetches records if none are left, or if the sink has lanes for more partitions. No rebalance can proceed while
// the task holds records, so it gives them back if a rebalance waits.
func (s *sinkRun) poll(ctx context.Context) error {
	if !s.polled.empty() && s.lease.isBlocked() {
		s.polled.giveBack(s.client)
	}
	began, hasPolled := s.Clock.Mono(), false
	if s.polled.empty() {
		if s.carried != nil {
			s.carried.Reset()
		}
		s.lease.setBlocked(false)
		s.client.AllowRebalance()
		if _, err := s.pollOnce(ctx, s.pollDuration()); err != nil {
			return err
		}
		hasPolled = true
	}
	lanes := min(s.lanes, int(s.partitions.Load()))
	more := !hasPolled || s.polled.behind
	for more && !s.polled.empty() && len(s.polled.partitions) < lanes && s.mayCarry() {
		wait := time.Duration(0)
		if s.polled.behind {
			wait = topUpTime
		}
		records, err := s.pollOnce(ctx, wait)
		if err != nil {
			return err
		}
		more, hasPolled = records > 0 && s.polled.behind, true
	}
	if hasPolled && s.fetchSize.adapt(began, s.Clock.Mono(), s.polled.backlog(), s.batch, lanes) {
		responseBytes, _ := s.client.OptValue(kgo.FetchMaxBytes).(int32)
		s.client.UpdateFetchMaxBytes(responseBytes, s.fetchSize.bytes)
	}
	return nil
}

// mayCarry reports whether the memory budget lets the task keep its records beyond the next poll, at which the client
// stops counting them.
func (s *sinkRun) mayCarry() bool {
	held := s.polled.memory()
	if held >= topUpBytesMax {
		return false
	}
	if s.carried == nil {
		s.carried = s.Memory.Open(budget.Buffers)
	}
	return s.carried.Fit(held) >= held
}

// pollOnce adds the client's records to those of the task, and returns their number.
func (s *sinkRun) pollOnce(ctx context.Context, duration time.Duration) (int, error) {
	wait, cancel := context.WithCancel(ctx)
	go func() {
		s.Clock.Sleep(duration, wait.Done())
		cancel()
	}()
	fetches := s.client.PollFetches(wait)
	cancel()
	for _, f := range fetches.Errors() {
		switch {
		case errors.Is(f.Err, context.Canceled), errors.Is(f.Err, context.DeadlineExceeded):
		case isRebalance(f.Err): // the client has called lost
			s.log.Warn("the task has lost its partitions and rejoins its group", "error", f.Err)
		case errors.Is(f.Err, kerr.UnknownTopicOrPartition): // the topic may be created later
			if !s.missing[f.Topic] {
				s.missing[f.Topic] = true
				s.log.Warn("the topic does not exist yet", "topic", f.Topic)
			}
		default:
			return 0, fmt.Errorf("read topic %s: %w", f.Topic, s.access().explainDenied(f.Err, acl.Read, f.Topic))
		}
	}
	fetches.EachTopic(func(t kgo.FetchTopic) { s.topicIDs[t.Topic] = t.TopicID })
	s.polledMs = s.Clock.Wall()
	s.polled.add(fetches)
	if fetches.NumRecords() > s.batch { // the response may have had no room for the other partitions
		s.polled.behind = true
	}
	return fetches.NumRecords(), nil
}
