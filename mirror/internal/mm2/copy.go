package mm2

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/client/mirroring/mirrorinfo"
	"github.com/moldau/moldau/mirror/internal/mm2/link"
	"github.com/moldau/moldau/mirror/internal/mm2/state"
	"github.com/moldau/moldau/mirror/internal/mm2/txn"
)

// fetchWait is how long a broker of the source waits for new records.
const fetchWait = 500 * time.Millisecond

// fetched is the result of one Fetch request.
type fetched struct {
	broker    int32
	reads     []link.Read
	responses []*kmsg.FetchResponseTopicPartition
	err       error
}

// fetch sends a request to each broker of the source that has none in flight.
func (s *session) fetch(ctx context.Context) {
	now, byBroker := s.host.Clock.Mono(), map[int32][]link.Read{}
	for _, p := range s.active {
		if !s.fetching[p.leader.ID] && now >= p.retryAt && p.Progress.Loss == "" {
			byBroker[p.leader.ID] = append(byBroker[p.leader.ID], link.Read{Partition: p.Partition, TopicID: p.topicID, LeaderEpoch: p.leader.Epoch, From: p.cursor})
		}
	}
	for _, broker := range slices.Sorted(maps.Keys(byBroker)) {
		reads := byBroker[broker]
		first, _ := slices.BinarySearchFunc(reads, s.turns[broker], func(r link.Read, p state.Partition) int { return r.Compare(p) })
		reads = slices.Concat(reads[first:], reads[:first])
		s.fetching[broker] = true
		s.fetchers.Go(func() {
			responses, err := s.from.Fetch(ctx, broker, reads, s.FetchBytes, fetchWait)
			select {
			case s.fetched <- fetched{broker, reads, responses, err}:
			case <-ctx.Done():
			}
		})
	}
}

// copy writes the records of a fetch response to the target. It requests the next response first.
func (s *session) copy(ctx, grace context.Context, result fetched) error {
	s.fetching[result.broker] = false
	var writes []*txn.Write
	var owners, outOfRange []*partition
	served := false
	for i, read := range result.reads {
		p := s.partitions[read.Partition]
		if p == nil || !p.placed || p.cursor != read.From || p.topicID != read.TopicID { // changed since the request
			continue
		}
		if result.err != nil {
			s.delay(p, mirrorinfo.Retrying, retryDelay, result.err)
			continue
		}
		switch response := result.responses[i]; {
		case response == nil:
		case response.ErrorCode == kerr.OffsetOutOfRange.Code:
			outOfRange = append(outOfRange, p)
		default:
			if w := s.convert(p, response); w != nil {
				writes, owners = append(writes, w), append(owners, p)
			}
			// A broker returns a batch above the limit only for the first partition that has records.
			// The next request therefore starts after that partition.
			if len(response.RecordBatches) > 0 && !served {
				served, s.turns[result.broker] = true, state.Partition{Topic: p.Topic, Index: p.Index + 1}
			}
		}
	}
	s.explainRange(ctx, outOfRange)
	s.fetch(ctx)
	err := s.producer.Write(grace, writes)
	for i, w := range writes {
		s.settle(owners[i], w, err != nil)
	}
	return err
}

// convert returns the write for the response of one partition, or nil. It advances the cursor.
func (s *session) convert(p *partition, response *kmsg.FetchResponseTopicPartition) *txn.Write {
	if err := kerr.ErrorForCode(response.ErrorCode); err != nil {
		state, delay := mirrorinfo.Retrying, retryDelay
		if !kerr.IsRetriable(err) {
			state, delay = mirrorinfo.Stopped, rejectedDelay
		}
		s.delay(p, state, delay, fmt.Errorf("cannot read from cluster %s: %w", s.Source, err))
		return nil
	}
	if diverging := response.DivergingEpoch; diverging.EndOffset >= 0 {
		resumeAt := int64(state.Earliest) // the logs may differ before that offset, if the epoch is another one
		if diverging.Epoch == p.cursor.Epoch {
			resumeAt = diverging.EndOffset
		}
		s.lose(p, state.Truncated, resumeAt)
		return nil
	}
	converted, after, err := s.converter.Convert(response, p.cursor, p.limit)
	if err != nil && after == p.cursor {
		s.delay(p, mirrorinfo.Stopped, rejectedDelay, err)
		return nil
	}
	if p.LogStart = response.LogStartOffset; after == p.cursor {
		if len(response.RecordBatches) == 0 && response.LastStableOffset <= p.cursor.Next {
			s.board.clear(p.Partition)
		}
		return nil
	}
	p.cursor = after
	return &txn.Write{Partition: state.Partition{Topic: p.remote, Index: p.Index}, Batches: converted}
}

// settle records the result of a write. After an error the transaction is lost.
func (s *session) settle(p *partition, w *txn.Write, lost bool) {
	for i, offset := range w.Offsets {
		b := &w.Batches[i]
		for _, span := range b.Spans {
			p.Runs = state.Extend(p.Runs, state.Run{Source: span.First, Target: offset, Count: span.Count})
			offset += span.Count
		}
		p.Progress.Cursor = b.After
		s.newRecords, s.newBytes = s.newRecords+int64(b.Count()), s.newBytes+int64(len(b.Bytes))
		s.touch(p)
	}
	if len(w.Offsets) == len(w.Batches) {
		p.Progress.Cursor = p.cursor
		s.touch(p)
		s.board.clear(p.Partition)
		return
	}
	p.cursor = p.Progress.Cursor
	next := &w.Batches[len(w.Offsets)]
	failure := func(cause error) error {
		return fmt.Errorf("cannot write the batch from offset %d to %s in cluster %s: %w", next.Spans[0].First, p.remote, s.Target, cause)
	}
	switch tooLarge := errors.Is(w.Rejected, kerr.MessageTooLarge) || errors.Is(w.Rejected, kerr.RecordListTooLarge); {
	case tooLarge && next.Count() > 1:
		p.limit = len(next.Bytes) / 2
	case w.Rejected != nil && !kerr.IsRetriable(w.Rejected):
		s.delay(p, mirrorinfo.Stopped, rejectedDelay, failure(w.Rejected))
	case w.Rejected != nil:
		s.delay(p, mirrorinfo.Retrying, retryDelay, failure(w.Rejected))
	case lost && w.Failed != nil: // the other partitions continue without this one
		s.delay(p, mirrorinfo.Retrying, rejectedDelay, failure(w.Failed))
	}
}

// delay reports the problem of a partition, and excludes the partition from fetches for some time.
func (s *session) delay(p *partition, state mirrorinfo.State, delay time.Duration, err error) {
	p.retryAt = s.host.Clock.Mono().Add(delay)
	if s.board.flag(p.Partition, state, err.Error()); state == mirrorinfo.Retrying {
		s.refreshSoon()
	}
}

// explainRange finds out why the positions of partitions are outside the source's logs.
func (s *session) explainRange(ctx context.Context, partitions []*partition) {
	var keys []state.Partition
	for _, p := range partitions {
		keys = append(keys, p.Partition)
	}
	starts, startErr := s.from.Offsets(ctx, keys, state.Earliest, false)
	ends, endErr := s.from.Offsets(ctx, keys, state.Latest, false)
	for _, p := range partitions {
		start, hasStart := starts[p.Partition]
		switch end, hasEnd := ends[p.Partition]; {
		case hasStart && start > p.cursor.Next:
			s.lose(p, state.Overtaken, start)
		case hasEnd && end < p.cursor.Next:
			s.lose(p, state.Truncated, state.Earliest)
		default:
			err := errors.Join(kerr.OffsetOutOfRange, startErr, endErr)
			s.delay(p, mirrorinfo.Retrying, retryDelay, fmt.Errorf("cannot read offset %d from cluster %s: %w", p.cursor.Next, s.Source, err))
		}
	}
}

// lose stops a partition whose source has lost records. The commit stores the loss, so it remains
// known when the source has grown again. The next refresh reports it.
func (s *session) lose(p *partition, loss state.Loss, resumeAt int64) {
	p.Progress.Loss, p.Progress.ResumeAt, p.placed = loss, resumeAt, false
	s.touch(p)
	s.refreshSoon()
}
