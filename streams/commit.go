package streams

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/streams/internal/engine"
)

// lateWarningEvery is the minimum interval between log messages about late records.
const lateWarningEvery = time.Minute

// clearRevocation resets the client's revoked state before the next transaction, which the client
// would otherwise abort. The client also forgets what it polled since the last transaction.
func (s *session) clearRevocation() error {
	if s.txn == nil || s.inTxn || !s.shrunk.Swap(false) {
		return nil
	}
	if _, err := s.txn.End(context.Background(), kgo.TryAbort); err != nil {
		return fmt.Errorf("after a rebalance: %w", err)
	}
	return nil
}

func (s *session) produce(messages []engine.Message) error {
	if s.txn != nil && !s.inTxn {
		if err := s.clearRevocation(); err != nil {
			return err
		}
		if err := s.txn.Begin(); err != nil {
			return fmt.Errorf("cannot begin a transaction: %w", err)
		}
		s.inTxn = true
	}
	for i := range messages {
		m, box := &messages[i], &s.results
		if m.Partition >= 0 { // only changelog records specify a partition
			box = &s.changes
		}
		s.fitDeadLetter(m)
		if s.bisection.limit > 0 && !s.awaitCut() {
			return nil
		}
		r, done := box.next(m)
		if s.bisection.limit > 0 {
			done = s.trace(m, done)
		}
		s.cl.Produce(context.Background(), r, done)
	}
	return nil
}

// written is the produce callback. It records the first error.
func (s *session) written(r *kgo.Record, err error) {
	if err == nil {
		return
	}
	if isRejection(err) {
		s.fail(rejection{r.Topic, err})
	} else {
		s.fail(fmt.Errorf("cannot write to %s: %w", r.Topic, err))
	}
}

// fail records an error for the next commit, unless one is already recorded.
func (s *session) fail(err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.err == nil {
		s.err = err
	}
}

// logged is the produce callback for changelog records. It also records the end offset of the
// changelog.
func (s *session) logged(r *kgo.Record, err error) {
	if err != nil {
		s.written(r, err)
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	ends := s.ends[r.Topic]
	if ends == nil {
		ends = map[int32]int64{}
		s.ends[r.Topic] = ends
	}
	ends[r.Partition] = max(ends[r.Partition], r.Offset+1)
}

// commitAll commits the output, the changelogs and the offsets, and then the local state.
func (s *session) commitAll(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), endTimeout) // a partial commit is worse than a late shutdown
	defer cancel()
	s.ending.Lock()
	defer s.ending.Unlock()
	defer context.AfterFunc(s.cl.Context(), cancel)() // a context that the user supplied may have closed the client
	tasks := s.running()
	after, err := s.write(ctx, tasks)
	var no rejection
	if errors.As(err, &no) {
		return s.handleRejection(ctx, no)
	}
	if err != nil {
		return err
	}
	offsets := map[string]map[int32]engine.Offset{}
	for _, t := range tasks {
		t.Note(s.committedEnds(t))
		for _, o := range t.Offsets() {
			if offsets[o.Topic] == nil {
				offsets[o.Topic] = map[int32]engine.Offset{}
			}
			offsets[o.Topic][o.Partition] = o
		}
	}
	if s.txn != nil {
		err = s.endTxn(ctx, offsets)
	} else {
		err = s.commitOffsets(ctx, offsets)
	}
	if errors.Is(err, errAborted) {
		s.a.cfg.Logger.Info("reprocessing from the last commit", "cause", err)
		return s.undo()
	}
	if err == nil && len(after) > 0 {
		err = s.writeAll(ctx, after)
	}
	if err != nil {
		return err
	}
	s.worked = false
	defer s.memory.settled()
	select {
	case s.didCommit <- struct{}{}:
	default:
	}
	s.purge(offsets)
	s.bisection.passed(offsets)
	s.a.mu.Lock()
	late := int64(0)
	for _, t := range s.a.tasks { //det:ok entries are independent
		if t.engine != nil {
			late += t.engine.Stats.Late - t.stats.Late
			t.stats, t.offsets = t.engine.Stats, t.engine.Offsets()
		}
	}
	s.a.mu.Unlock()
	if late > 0 && time.Since(s.warned) >= lateWarningEvery {
		s.warned = time.Now()
		s.a.cfg.Logger.Warn("records arrived after the grace period or are far in the future, and are not in the "+
			"results: see Grace, Late, FutureMax and the metrics", "in_this_commit", late)
	}
	for _, t := range tasks {
		if err := t.Committed(s.endsOf(t)); err != nil {
			return permanent{err}
		}
	}
	return nil
}

// write makes the output and the changes of the tasks durable. It returns the changes that must
// wait until the offsets are committed.
func (s *session) write(ctx context.Context, tasks []*engine.Task) (after []engine.Message, err error) {
	if err := s.drain(tasks); err != nil {
		return nil, err
	}
	if held := s.merger.take(); len(held) > 0 {
		if err := s.produce(held); err != nil {
			return nil, err
		}
	}
	if s.txn != nil {
		for _, t := range tasks {
			if err := s.produce(t.Flush()); err != nil {
				return nil, err
			}
		}
		return nil, s.await(ctx)
	}
	var stages engine.Stages
	for _, t := range tasks {
		t.Stage(&stages)
	}
	for _, stage := range stages.Before {
		if err := s.writeAll(ctx, stage); err != nil {
			return nil, err
		}
	}
	return stages.After, nil
}

func (s *session) writeAll(ctx context.Context, messages []engine.Message) error {
	if err := s.produce(messages); err != nil {
		return err
	}
	return s.await(ctx)
}

// await waits until all produced records are acknowledged, and returns the first error.
func (s *session) await(ctx context.Context) error {
	if err := s.flush(ctx); err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.err
}

// endsOf returns, by topic, the offset after the last record that s wrote to each changelog of a
// task.
func (s *session) endsOf(t *engine.Task) map[string]int64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	ends := map[string]int64{}
	for _, spec := range t.Sub.Stores {
		ends[spec.Topic] = s.ends[spec.Topic][t.Partition]
	}
	return ends
}

func (s *session) endTxn(ctx context.Context, offsets map[string]map[int32]engine.Offset) error {
	s.inTxn = false
	ctx = kgo.PreTxnCommitFnContext(ctx, func(req *kmsg.TxnOffsetCommitRequest) error {
		// The request now carries the current group generation. If the instance rejoined without a
		// task that did work, the group would accept the commit even though another instance may
		// own the task.
		if len(s.a.lostTasks()) > 0 {
			return errAborted
		}
		s.commitProcessed(req, offsets)
		return nil
	})
	// An instance that was evicted from the group waits here for a rebalance, which in turn waits
	// for this instance to allow it.
	allowed := make(chan struct{})
	stuck := time.AfterFunc(stuckTimeout, func() {
		s.cl.AllowRebalance()
		close(allowed)
	})
	committed, err := s.txn.End(ctx, kgo.TryCommit)
	if !stuck.Stop() {
		<-allowed // otherwise AllowRebalance might apply to the next poll
	}
	if errors.Is(err, errAborted) {
		return err
	}
	if err != nil {
		return fmt.Errorf("commit: %w", err)
	}
	if !committed {
		return errAborted
	}
	return nil
}

// commitProcessed makes a request commit the processed offsets, together with the operators'
// clocks. The client built the request from the polled offsets, and some of those records may still
// be queued in their tasks.
func (s *session) commitProcessed(req *kmsg.TxnOffsetCommitRequest, offsets map[string]map[int32]engine.Offset) {
	changed := s.changed(offsets)
	if len(changed) == 0 { // only punctuations wrote: the group must still confirm that we own the tasks
		changed = s.inputs(offsets)
	}
	req.Topics = nil
	for _, o := range changed {
		i := slices.IndexFunc(req.Topics, func(t kmsg.TxnOffsetCommitRequestTopic) bool { return t.Topic == o.Topic })
		if i < 0 {
			t := kmsg.NewTxnOffsetCommitRequestTopic()
			t.Topic = o.Topic
			i, req.Topics = len(req.Topics), append(req.Topics, t)
		}
		p := kmsg.NewTxnOffsetCommitRequestTopicPartition()
		p.Partition, p.Offset, p.Metadata = o.Partition, o.Next, &o.Metadata
		req.Topics[i].Partitions = append(req.Topics[i].Partitions, p)
	}
}

// inputs returns the offsets as a list. If no task has processed a record yet, it returns all
// inputs at their start.
func (s *session) inputs(offsets map[string]map[int32]engine.Offset) (all []engine.Offset) {
	if len(offsets) > 0 {
		return listed(offsets)
	}
	for _, t := range s.running() {
		all = append(all, s.a.inputsOf(t.String())...)
	}
	return all
}

// changed returns the offsets that advanced since the last commit. It includes offsets whose
// metadata alone changed, as when a punctuation updated the state.
func (s *session) changed(offsets map[string]map[int32]engine.Offset) []engine.Offset {
	s.a.mu.Lock()
	defer s.a.mu.Unlock()
	was := map[engine.Offset]bool{}
	for _, t := range s.a.tasks { //det:ok builds a set
		for _, o := range t.offsets {
			was[o] = true
		}
	}
	return slices.DeleteFunc(listed(offsets), func(o engine.Offset) bool { return was[o] })
}

func listed(offsets map[string]map[int32]engine.Offset) (all []engine.Offset) {
	for topic := range sortedKeys(offsets) {
		for p := range sortedKeys(offsets[topic]) {
			all = append(all, offsets[topic][p])
		}
	}
	return all
}

func (s *session) commitOffsets(ctx context.Context, offsets map[string]map[int32]engine.Offset) error {
	all := map[string]map[int32]kgo.EpochOffset{}
	for topic, partitions := range offsets { //det:ok builds a map
		all[topic] = map[int32]kgo.EpochOffset{}
		for p, o := range partitions { //det:ok builds a map
			all[topic][p] = kgo.EpochOffset{Epoch: -1, Offset: o.Next}
		}
	}
	ctx = kgo.PreCommitFnContext(ctx, func(req *kmsg.OffsetCommitRequest) error {
		for i := range req.Topics {
			for j := range req.Topics[i].Partitions {
				p := &req.Topics[i].Partitions[j]
				meta := offsets[req.Topics[i].Topic][p.Partition].Metadata
				p.Metadata = &meta
			}
		}
		return nil
	})
	var failed error
	s.cl.CommitOffsetsSync(ctx, all, func(_ *kgo.Client, _ *kmsg.OffsetCommitRequest, resp *kmsg.OffsetCommitResponse, err error) {
		failed = err
		if resp == nil {
			return
		}
		for _, t := range resp.Topics {
			for _, p := range t.Partitions {
				if err := kerr.ErrorForCode(p.ErrorCode); err != nil && failed == nil {
					failed = err
				}
			}
		}
	})
	if failed != nil {
		return fmt.Errorf("commit: %w", failed)
	}
	return nil
}
