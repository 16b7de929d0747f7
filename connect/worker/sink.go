package worker

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/connect/convert"
	"github.com/moldau/moldau/connect/internal/tabletask"
	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/internal/base/budget"
	"github.com/moldau/moldau/internal/base/longlock"
)

const (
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
	client     *kgo.Client
	to         sdk.SinkTask
	table      tabletask.Sink // the same as to, or nil unless the task writes the table of a topic
	began      clock.Mono
	limit      batchLimit
	lanes      int // the number of calls of Put that may run at a time
	lease      *lease
	owned      context.Context     // canceled when the lease interrupts the task, but not when the task is stopped
	draining   atomic.Bool         // the next flush must write all buffered records
	finishing  atomic.Bool         // the next flush is the last
	drained    atomic.Bool         // draining has been requested at least once
	topicIDs   map[string][16]byte // the IDs in the last fetch of each topic
	missing    map[string]bool     // topics that do not exist
	sinkMu     longlock.Lock       // serializes calls to the sink, since partitions may be revoked during the final flush
	verifyMu   longlock.Lock       // serializes the verifications of concurrent calls of Put
	flushErr   error               // the permanent error of a Flush; guarded by sinkMu
	putErr     error               // the error of a Put that left the sink in an unknown state; guarded by sinkMu
	verified   verification        // guarded by sinkMu
	partitions atomic.Int32        // the number of assigned partitions
	flushed    atomic.Int64        // the clock.Mono at which the last flush ended

	// Only the polling goroutine uses these fields.
	polled               polled
	fetchSize            fetchSize
	carried              *budget.Account // see mayCarry; nil before its first use
	ahead                decoded
	copies               map[string]sdk.Copy
	cleanups             map[string]cleanup
	heads, starts        map[string]*topicHeads // at the committed offsets, and at the log start offsets
	returned             map[string]*topicHeads // for checkUnseen
	hasher               kgo.TopicPartitioner
	probing              *kgo.Client
	detector             *convert.Detector // set with table
	polledMs             int64             // when the last poll returned
	parkedDue, reviewDue clock.Mono

	mu       sync.Mutex
	readings map[sdk.TopicPartition]*reading
	parked   map[sdk.TopicPartition]*parked
	next     map[sdk.TopicPartition]int64 // offset after the last record that was put or skipped
	offered  map[sdk.TopicPartition]int64 // offset after the last record that was passed to Put
	done     map[sdk.TopicPartition]int64 // committed offsets
	resumed  map[sdk.TopicPartition]int64 // the group's offsets when the task received the partitions
	receipts map[sdk.TopicPartition]*receipt
	member   bool       // the task is a member of its group
	left     clock.Mono // when the task started, or last lost its membership
	joined   bool       // the group has assigned partitions, or none, to this task
}

func newSinkRun(t *task) *sinkRun {
	interval := t.plan.consumerMillis("max.poll.interval.ms", pollInterval)
	s := &sinkRun{
		task: t, topicIDs: map[string][16]byte{}, missing: map[string]bool{}, began: t.Clock.Mono(), resumed: map[sdk.TopicPartition]int64{},
		limit: batchLimit{
			recordsUsual: int(t.plan.consumerNumber("max.poll.records", pollRecordsUsual)),
			recordsMax:   int(t.plan.consumerNumber("max.poll.records", pollRecordsMax)), duration: interval / 10,
		},
		lanes: 1,
		lease: &lease{clock: t.Clock, session: t.plan.consumerMillis("session.timeout.ms", sessionTimeout), rebalance: interval},
		next:  map[sdk.TopicPartition]int64{}, offered: map[sdk.TopicPartition]int64{}, done: map[sdk.TopicPartition]int64{},
	}
	s.receipts, s.left = map[sdk.TopicPartition]*receipt{}, s.began
	s.readings, s.parked = map[sdk.TopicPartition]*reading{}, map[sdk.TopicPartition]*parked{}
	s.copies, s.heads = map[string]sdk.Copy{}, map[string]*topicHeads{}
	s.starts, s.hasher = map[string]*topicHeads{}, kgo.StickyKeyPartitioner(nil).ForTopic("")
	s.returned = map[string]*topicHeads{}
	s.cleanups, s.reviewDue = map[string]cleanup{}, s.began.Add(reviewDelay)
	s.lease.heartbeat = s.confirmAssignment
	s.flushed.Store(int64(s.began))
	s.batch = min(cmp.Or(s.batch, s.limit.first()), s.limit.recordsMax)
	return s
}

// sinkGroup returns the consumer group of a sink's tasks, named as in Kafka Connect.
func sinkGroup(connector string) string { return "connect-" + connector }

// isRebalance reports whether the group rejected a request because its membership has changed.
func isRebalance(err error) bool {
	return errors.Is(err, kerr.UnknownMemberID) || errors.Is(err, kerr.IllegalGeneration) || errors.Is(err, kerr.RebalanceInProgress)
}

// sink runs a sink task until ctx is canceled.
func (r *run) sink(ctx context.Context, t *task) (err error) {
	s := newSinkRun(t)
	t.given.ConfirmAssignment, t.given.Verify = s.confirmAssignment, s.verifyBeforeWrite
	defer t.closeDeadLetters()
	done := t.calling("starting")
	s.to, err = t.plan.Connector.OpenSink(ctx, t.given)
	done()
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, s.to.Close()) }()
	defer s.closeProber()
	if to, ok := s.to.(sdk.Concurrent); ok {
		s.lanes = max(to.PutsMax(), 1)
	}
	_, printsJSON := s.to.(sdk.JSONPrinter)
	if printsJSON && s.chain.IsEmpty() {
		s.value = convert.AsText(s.value)
	}
	if s.table, _ = s.to.(tabletask.Sink); s.table != nil {
		if err := s.resumeTable(ctx); err != nil {
			return err
		}
	}
	writing, stopWriting := context.WithCancelCause(ctx)
	owned, disown := context.WithCancelCause(r.Life)
	s.owned, s.lease.interrupt = owned, func(cause error) {
		disown(cause)
		stopWriting(cause)
	}
	defer disown(nil)
	opts := []kgo.Opt{
		kgo.SessionTimeout(s.lease.session), kgo.RebalanceTimeout(s.lease.rebalance), kgo.HeartbeatInterval(s.lease.tick()),
		kgo.OnPartitionsCallbackBlocked(func(context.Context, *kgo.Client) { s.lease.setBlocked(true) }),
		r.id.clientID("connector-consumer-"), kgo.ConsumerGroup(sinkGroup(r.id.Connector)),
		kgo.DisableAutoCommit(), kgo.BlockRebalanceOnPoll(),
		kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()), kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.Balancers(kgo.CooperativeStickyBalancer()),
		kgo.OnPartitionsAssigned(s.assigned), kgo.OnPartitionsRevoked(s.revoked), kgo.OnPartitionsLost(s.lost), kgo.MetadataMaxAge(metadataTime),
		kgo.OnOffsetsFetched(s.offsetsFetched),
		kgo.AlwaysRetryEOF(), // the worker's security settings work, so a broker that closes a new connection is stopping
	}
	if t.plan.consumerNumber("max.partition.fetch.bytes", 0) == 0 {
		s.fetchSize = newFetchSize(s.lanes)
		opts = append(opts, kgo.FetchMaxPartitionBytes(s.fetchSize.bytes))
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
	defer s.client.AllowRebalance() // only after the last commit, which a rebalance would reject
	defer s.forget()
	defer func() {
		if s.carried != nil {
			s.carried.Close()
		}
	}()
	go s.lease.watch(s.owned)
	r.writes.Store(s)
	defer r.writes.Store(nil)
	t.opened()
	for err == nil && writing.Err() == nil {
		err = s.step(writing)
	}
	if writing.Err() != nil {
		err = context.Cause(s.owned) // nil if the task is stopped
	}
	if errors.Is(err, errEvicted) || s.owned.Err() != nil && !errors.Is(err, errTooSlow) {
		return err
	}
	late := s.finish()
	if err != nil && late != nil && !errors.Is(err, late) {
		r.log.Warn("records that were already written may be delivered again", "error", r.hide(late.Error()))
	}
	return cmp.Or(err, late)
}

// finish commits the offsets of the written records so that they are not redelivered, even if the
// next record failed the task.
func (s *sinkRun) finish() error {
	last, cancel := s.within(s.StopTime)
	defer cancel()
	s.finishing.Store(true)
	return s.flushOwned(last)
}

// step delivers a batch and flushes periodically.
func (s *sinkRun) step(ctx context.Context) error {
	if err := s.poll(ctx); err != nil {
		return err
	}
	s.mu.Lock()
	joined, member, left := s.joined, s.member, s.left
	s.mu.Unlock()
	s.unjoined.Store(!member && s.Clock.Mono().Sub(left) >= s.stallTime && s.hasTopics())
	if err := ctx.Err(); err != nil {
		return err
	}
	err := s.checkRollbacks(ctx)
	if err != nil {
		return err
	}
	records, stop := s.admit(ctx, s.polled.take(s.batch, s.lanes))
	if len(records) > 0 {
		if err := s.owning(ctx, func() error { return s.putTimed(ctx, records) }); err != nil {
			return err
		}
	} else if err := s.holds.err(); err != nil { // a dead letter has failed
		return err
	} else if joined && s.Clock.Mono().Sub(s.began) >= joinTime {
		s.rejoins.Store(0)
	}
	if stop == nil {
		stop = s.releaseParked(ctx)
		if stop == nil {
			stop = s.review(ctx)
		}
	}
	if stop != nil {
		return stop
	}
	if !joined && s.Clock.Mono().Sub(s.began) < joinTime { // the record that failed the last run may still arrive
		s.idleSince = s.Clock.Mono()
	}
	confirm := len(records) > 0 && s.recovering.Load()
	if since := s.Clock.Mono().Sub(clock.Mono(s.flushed.Load())); confirm || since > s.FlushInterval || len(records) == 0 && since > idleFlush {
		if err := s.flushOwned(ctx); err != nil {
			return err
		}
	}
	s.progressed(confirm)
	return nil
}

// putTimed delivers records, and adapts the size of the next batch to the time that they took.
func (s *sinkRun) putTimed(ctx context.Context, records []*kgo.Record) error {
	began := s.Clock.Mono()
	err := s.put(ctx, records)
	if next := s.limit.after(s.batch, len(records), s.Clock.Mono().Sub(began)); err == nil || next < s.batch {
		s.batch = next
	}
	return err
}

func (s *sinkRun) assigned(_ context.Context, _ *kgo.Client, added map[string][]int32) {
	s.partitions.Add(countPartitions(added))
	s.mu.Lock()
	defer s.mu.Unlock()
	s.joined, s.member = true, true
}

func countPartitions(byTopic map[string][]int32) (n int32) {
	for _, partitions := range byTopic { //det:ok a sum
		n += int32(len(partitions))
	}
	return n
}

// hasTopics reports whether a topic of the sink exists. The client does not join the group before that.
func (s *sinkRun) hasTopics() bool {
	return slices.ContainsFunc(s.client.GetConsumeTopics(), func(topic string) bool {
		leader, _, err := s.client.PartitionLeader(topic, 0)
		return leader >= 0 && err == nil
	})
}

// revoked flushes the records of partitions before they move to another task. The client calls it
// between polls, never during one.
func (s *sinkRun) revoked(_ context.Context, _ *kgo.Client, gone map[string][]int32) {
	if len(gone) == 0 {
		return
	}
	s.partitions.Add(-countPartitions(gone))
	s.mu.Lock()
	nothing := len(s.next) == 0
	s.mu.Unlock()
	if !nothing {
		s.lease.setBlocked(true)
		if err := s.flushOwned(s.owned); err != nil {
			s.sinkMu.Lock()
			s.flushErr = err // the buffer may hold records of these partitions, so no flush may follow
			s.sinkMu.Unlock()
			s.lease.interrupt(err)
		}
		s.lease.setBlocked(false)
	}
	s.closePartitions(gone)
	s.closeReceipts(gone)
}

// lost handles partitions that another task may already own. The task restarts if that is the only way
// to keep their records from being written.
func (s *sinkRun) lost(_ context.Context, _ *kgo.Client, gone map[string][]int32) {
	s.partitions.Add(-countPartitions(gone))
	_, closesPartitions := s.to.(sdk.PartitionCloser)
	if s.uncommitted() && (!closesPartitions || s.lease.addWriters(0) > 0) {
		s.lease.interrupt(errEvicted)
	}
	now := s.Clock.Mono()
	s.mu.Lock()
	if s.member {
		s.member, s.left = false, now
	}
	s.mu.Unlock()
	s.closePartitions(gone)
	s.closeReceipts(gone)
}

// closePartitions discards the state of partitions.
func (s *sinkRun) closePartitions(gone map[string][]int32) {
	var tps []sdk.TopicPartition
	s.mu.Lock()
	for topic, partitions := range gone { //det:ok every partition is removed
		for _, p := range partitions {
			tp := sdk.TopicPartition{Topic: topic, Partition: p}
			tps = append(tps, tp)
			delete(s.next, tp)
			delete(s.offered, tp)
			delete(s.done, tp)
			delete(s.resumed, tp)
			delete(s.readings, tp)
		}
	}
	s.mu.Unlock()
	for _, tp := range tps {
		s.unpark(tp)
	}
	if closer, ok := s.to.(sdk.PartitionCloser); ok {
		s.sinkMu.Lock()
		defer s.sinkMu.Unlock()
		closer.ClosePartitions(tps)
	}
}

// forget clears the pending offsets so that closing the client does not flush again.
func (s *sinkRun) forget() {
	s.mu.Lock()
	defer s.mu.Unlock()
	clear(s.next)
}
