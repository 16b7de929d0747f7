package worker

import (
	"context"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/internal/client/kafkaclient/fetchlimit"
)

// span holds the offsets from from up to end.
type span struct{ from, end int64 }

// gapsBefore returns the offsets without a record from next up to the last record.
func gapsBefore(next int64, records []*kgo.Record) (gaps []span) {
	for _, r := range records {
		if r.Offset > next {
			gaps = append(gaps, span{next, r.Offset})
		}
		next = r.Offset + 1
	}
	return gaps
}

// subtract returns the offsets of spans that are not in others. Both are sorted, and have no overlaps.
func subtract(spans, others []span) (rest []span) {
	for _, s := range spans {
		for ; len(others) > 0 && others[0].from < s.end; others = others[1:] {
			if others[0].from > s.from {
				rest = append(rest, span{s.from, others[0].from})
			}
			s.from = max(s.from, others[0].end)
			if others[0].end > s.end {
				break
			}
		}
		if s.from < s.end {
			rest = append(rest, s)
		}
	}
	return rest
}

// appendsToTable reports whether the task writes the table of a topic that has a row for each record.
func (s *sinkRun) appendsToTable(topic string) bool {
	return s.table != nil && s.copyOf(topic).Mode == sdk.NoCopy
}

// reportCompacted tells an append table which of the offsets that the consumer has skipped were removed by compaction.
// The consumer also skips transaction markers and aborted records, so only the log itself can tell.
func (s *sinkRun) reportCompacted(
	ctx context.Context, tp sdk.TopicPartition, skipped []span, transactional bool,
) error {
	if len(skipped) == 0 {
		return nil
	}
	rules, err := s.cleanupOf(ctx, tp.Topic)
	// The policy may have changed since the compaction. A single offset is then taken for a marker, to save requests.
	mayBeCompacted := func(gap span) bool { return gap.end-gap.from > 1 || !transactional }
	if err != nil || (!strings.Contains(rules.policy, "compact") && !slices.ContainsFunc(skipped, mayBeCompacted)) {
		return err
	}
	var complete []span
	err = s.probe(ctx, func(client *kgo.Client) (err error) {
		complete, err = completeSpans(ctx, client, tp, span{skipped[0].from, skipped[len(skipped)-1].end})
		return err
	})
	if err != nil {
		return err
	}
	s.sinkMu.Lock()
	defer s.sinkMu.Unlock()
	for _, gap := range subtract(skipped, complete) {
		s.table.Compacted(tp.Partition, gap.from, gap.end)
	}
	return nil
}

// completeSpans returns the offsets of the batches within a span that have lost no record.
func completeSpans(ctx context.Context, client *kgo.Client, tp sdk.TopicPartition, within span) ([]span, error) {
	topics, err := kadm.NewClient(client).ListTopics(ctx, tp.Topic)
	if err == nil {
		err = topics.Error()
	}
	if err != nil {
		return nil, err
	}
	var complete []span
	readHeaders := func(_ context.Context, f fetched, use func(fetchlimit.Parsed)) error {
		for first, last := range fetchlimit.CompleteBatches(f.raw.RecordBatches) {
			complete = append(complete, span{first, last + 1})
		}
		use(fetchlimit.Skip(f.at, f.raw)) // the headers suffice, so no record is decoded
		return nil
	}
	_, err = scan(ctx, client, topics[tp.Topic], tp.Partition, within.from, within.end, readHeaders, nil)
	return complete, err
}
