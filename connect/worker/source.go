package worker

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/connect/convert"
	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/internal/protocol/clusterlevel"
)

// idleFlush is how soon offsets are stored when a source has no new records.
const idleFlush = time.Second

// sourceRun is the state of a running source task.
type sourceRun struct {
	*task
	sender
	from       sdk.SourceTask
	pending    *tracker
	pendingErr error // fails the task after the records of the current poll
	buffers    buffers
	flushed    clock.Mono
	open       atomic.Bool // a transaction is open
	ended      atomic.Bool // the last poll reached the end of the source
	taken      bool        // offsets were taken from the tracker but are not stored yet
	began      clock.Mono
	every      time.Duration             // transaction interval; 0 commits after each poll
	unreported map[string]map[string]any // stored offsets not yet passed to the source's Commit

	formats    map[string]*keyFormats // of the topics of tables
	earliestMs int64                  // the earliest timestamp for the next record that has none

	checkpointed bool       // an offset-only record has followed the last horizon
	nextPoll     clock.Mono // the earliest time of the next poll
}

// endTime is how long a transaction may take to complete beyond its interval.
const endTime = time.Minute

// source runs a source task until ctx is canceled.
func (r *run) source(ctx context.Context, t *task) (err error) {
	s := &sourceRun{task: t, sender: sender{account: t.access(), backlog: &t.unacknowledged}, pending: &tracker{}, flushed: r.Clock.Mono()}
	s.formats = map[string]*keyFormats{}
	opts := append(producerOpts(), r.id.clientID("connector-producer-"), kgo.RecordPartitioner(newPartitioner()))
	if r.rejected { // the rejected record is in the first window after the stored offsets
		s.isolate = windowBytes
	}
	defer func() { r.rejected = !r.ExactlyOnce && isRecordError(s.failure()) }()
	if r.ExactlyOnce {
		if t.plan.Common.Lower("transaction.boundary") == "interval" {
			s.every = t.plan.Common.Millis("transaction.boundary.interval.ms")
		}
		opts = append(opts, kgo.TransactionalID(fmt.Sprintf("%s-%s", r.Group, r.id)), kgo.TransactionTimeout(s.every+endTime))
	}
	opts = append(opts, t.plan.options("producer")...)
	if !r.ExactlyOnce { // a transaction cannot span two clients
		s.growth = newGrowth(r, opts)
		defer s.growth.close()
		opts = append(slices.Clip(opts), kgo.ProducerBatchMaxBytesFn(s.growth.batchLimit))
	}
	if s.client, err = r.Client(opts...); err != nil {
		return err
	}
	defer r.CloseClient(s.client)
	if r.ExactlyOnce { // this fences the previous instance of the task, so its offsets are final
		if _, _, err := s.client.ProducerID(ctx); err != nil {
			return fmt.Errorf("initialize the transactional producer: %w", t.access().explainDenied(err, acl.Write, ""))
		}
	}
	if err := r.OffsetLog.Settle(ctx); err != nil { // another worker's open transaction may hide this task's offsets
		return fmt.Errorf("wait for open transactions: %w", err)
	}
	if err := r.OffsetLog.Barrier(ctx); err != nil {
		return fmt.Errorf("read the offsets: %w", err)
	}
	t.given.MayRollBack = func(ctx context.Context) (bool, error) {
		level, err := clusterlevel.Read(ctx, s.client)
		return !level.Allows(clusterlevel.Version06), err
	}
	t.given.EarlierRecords, t.given.UsedTopics = s.earlierRecords, s.unroutedTopics
	done := t.calling("starting")
	s.from, err = t.plan.Connector.OpenSource(ctx, t.given)
	done()
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, s.from.Close()) }()
	r.reads.Store(s)
	defer r.reads.Store(nil)
	t.opened()
	ctx = context.WithValue(ctx, pollKey{}, true)
	for ctx.Err() == nil {
		// The final flush must not commit the records of a transaction without their offsets.
		if err := s.step(ctx); err != nil && (ctx.Err() == nil || s.open.Load() && s.taken) {
			if !r.ExactlyOnce { // store the earlier offsets to avoid duplicates
				return errors.Join(err, s.finish())
			}
			return errors.Join(err, s.abort())
		}
	}
	if err := s.finish(); err != nil {
		return errors.Join(err, s.abort())
	}
	return nil
}

// finish waits for in-flight records and stores their offsets.
func (s *sourceRun) finish() error {
	last, cancel := s.within(s.StopTime)
	defer cancel()
	if err := s.client.Flush(last); err != nil {
		return err
	}
	return s.flush(last)
}

// step polls once and sends the records.
func (s *sourceRun) step(ctx context.Context) error {
	if pause := s.nextPoll.Sub(s.Clock.Mono()); pause > 0 && !s.Clock.Sleep(pause, ctx.Done()) {
		return nil
	}
	s.growth.review(&s.window)
	records, err := s.poll(ctx)
	if err != nil {
		return err
	}
	moved, err := s.deliverAll(ctx, records)
	if err != nil {
		return err
	}
	confirm := moved > 0 && s.recovering.Load()
	acknowledging, ok := s.from.(sdk.Acknowledging)
	waits := ok && !s.ExactlyOnce && acknowledging.CommitDue() // a transaction ends at its configured boundary
	if confirm || waits {
		if err := s.client.Flush(ctx); err != nil {
			return err
		}
	}
	if err := s.failure(); err != nil {
		return err
	}
	s.moved(moved)
	if from, ok := s.from.(sdk.Confirming); ok && waits && moved == len(records) && s.pendingErr == nil && s.pending.settled() {
		if err := from.Confirm(ctx); err != nil {
			return err
		}
		waits = false
	}
	if waits || s.due(len(records)) {
		if err := s.flush(ctx); err != nil {
			return err
		}
	}
	if s.pendingErr != nil {
		return s.pendingErr
	}
	s.progressed(confirm)
	return s.updateEnded(ctx, moved)
}

// deliverAll delivers the records of a poll, and returns the number of those that have a topic.
func (s *sourceRun) deliverAll(ctx context.Context, records []sdk.Record) (moved int, err error) {
	if len(records) == 0 {
		return 0, nil
	}
	s.ended.Store(false)
	for ; len(records) > 0 && records[0].Topic == ""; records = records[1:] {
		s.checkpoint(&records[0])
	}
	if err := s.storeHorizon(ctx); err != nil {
		return 0, err
	}
	for i := range records {
		if records[i].Topic == "" {
			s.checkpoint(&records[i])
			continue
		}
		if err := s.deliver(ctx, &records[i]); err != nil {
			return moved, err
		}
		moved++
	}
	if s.nextPoll > s.Clock.Mono() { // no record follows during the pause
		s.stopLingering(ctx)
	}
	return moved, nil
}

// due reports whether offsets should be stored after a poll that returned the given number of
// records.
func (s *sourceRun) due(records int) bool {
	now := s.Clock.Mono()
	if s.ExactlyOnce {
		return (s.open.Load() || records > 0) && now.Sub(s.began) >= s.every
	}
	return now.Sub(s.flushed) > s.FlushInterval || records == 0 && now.Sub(s.flushed) > idleFlush
}

// poll polls the source. A poll may block for a long time, so an open transaction is committed
// concurrently when its interval expires.
func (s *sourceRun) poll(ctx context.Context) (records []sdk.Record, err error) {
	if s.open.Load() {
		polling, cancel := context.WithCancel(ctx)
		ended := make(chan error, 1)
		go func() {
			if s.Clock.Sleep(s.every-s.Clock.Mono().Sub(s.began), polling.Done()) {
				ended <- s.store(ctx)
				return
			}
			ended <- nil
		}()
		defer func() {
			cancel()
			if err = errors.Join(err, <-ended); err == nil {
				err = s.notifySource(ctx)
			}
		}()
	}
	err = s.attempt(ctx, retryTimeout, func() (err error) {
		defer s.calling("waiting for its source")()
		if records, err = s.from.Poll(ctx); err == nil && s.holds.err() != nil {
			records, err = s.pollToRejection(ctx, records)
		}
		return err
	})
	return records, err
}

// rejectionPollsMax is the number of polls within which a source must return an error of
// Task.Reject.
const rejectionPollsMax = 32

// pollToRejection handles a poll that returned no error although Task.Reject failed. A source may
// return the preceding records first, and the error from a later poll. If the source never returns
// an error, it has ignored the rejected record, so its offsets must not be stored.
func (s *sourceRun) pollToRejection(ctx context.Context, records []sdk.Record) ([]sdk.Record, error) {
	records = slices.Clone(records)
	for range rejectionPollsMax {
		more, err := s.from.Poll(ctx)
		if err != nil {
			s.pendingErr = err
			return records, nil
		}
		if len(more) == 0 {
			break
		}
		records = append(records, more...)
	}
	return nil, s.holds.err()
}

// deliver transforms, converts and produces one record.
func (s *sourceRun) deliver(ctx context.Context, r *sdk.Record) error {
	if r.Truncate != nil {
		return s.deliverTruncate(ctx, r)
	}
	number, origin := s.pending.add(r), originOf(r)
	keep, err := s.chain.Apply(r)
	stage := "TRANSFORMATION"
	var out *kgo.Record
	if err == nil && keep {
		stage = "VALUE_CONVERTER"
		err = s.attempt(ctx, 0, func() (err error) {
			out, err = s.record(ctx, r)
			return err
		})
	}
	switch {
	case err != nil:
		if err := s.tolerate(ctx, stage, nil, err); err != nil {
			return err
		}
	case !keep:
		s.observer.skip(SkipTransform, r.Topic, stage, droppedByTransform)
	default:
		isTable := origin.isKeyedTable(r)
		err = s.openTopic(ctx, out.Topic, isTable)
		if err == nil && isTable {
			err = s.orderKeys(ctx, r.Key.Schema, out)
		}
		if err != nil {
			return err
		}
		return s.produce(ctx, out, number)
	}
	s.pending.done(number)
	return nil
}

// openTopic creates a topic if necessary. isTable means that the topic holds a table by its key.
func (s *sourceRun) openTopic(ctx context.Context, topic string, isTable bool) error {
	if topic == "" {
		return errors.New("a transform left a record without a topic")
	}
	if topic == s.ConfigTopic { // a record there could reconfigure another connector
		return fmt.Errorf("cannot write to topic %s, because it holds the state of the workers", topic)
	}
	if s.seen(topic) {
		return nil
	}
	group, err := s.plan.groupOf(topic)
	if err != nil {
		return err
	}
	if isTable {
		group = group.withCompaction()
	}
	return s.prepare(ctx, topic, group)
}

// produce sends a record, and marks its number as done when the record is stored or skipped.
func (s *sourceRun) produce(ctx context.Context, out *kgo.Record, number int) error {
	if err := s.begin(); err != nil {
		return err
	}
	_, err := s.send(ctx, out, func(err error, alone bool) error {
		if alone && !s.ExactlyOnce && isRecordError(err) { // a failed write aborts a transaction, so it cannot be skipped there
			err = s.tolerate(s.Life, "KAFKA_PRODUCE", nil, err)
		} else if _, ok := s.value.(convert.Appender); ok && err == nil {
			s.buffers.give(out.Value)
		}
		if err == nil {
			s.pending.done(number)
		}
		return err
	})
	return err
}

// begin starts a transaction if exactly-once is enabled and none is open.
func (s *sourceRun) begin() error {
	if !s.ExactlyOnce || s.open.Load() {
		return nil
	}
	if err := s.client.BeginTransaction(); err != nil {
		return err
	}
	s.began = s.Clock.Mono()
	s.open.Store(true)
	return nil
}

// record converts a source record to a Kafka record.
func (s *sourceRun) record(ctx context.Context, r *sdk.Record) (*kgo.Record, error) {
	out := &kgo.Record{Topic: r.Topic, Timestamp: r.Time, Context: s.Life}
	if r.Partition >= 0 {
		out.Partition, out.Context = r.Partition, chosen(s.Life)
	}
	if out.Timestamp.IsZero() {
		out.Timestamp = time.UnixMilli(max(s.Clock.Wall(), s.earliestMs))
	}
	var err error
	if out.Key, err = s.key.Write(ctx, r.Topic, r.Key); err != nil {
		return nil, fmt.Errorf("record key: %w", err)
	}
	if appender, ok := s.value.(convert.Appender); ok {
		out.Value, err = appender.Append(s.buffers.take(), r.Value)
	} else {
		out.Value, err = s.value.Write(ctx, r.Topic, r.Value)
	}
	if err != nil {
		return nil, fmt.Errorf("record value: %w", err)
	}
	out.Headers = slices.Grow(out.Headers, len(r.Headers))
	for _, h := range r.Headers {
		value, err := s.header.Write(ctx, r.Topic, h.Data)
		if err != nil {
			return nil, fmt.Errorf("header %s: %w", h.Name, err)
		}
		out.Headers = append(out.Headers, kgo.RecordHeader{Key: h.Name, Value: value})
	}
	return out, nil
}

// flush stores the offsets of all acknowledged records and notifies the source.
func (s *sourceRun) flush(ctx context.Context) error {
	if err := s.store(ctx); err != nil {
		return err
	}
	return s.notifySource(ctx)
}

func (s *sourceRun) notifySource(ctx context.Context) error {
	if s.unreported == nil {
		return nil
	}
	err := s.attempt(ctx, retryTimeout, func() error {
		defer s.calling("confirming offsets to its source")()
		return s.from.Commit(ctx, s.unreported)
	})
	if err == nil {
		s.unreported = nil
	}
	return err
}

func (s *sourceRun) store(ctx context.Context) error {
	s.flushed = s.Clock.Mono()
	if s.open.Load() {
		if err := s.client.Flush(ctx); err != nil {
			return err
		}
		if err := s.failure(); err != nil {
			return err
		}
	}
	offsets := s.pending.take()
	if len(offsets) == 0 && !s.open.Load() {
		return nil
	}
	s.taken = true
	if err := s.begin(); err != nil { // all records were dropped
		return err
	}
	records := make([]*kgo.Record, 0, len(offsets))
	stored := maps.Clone(s.unreported)
	if stored == nil {
		stored = make(map[string]map[string]any, len(offsets))
	}
	for _, key := range sdk.SortedKeys(offsets) {
		entry, err := s.Offsets.Entry(s.id.Connector, offsets[key])
		if err != nil {
			return err
		}
		records = append(records, &kgo.Record{Topic: s.OffsetLog.Topic, Key: []byte(entry.Key), Value: entry.Value})
		stored[key] = offsets[key].Offset
	}
	defer s.backlog.add().Add(-1)
	if err := s.writeOffsets(ctx, records...); err != nil {
		s.pending.putBack(offsets) // a stopping task retries once
		return err
	}
	if s.open.Load() {
		if err := s.client.EndTransaction(ctx, kgo.TryCommit); err != nil {
			return fmt.Errorf("commit the transaction: %w", err)
		}
		s.open.Store(false)
	}
	s.taken, s.unreported = false, stored
	s.log.Debug("stored offsets", "partitions", len(offsets))
	return nil
}

// abort aborts the open transaction, if any.
func (s *sourceRun) abort() error {
	if !s.open.Load() {
		return nil
	}
	ctx, cancel := s.within(s.StopTime)
	defer cancel()
	if err := s.client.AbortBufferedRecords(ctx); err != nil {
		return err
	}
	return s.client.EndTransaction(ctx, kgo.TryAbort)
}
