package worker

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/moldau/moldau/connect/internal/tabletask"
	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/internal/base/timeout"
	"github.com/moldau/moldau/internal/protocol/capture"
)

// missingKey is the property that lets a sink continue although it has missed records.
const missingKey = "behavior.on.missing.records"

const (
	// A task reviews its idle partitions soon after its start, and then at an interval.
	reviewDelay, reviewInterval = 3 * time.Second, time.Minute
	reviewTimeout               = 10 * time.Second
)

// cleanup holds the settings with which a topic removes records.
type cleanup struct {
	policy string
	capture.Compaction
}

// These settings apply if the worker may not describe a topic.
const assumedPolicy, assumedDeleteRetention = "compact or delete", 24 * time.Hour

// missed returns the error for records that the sink will never receive, or reports them if the user tolerates that.
func (s *sinkRun) missed(tp sdk.TopicPartition, tolerated bool, cause, remedy string) error {
	if s.table != nil {
		return fmt.Errorf("%s: %s", cause, tabletask.ReloadRemedy(tp.Topic))
	}
	behavior := s.plan.Common.Lower(missingKey)
	if behavior == "fail" || (behavior == "" && !tolerated) {
		return fmt.Errorf("%s. %s, or set %s=warn", cause, remedy, missingKey)
	}
	s.observer.SetProblem(fmt.Sprintf("deleted %s-%d", tp.Topic, tp.Partition),
		strings.ToUpper(cause[:1])+cause[1:]+
			". Load them again from their source, and restart the task to clear this message.")
	return nil
}

// missedToRetention handles the offsets from next up to start, which the log no longer has.
func (s *sinkRun) missedToRetention(tp sdk.TopicPartition, next, start int64) error {
	if s.table != nil {
		s.sinkMu.Lock()
		defer s.sinkMu.Unlock()
		return s.table.Missed(tp.Partition, next, start)
	}
	cause := fmt.Sprintf("the offsets %d to %d of %s-%d were deleted before the sink read them, "+
		"so the destination may lack records or retain deleted rows",
		next, start-1, tp.Topic, tp.Partition)
	remedy := fmt.Sprintf("Load the rows again, for example with a snapshot. "+
		"To continue, stop the connector and set its offset to %d", start)
	return s.missed(tp, s.plan.resetsOffsets(), cause, remedy)
}

// resetsOffsets reports whether the user has chosen where the sink continues if its offset no longer exists.
func (p *Plan) resetsOffsets() bool {
	isReset := func(o override) bool { return o.clientKind == "consumer" && o.name == "auto.offset.reset" }
	return p.defaults["consumer.auto.offset.reset"] != "" || slices.ContainsFunc(p.overrides, isReset)
}

// checkCompacted handles the offsets before found, which hold no records.
func (s *sinkRun) checkCompacted(
	ctx context.Context, to sdk.Copy, tp sdk.TopicPartition, state *reading, found int64,
) error {
	if to.Mode != sdk.Mirrors {
		return nil
	}
	rules, err := s.cleanupOf(ctx, tp.Topic)
	if err != nil || !strings.Contains(rules.policy, "compact") {
		return err
	}
	c := rules.Compaction
	if to.IgnoresTombstones { // compaction removes a delete event as soon as it reaches its tombstone
		c.LagMs -= c.DeleteRetentionMs
	}
	if !state.Expired(c, s.Clock.Wall()) {
		return nil
	}
	cause := fmt.Sprintf("compaction removed the offsets %d to %d of %s-%d before the sink read them, and their "+
		"deletions may have expired, so %s may retain deleted rows",
		state.next, found-1, tp.Topic, tp.Partition, to.Name)
	remedy := "Stop the connector, empty the destination and reset the offsets. To keep the rows, set the same offsets"
	switch {
	case rules.policy == assumedPolicy:
		remedy = "Grant the worker DescribeConfigs on the topic, so that it need not assume one day. " + remedy
	case state.StartedMs == 0:
		remedy = "The key format or the number of partitions has changed, so the topic itself may retain them. " +
			"Take a snapshot into a new topic"
	}
	return s.missed(tp, false, cause, remedy)
}

// checkStart handles a sink without an offset whose partition no longer starts at 0. A new copy would lack rows.
func (s *sinkRun) checkStart(ctx context.Context, tp sdk.TopicPartition, start int64) error {
	needsAll := s.table != nil || s.copyOf(tp.Topic).Mode == sdk.Mirrors
	if start <= 0 || !needsAll || s.plan.resetsOffsets() {
		return nil
	}
	rules, err := s.cleanupOf(ctx, tp.Topic)
	if err != nil || !strings.Contains(rules.policy, "delete") { // some brokers move the start when they compact
		return err
	}
	return s.missedToRetention(tp, 0, start)
}

func (s *sinkRun) cleanupOf(ctx context.Context, topic string) (cleanup, error) {
	c, known := s.cleanups[topic]
	if known {
		return c, nil
	}
	var described kadm.ResourceConfigs
	err := s.attempt(ctx, retryTimeout, func() (err error) {
		described, err = kadm.NewClient(cmp.Or(s.client, s.probing)).DescribeTopicConfigs(ctx, topic)
		if isDenied(err) {
			return nil
		}
		return sdk.Retriable(err)
	})
	if err != nil {
		return c, fmt.Errorf("describe topic %s: %w", topic, err)
	}
	c = cleanup{policy: assumedPolicy, DeleteRetentionMs: assumedDeleteRetention.Milliseconds()}
	if len(described) == 1 && described[0].Err == nil {
		c = parseCleanup(described[0].Configs)
	}
	s.cleanups[topic] = c
	return c, nil
}

func parseCleanup(configs []kadm.Config) cleanup {
	values := map[string]string{}
	for _, c := range configs {
		values[c.Key] = c.MaybeValue()
	}
	c := cleanup{policy: values["cleanup.policy"]}
	c.LagMs, _ = strconv.ParseInt(values["min.compaction.lag.ms"], 10, 64) // the brokers have validated both
	c.DeleteRetentionMs, _ = strconv.ParseInt(values["delete.retention.ms"], 10, 64)
	return c
}

// review examines the partitions without new records. It finds the losses that no record reveals, moves past
// transaction markers before retention deletes them, and notes that the copies are up to date.
func (s *sinkRun) review(ctx context.Context) error {
	if s.Clock.Mono() < s.reviewDue {
		return nil
	}
	s.reviewDue = s.Clock.Mono().Add(reviewInterval)
	clear(s.cleanups)
	clear(s.starts)
	clear(s.returned)
	idle := s.idlePartitions()
	for _, tp := range idle {
		err := s.checkUnseen(ctx, tp, s.readingOf(tp))
		if err != nil {
			return err
		}
	}
	if len(idle) == 0 {
		return nil
	}
	limited, cancel := timeout.Context(ctx, s.Clock, reviewTimeout)
	defer cancel()
	nowMs := s.Clock.Wall()
	o, err := fetchSinkOffsets(limited, s.client, s.plan, s.access())
	for i := 0; i < len(idle) && err == nil; i++ {
		tp, state := idle[i], s.readingOf(idle[i])
		end, exists := o.ends.Lookup(tp.Topic, tp.Partition)
		start := o.begins[tp.Topic][tp.Partition].Offset
		if !exists || state.next > end.Offset {
			continue
		}
		if capture.Unread(state.next, start, true) > 0 {
			if missed := s.missedToRetention(tp, state.next, start); missed != nil {
				return missed
			}
			continue
		}
		var behind bool
		behind, err = s.hasRecords(limited, o.topics[tp.Topic], tp.Partition, max(state.next, start), end.Offset)
		if behind || err != nil {
			continue
		}
		if from := max(state.next, start); from < end.Offset && s.appendsToTable(tp.Topic) {
			if err := s.reportCompacted(ctx, tp, []span{{from, end.Offset}}, true); err != nil {
				return err
			}
		}
		if capture.Unread(state.next, end.Offset, true) > 0 {
			missed := s.checkCompacted(ctx, s.copyOf(tp.Topic), tp, state, end.Offset)
			if missed != nil {
				return missed
			}
		}
		s.reachEnd(tp, state, end.Offset, nowMs)
	}
	if err != nil { // the consumer reports a lasting cause
		s.log.Debug("cannot review the idle partitions", "error", err)
	}
	return nil
}

func (s *sinkRun) hasRecords(ctx context.Context, t kadm.TopicDetail, partition int32, from, end int64) (bool, error) {
	if from >= end {
		return false, nil
	}
	client, err := s.prober()
	if err != nil {
		return false, err
	}
	return readable(ctx, client, t, partition, from, end)
}

// idlePartitions returns the partitions whose position is known, and has not changed since the last call.
func (s *sinkRun) idlePartitions() (idle []sdk.TopicPartition) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for tp, state := range s.readings { //det:ok sorted below
		if !state.moved && s.parked[tp] == nil {
			idle = append(idle, tp)
		}
		state.moved = false
	}
	slices.SortFunc(idle, comparePartitions)
	return idle
}

// reachEnd records that a partition has no record before end that the sink has not read.
func (s *sinkRun) reachEnd(tp sdk.TopicPartition, state *reading, end, nowMs int64) {
	mirrors := s.copyOf(tp.Topic).Mode == sdk.Mirrors
	s.mu.Lock()
	defer s.mu.Unlock()
	if mirrors && s.receipts[tp] != nil {
		state.Advance(nowMs)
		s.receipts[tp].Advance(nowMs)
	}
	if end > state.next {
		state.next, s.next[tp] = end, end
	}
}
