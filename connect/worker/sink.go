package worker

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/internal/base/longlock"
)

const (
	pollRecordsMax = 5000
	// metadataTime is the metadata refresh interval, which determines how soon new topics and
	// partitions are discovered.
	metadataTime = 30 * time.Second
	// pollTime is how long a sink waits for records before it checks whether to flush.
	pollTime = 500 * time.Millisecond
	// joinTime is how long a restarted sink waits for its partitions before it counts as idle. A
	// sink without topics never joins its group.
	joinTime = 15 * time.Second
)

// sinkRun is the state of a running sink task.
type sinkRun struct {
	*task
	client         *kgo.Client
	to             sdk.SinkTask
	began, flushed clock.Mono
	topicIDs       map[string][16]byte // the IDs in the last fetch of each topic
	missing        map[string]bool     // topics that do not exist
	sinkMu         longlock.Lock       // serializes calls to the sink, since partitions may be revoked during the final flush
	flushErr       error               // the permanent error of a Flush; guarded by sinkMu

	mu      sync.Mutex
	next    map[sdk.TopicPartition]int64 // offset after the last record that was put or skipped
	offered map[sdk.TopicPartition]int64 // offset after the last record that was passed to Put
	done    map[sdk.TopicPartition]int64 // committed offsets
	joined  bool                         // the group has assigned partitions, or none, to this task
	err     error                        // error of a flush during a revocation
}

func newSinkRun(t *task) *sinkRun {
	return &sinkRun{
		task: t, topicIDs: map[string][16]byte{}, missing: map[string]bool{}, began: t.Clock.Mono(), flushed: t.Clock.Mono(),
		next: map[sdk.TopicPartition]int64{}, offered: map[sdk.TopicPartition]int64{}, done: map[sdk.TopicPartition]int64{},
	}
}

// sinkGroup returns the consumer group of a sink's tasks, named as in Kafka Connect.
func sinkGroup(connector string) string { return "connect-" + connector }

// errEvicted reports that the group has removed a sink task, usually because its session expired.
// Another task may own its partitions, so the task must discard the records that it has fetched.
var errEvicted = errors.New("the task has lost its partitions")

// isRebalance reports whether the group rejected a request because its membership has changed.
func isRebalance(err error) bool {
	return errors.Is(err, kerr.UnknownMemberID) || errors.Is(err, kerr.IllegalGeneration) || errors.Is(err, kerr.RebalanceInProgress)
}

// sink runs a sink task until ctx is canceled.
func (r *run) sink(ctx context.Context, t *task) (err error) {
	s := newSinkRun(t)
	t.given.ConfirmAssignment = s.confirmAssignment
	defer t.closeDeadLetters()
	if s.to, err = t.plan.Connector.OpenSink(ctx, t.given); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, s.to.Close()) }()
	opts := []kgo.Opt{
		kgo.ClientID("connector-consumer-" + r.id.String()), kgo.ConsumerGroup(sinkGroup(r.id.Connector)), kgo.DisableAutoCommit(), kgo.BlockRebalanceOnPoll(),
		kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()), kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.Balancers(kgo.CooperativeStickyBalancer()),
		kgo.OnPartitionsAssigned(s.assigned), kgo.OnPartitionsRevoked(s.revoked), kgo.OnPartitionsLost(s.lost), kgo.MetadataMaxAge(metadataTime),
	}
	if pattern := t.plan.Common.Text("topics.regex"); pattern != "" {
		translated, err := sdk.ParseRegex(pattern)
		if err != nil {
			return err
		}
		opts = append(opts, kgo.ConsumeRegex(), kgo.ConsumeTopics(translated.String()))
	} else {
		opts = append(opts, kgo.ConsumeTopics(t.plan.Common.List("topics")...))
	}
	if s.client, err = r.Client(append(opts, t.plan.options("consumer")...)...); err != nil {
		return err
	}
	defer r.CloseClient(s.client)
	r.writes.Store(s)
	defer r.writes.Store(nil)
	t.opened()
	for ctx.Err() == nil {
		if err := s.step(ctx); err != nil && ctx.Err() == nil {
			if late := s.finish(); late != nil && !errors.Is(err, late) {
				r.log.Warn("records that were already written may be delivered again", "error", r.hide(late.Error()))
			}
			return err
		}
	}
	return s.finish()
}

// finish commits the offsets of the written records so that they are not redelivered, even if the
// next record failed the task.
func (s *sinkRun) finish() error {
	last, cancel := s.within(s.StopTime)
	defer cancel()
	defer s.forget()
	return s.flush(last)
}

// step delivers the available records and flushes periodically.
func (s *sinkRun) step(ctx context.Context) error {
	wait, cancel := context.WithCancel(ctx)
	go func() {
		s.Clock.Sleep(pollTime, wait.Done())
		cancel()
	}()
	fetches := s.client.PollRecords(wait, pollRecordsMax)
	cancel()
	defer s.client.AllowRebalance()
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
			return fmt.Errorf("read topic %s: %w", f.Topic, explainDenied(f.Err, "Read", f.Topic))
		}
	}
	s.mu.Lock()
	err, joined := s.err, s.joined
	s.mu.Unlock()
	if err != nil {
		return err
	}
	fetches.EachTopic(func(t kgo.FetchTopic) { s.topicIDs[t.Topic] = t.TopicID })
	fetches.EachPartition(s.checkPosition)
	records := fetches.Records()
	if err := s.put(ctx, records); err != nil {
		return err
	}
	if !joined && s.Clock.Mono().Sub(s.began) < joinTime { // the record that failed the last run may still arrive
		s.idleSince = s.Clock.Mono()
	}
	confirm := len(records) > 0 && s.recovering.Load()
	if since := s.Clock.Mono().Sub(s.flushed); confirm || since > s.FlushInterval || len(records) == 0 && since > idleFlush {
		if err := s.flush(ctx); err != nil {
			return err
		}
	}
	s.progressed(confirm)
	return nil
}

// checkPosition detects that the consumer did not continue where the last poll ended.
func (s *sinkRun) checkPosition(p kgo.FetchTopicPartition) {
	if len(p.Records) == 0 {
		return
	}
	next, first := s.nextOffset(partitionOf(p.Records[0])), p.Records[0].Offset
	switch {
	case next < 0:
	case first < next: // the sink must not mistake the new records for records that it has written
		s.log.Warn("the partition was truncated; reading it again", "topic", p.Topic, "partition", p.Partition, "expected", next, "offset", first)
		s.lost(s.Life, nil, map[string][]int32{p.Topic: {p.Partition}})
	case first > next && p.LogStartOffset > next:
		s.log.Warn("retention deleted offsets that the sink has not read", "topic", p.Topic, "partition", p.Partition, "expected", next, "offset", first)
	}
}

func (s *sinkRun) assigned(context.Context, *kgo.Client, map[string][]int32) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.joined = true
}

// confirmAssignment implements sdk.Task.ConfirmAssignment with a heartbeat. The client does not
// give up partitions during Put or Flush, so a valid member still owns the partitions of its sink.
func (s *sinkRun) confirmAssignment(ctx context.Context) error {
	req := kmsg.NewPtrHeartbeatRequest()
	req.Group = sinkGroup(s.id.Connector)
	req.MemberID, req.Generation = s.client.GroupMetadata()
	resp, err := req.RequestWith(ctx, s.client)
	if err != nil {
		return sdk.Retriable(err)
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

// revoked flushes the records of partitions before they move to another task. The client calls it
// between polls, never during one.
func (s *sinkRun) revoked(ctx context.Context, _ *kgo.Client, gone map[string][]int32) {
	if len(gone) == 0 {
		return
	}
	s.mu.Lock()
	nothing := len(s.next) == 0
	s.mu.Unlock()
	if !nothing {
		if err := s.flush(ctx); err != nil {
			s.mu.Lock()
			s.err = errors.Join(s.err, err)
			s.mu.Unlock()
		}
	}
	s.lost(ctx, nil, gone)
}

func (s *sinkRun) lost(_ context.Context, _ *kgo.Client, gone map[string][]int32) {
	var tps []sdk.TopicPartition
	s.mu.Lock()
	for topic, partitions := range gone { //det:ok every partition is removed
		for _, p := range partitions {
			tp := sdk.TopicPartition{Topic: topic, Partition: p}
			tps = append(tps, tp)
			delete(s.next, tp)
			delete(s.offered, tp)
			delete(s.done, tp)
		}
	}
	s.mu.Unlock()
	var closePartitions func([]sdk.TopicPartition)
	switch to := s.to.(type) {
	case sdk.PartitionCloser:
		closePartitions = to.ClosePartitions
	case interface{ Lost([]sdk.TopicPartition) }: // the deprecated sdk.Partitions
		closePartitions = to.Lost
	default:
		return
	}
	s.sinkMu.Lock()
	defer s.sinkMu.Unlock()
	closePartitions(tps)
}

// forget clears the pending offsets so that closing the client does not flush again.
func (s *sinkRun) forget() {
	s.mu.Lock()
	defer s.mu.Unlock()
	clear(s.next)
}
