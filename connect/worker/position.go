package worker

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/connect/sdk"
)

// offsetsFetched records where the sink must resume its new partitions.
func (s *sinkRun) offsetsFetched(_ context.Context, _ *kgo.Client, resp *kmsg.OffsetFetchResponse) error {
	now := s.Clock.Mono()
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, t := range resp.Groups[0].Topics { // the client converts older versions to this form
		for _, p := range t.Partitions {
			if p.ErrorCode == 0 && p.Offset >= 0 {
				tp := sdk.TopicPartition{Topic: t.Topic, Partition: p.Partition}
				s.resumed[tp] = p.Offset
				s.resumeReceiptLocked(tp, p.Metadata, now)
			}
		}
	}
	return nil
}

// checkPosition detects that the consumer did not continue where the last poll or the last task ended.
func (s *sinkRun) checkPosition(p kgo.FetchTopicPartition) {
	if len(p.Records) == 0 {
		return
	}
	tp, first := partitionOf(p.Records[0]), p.Records[0].Offset
	s.mu.Lock()
	next, polled := s.next[tp]
	known := polled
	if !polled {
		next, known = s.resumed[tp]
	}
	s.mu.Unlock()
	switch start := min(first, p.LogStartOffset); {
	case polled && first < next: // the sink must not mistake the new records for records that it has written
		s.log.Warn("the partition was truncated; reading it again", "topic", p.Topic, "partition", p.Partition, "expected", next, "offset", first)
		s.closePartitions(map[string][]int32{p.Topic: {p.Partition}})
	case !known || start <= next:
	case start == next+1: // usually the marker of the last transaction
		s.log.Warn("retention deleted offsets that the sink has not read", "topic", p.Topic, "partition", p.Partition, "expected", next, "offset", first)
	default:
		name := fmt.Sprintf("%s-%d", p.Topic, p.Partition)
		s.observer.SetProblem("deleted "+name, fmt.Sprintf("The offsets %d to %d of %s were deleted before the sink read them, so the destination may lack records. "+
			"Load them again from their source, and restart the task to clear this message.", next, start-1, name))
	}
}
