package worker

import (
	"context"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/internal/protocol/capture"
)

// reading is how far a task has examined a partition. Only the polling goroutine uses its fields.
type reading struct {
	capture.Progress
	next      int64 // the offset after the last examined record
	formats   keyFormats
	count     partitionCount
	unseen    unseen
	fromStart bool // see storedReceipt.FromStart
	polled    bool // next does not come from a committed offset
	moved     bool // the partition has had records since the last review
}

// offsetsFetched records where the sink must resume its new partitions.
func (s *sinkRun) offsetsFetched(_ context.Context, _ *kgo.Client, resp *kmsg.OffsetFetchResponse) error {
	now, nowMs := s.Clock.Mono(), s.Clock.Wall()
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, t := range resp.Groups[0].Topics { // the client converts older versions to this form
		for _, p := range t.Partitions {
			if p.ErrorCode != 0 || p.Offset < 0 {
				continue
			}
			tp := sdk.TopicPartition{Topic: t.Topic, Partition: p.Partition}
			s.resumed[tp] = p.Offset
			s.resumeReceiptLocked(tp, p.Metadata, now)
			if p.Offset == 0 { // the user asks for all retained records
				continue
			}
			stored := &s.receipts[tp].storedReceipt
			if stored.Progress == (capture.Progress{}) { // a user or an earlier version has chosen the offset
				stored.StartedMs = nowMs
				if stored.Loss == "" && stored.Before > 0 && stored.Before < p.Offset {
					stored.Unchecked = p.Offset
				}
			}
			s.readings[tp] = &reading{
				Progress: stored.Progress, next: p.Offset, formats: keyFormats{last: stored.KeyFormat},
				fromStart: stored.FromStart, unseen: parseUnseen(stored.Unseen),
			}
		}
	}
	return nil
}

func (s *sinkRun) readingOf(tp sdk.TopicPartition) *reading {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.readings[tp]
}

// noteReading makes the state of a partition part of its next commit. The stored ReadMs follows only the records that
// the sink has accepted.
func (s *sinkRun) noteReading(tp sdk.TopicPartition, state *reading) {
	heads := s.heads[tp.Topic]
	if heads != nil && len(heads.offline) > 0 && state.formats.last != 0 {
		state.unseen = state.unseen.with(heads.offline)
	}
	now := s.Clock.Mono()
	s.mu.Lock()
	defer s.mu.Unlock()
	r := s.receiptLocked(tp, now)
	r.Unseen = state.unseen.text()
	s.readings[tp], r.StartedMs, r.KeyFormat, r.FromStart = state, state.StartedMs, state.formats.last, state.fromStart
}

// checkPosition detects that the consumer did not continue where the last poll or the last task ended. It returns the
// state of a partition that has records.
func (s *sinkRun) checkPosition(ctx context.Context, p kgo.FetchTopicPartition) (_ *reading, err error) {
	first := p.Records[0]
	tp := partitionOf(first)
	state := s.readingOf(tp)
	switch start := min(first.Offset, p.LogStartOffset); {
	case state == nil:
		err = s.checkStart(ctx, tp, start)
		state = &reading{StartedMs: s.polledMs, fromStart: true}
		if s.plan.fromLatest() {
			state.next = first.Offset
		}
	case state.polled && first.Offset < state.next:
		// The sink must not mistake the records for those that it has written.
		s.log.Warn("the partition was truncated; reading it again", "topic", p.Topic, "partition", p.Partition,
			"expected", state.next, "offset", first.Offset)
		s.closePartitions(map[string][]int32{p.Topic: {p.Partition}})
	case capture.Unread(state.next, start, first.Attrs.IsTransactional()) > 0:
		err = s.missedToRetention(tp, state.next, start)
		state.next = start
	}
	state.polled, state.moved = true, true
	return state, err
}
