package statetopic

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/client/kafkaclient/gap"
)

const (
	// stallTimeout is how long CatchUp waits for a record before it checks whether any remain.
	stallTimeout = 2 * time.Second
	// stallsMax is the number of consecutive stalls after which CatchUp fails. Together
	// they last longer than a fetch from an unresponsive broker.
	stallsMax = 10
)

// The isolation levels of ListOffsets, and its timestamp for the end of a partition.
const (
	readUncommitted int8  = 0
	readCommitted   int8  = 1
	latest          int64 = -1
)

// ErrStalled reports that CatchUp or Barrier received no records for 20 seconds and has not
// reached the end. The state is incomplete. The caller may try again.
var ErrStalled = errors.New("no records arrive although the end of the topic has not been reached")

// Offsets maps each partition to the offset after a record.
type Offsets map[int32]int64

// WriteFunc writes records with acks=all, commits them if it uses a transaction,
// and returns the offset after the last record in each partition.
type WriteFunc func(context.Context) (Offsets, error)

// Await returns when the visible state includes all records before the given offsets.
func (r *Reader) Await(ctx context.Context, offsets Offsets) error {
	defer r.hurry()()
	for _, partition := range slices.Sorted(maps.Keys(offsets)) {
		for next, progress := r.Position(partition); next < offsets[partition]; next, progress = r.Position(partition) {
			select {
			case <-progress:
			case <-r.valid.Done():
				return context.Cause(r.valid)
			case <-ctx.Done():
				return fmt.Errorf("read %s up to offset %d: %w", r.cfg.Topic, offsets[partition], ctx.Err())
			}
		}
	}
	return context.Cause(r.valid)
}

// Barrier calls write and waits until the reader has applied the written records.
// The state then includes every earlier record of the partitions that were written to.
// It returns [ErrStalled] if the reader makes no progress for 20 seconds.
func (r *Reader) Barrier(ctx context.Context, write WriteFunc) error {
	if r.valid.Err() != nil {
		return context.Cause(r.valid)
	}
	before := make([]int64, r.partitions)
	for partition := range before {
		before[partition], _ = r.Position(int32(partition))
	}
	written, err := write(ctx)
	if err != nil {
		return err
	}
	ends := make([]int64, r.partitions)
	for partition := range ends {
		end := written[int32(partition)]
		if end > 0 && end <= before[partition] {
			r.invalidate(fmt.Errorf("a new record of partition %d has offset %d, which has already been read", partition, end-1))
		}
		ends[partition] = end
	}
	return r.reach(ctx, ends, func() error { return nil })
}

// Expect records a committed write of this process, so that later calls of CatchUp
// wait for it. The end offsets may not include the write yet, because a commit
// returns before the transaction markers are written. Report writes in their order.
func (r *Reader) Expect(written Offsets) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for partition, end := range written { //det:ok the partitions are independent
		if p := r.position(partition); end > p.next {
			p.expected = end
		}
	}
}

// CatchUp returns nil when the visible state includes all records before the
// current last stable offsets, and all writes passed to Expect. It does not wait
// for open transactions of other producers; see [Reader.AwaitTransactions].
//
// Compaction can remove the last records of a partition, so that no record arrives
// although the end has not been reached. If barrier is not nil, CatchUp then calls
// it to write a record to every partition. Otherwise it asks the partition leaders
// whether any records remain, and returns [ErrStalled] if that stays unresolved.
// A reader with a Rebuilder needs a barrier, because only a record can complete a pass.
func (r *Reader) CatchUp(ctx context.Context, barrier WriteFunc) error {
	ends, err := r.endOffsets(ctx, readCommitted)
	for kerr.IsRetriable(err) && r.cfg.Clock.Sleep(retryBackoff, ctx.Done()) { // a new topic has no leader yet
		ends, err = r.endOffsets(ctx, readCommitted)
	}
	if err != nil {
		return err
	}
	r.includeExpected(ends)
	return r.reach(ctx, ends, func() error {
		if barrier != nil {
			return r.Barrier(ctx, barrier)
		}
		if err := r.skipGaps(ctx, ends); err != nil && ctx.Err() == nil {
			r.cfg.Logger.Info("no records arrive, and the leader does not report whether any remain", "topic", r.cfg.Topic, "error", err)
		}
		return nil
	})
}

// reach returns nil when the visible state includes all records before ends. It calls
// onStall whenever no record has arrived for stallTimeout.
func (r *Reader) reach(ctx context.Context, ends []int64, onStall func() error) error {
	defer r.hurry()()
	for stalls := 0; ; {
		progress := r.behind(ends)
		if progress == nil || r.valid.Err() != nil {
			return context.Cause(r.valid)
		}
		if ctx.Err() != nil {
			return fmt.Errorf("read %s: %w", r.cfg.Topic, ctx.Err())
		}
		if stalls == stallsMax {
			return fmt.Errorf("read %s: %w", r.cfg.Topic, ErrStalled)
		}
		if !r.stalled(ctx, progress) {
			stalls = 0
			continue
		}
		stalls++
		if err := onStall(); err != nil {
			return err
		}
	}
}

// includeExpected raises ends to include the writes passed to Expect.
func (r *Reader) includeExpected(ends []int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for partition, end := range ends {
		ends[partition] = max(end, r.position(int32(partition)).expected)
	}
}

// behind returns the progress channel of the first partition that has not reached
// its end, or nil. Watching only that partition keeps a busy one from hiding a stall.
func (r *Reader) behind(ends []int64) <-chan struct{} {
	for partition, end := range ends {
		if next, progress := r.Position(int32(partition)); next < end {
			return progress
		}
	}
	return nil
}

// stalled reports whether stallTimeout passes before progress is closed, the reader fails or ctx is canceled.
func (r *Reader) stalled(ctx context.Context, progress <-chan struct{}) bool {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	go func() {
		select {
		case <-progress:
			cancel()
		case <-r.valid.Done():
			cancel()
		case <-ctx.Done():
		}
	}()
	return r.cfg.Clock.Sleep(stallTimeout, ctx.Done())
}

// skipGaps advances the positions over offsets that the leaders confirm to hold no records.
func (r *Reader) skipGaps(ctx context.Context, ends []int64) error {
	for i, end := range ends {
		partition := int32(i)
		from, _ := r.Position(partition)
		if from >= end {
			continue
		}
		to, err := gap.Past(ctx, r.client, r.cfg.Topic, partition, from, end)
		if err != nil {
			return err
		}
		r.skip(partition, from, to)
	}
	return nil
}

// skip advances a position, unless Run has moved it or is rebuilding the state.
func (r *Reader) skip(partition int32, from, to int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if p := r.position(partition); p.next == from && to > from && !p.rebuilding {
		p.advance(to)
		p.notify()
	}
}

// AwaitTransactions returns when all transactions that are currently open in the
// topic have ended. An open transaction hides all later records of its partition,
// including records that other producers have committed.
func (r *Reader) AwaitTransactions(ctx context.Context) error {
	var ends []int64
	for {
		stable, err := r.endOffsets(ctx, readCommitted)
		if err == nil && ends == nil {
			ends, err = r.endOffsets(ctx, readUncommitted)
		}
		if err != nil && !kerr.IsRetriable(err) {
			return err
		}
		open := err != nil
		for partition, end := range ends {
			open = open || stable[partition] < end
		}
		if !open {
			return nil
		}
		if !r.cfg.Clock.Sleep(retryBackoff, ctx.Done()) {
			return ctx.Err()
		}
	}
}

// endOffsets returns the end offset of each partition for an isolation level.
func (r *Reader) endOffsets(ctx context.Context, isolation int8) ([]int64, error) {
	fail := func(err error) ([]int64, error) {
		return nil, fmt.Errorf("list the end offsets of %s: %w", r.cfg.Topic, err)
	}
	if r.partitions == 0 {
		return fail(errors.New("the topic has not been prepared"))
	}
	req := kmsg.NewPtrListOffsetsRequest()
	req.ReplicaID, req.IsolationLevel = -1, isolation
	topic := kmsg.NewListOffsetsRequestTopic()
	topic.Topic = r.cfg.Topic
	for partition := range r.partitions {
		p := kmsg.NewListOffsetsRequestTopicPartition()
		p.Partition, p.Timestamp = partition, latest
		topic.Partitions = append(topic.Partitions, p)
	}
	req.Topics = append(req.Topics, topic)
	resp, err := req.RequestWith(ctx, r.client)
	if err != nil {
		return fail(err)
	}
	ends := slices.Repeat([]int64{-1}, int(r.partitions))
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			if err := kerr.ErrorForCode(p.ErrorCode); err != nil {
				return fail(err)
			}
			if p.Partition >= 0 && p.Partition < r.partitions {
				ends[p.Partition] = p.Offset
			}
		}
	}
	if partition := slices.Index(ends, -1); partition >= 0 {
		return fail(fmt.Errorf("the response has no offset for partition %d", partition))
	}
	return ends, nil
}
