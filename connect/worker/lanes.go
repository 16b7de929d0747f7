package worker

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/connect/internal/concurrent"
	"github.com/moldau/moldau/connect/sdk"
)

// lane is the part of a batch that one call of Put receives. No partition is in two lanes.
type lane struct {
	raw      []*kgo.Record // includes the skipped records
	records  []sdk.Record  // those that the sink has not accepted yet
	origins  []int         // the index in raw of each record
	accepted int           // the number of records in raw that are marked
}

// split divides a batch into at most n lanes of similar length. The records of a partition are adjacent.
func (l lane) split(n int) (lanes []lane) {
	for ; n > 1; n-- {
		end := max(len(l.raw)/n, 1)
		start := end - 1
		for start > 0 && partitionOf(l.raw[start-1]) == partitionOf(l.raw[end-1]) {
			start--
		}
		goal := end
		for end < len(l.raw) && partitionOf(l.raw[end]) == partitionOf(l.raw[start]) {
			end++
		}
		if start > 0 && goal-start < end-goal {
			end = start
		}
		if end == len(l.raw) {
			break
		}
		records, _ := slices.BinarySearch(l.origins, end)
		lanes = append(lanes,
			lane{raw: l.raw[:end], records: l.records[:records:records], origins: l.origins[:records]})
		l = lane{raw: l.raw[end:], records: l.records[records:], origins: l.origins[records:]}
		for i := range l.origins {
			l.origins[i] -= end
		}
	}
	return append(lanes, l)
}

// putOnce calls Put for each lane that has records left, and marks those that the sink has accepted. It fails if the
// sink has ignored an error of Task.Reject.
func (s *sinkRun) putOnce(ctx context.Context, lanes []lane) (err error) {
	s.sinkMu.Lock()
	defer s.sinkMu.Unlock()
	defer s.calling("writing a batch")()
	errs := concurrent.Each(len(lanes), len(lanes), func(i int) error {
		if len(lanes[i].records) == 0 {
			return nil
		}
		return s.to.Put(ctx, lanes[i].records)
	})
	written := make([]int, len(lanes))
	for i, failed := range errs {
		written[i] = s.countWritten(ctx, lanes[i].records, failed)
		s.markWritten(lanes[i].records[:written[i]])
	}
	err = concurrent.Worst(errs)
	if err == nil {
		err = s.verifyPending(ctx)
	} else {
		s.verified.valid, s.verified.resume = 0, 0
	}
	held := s.holds.err()
	for i := range lanes {
		l := &lanes[i]
		if held != nil {
			blocked := func(i int) bool { return s.holds.blocks(partitionOf(l.raw[i]), l.raw[i].Offset) }
			if at := slices.IndexFunc(l.origins[:written[i]], blocked); at >= 0 {
				written[i] = at
			}
		}
		s.advance(l, written[i])
	}
	return cmp.Or(err, held)
}

// countWritten returns the number of records that a Put has accepted. The caller holds sinkMu.
func (s *sinkRun) countWritten(ctx context.Context, records []sdk.Record, err error) int {
	if err == nil {
		return len(records)
	}
	if _, partly := errors.AsType[partialError](err); !partly && !sdk.IsRetriable(err) && ctx.Err() == nil &&
		s.holds.err() == nil {
		s.putErr = err
	}
	if written := sdk.Written(err); written >= 0 && written <= len(records) {
		return written
	}
	return 0
}

// advance marks the leading records of a lane as accepted, with the skipped records that follow them.
func (s *sinkRun) advance(l *lane, written int) {
	s.moved(written)
	end := len(l.raw)
	if l.records, l.origins = l.records[written:], l.origins[written:]; len(l.origins) > 0 {
		end = l.origins[0]
	}
	s.markAccepted(l.raw[l.accepted:end])
	l.accepted = end
}

// partialError is the result of sdk.Partly.
type partialError interface {
	error
	Written() int
}
