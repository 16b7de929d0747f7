package worker

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/connect/sdk"
)

// put delivers consumed records to the sink. If a record fails, put marks the preceding records as
// accepted.
func (s *sinkRun) put(ctx context.Context, raw []*kgo.Record) error {
	records, origins, converted, wrong := s.convert(ctx, raw)
	if err := s.flushDeadLetters(ctx); err != nil {
		return err
	}
	if held := s.firstHeld(raw[:converted]); held < converted { // a dead letter has failed
		converted, wrong = held, s.holds.err()
		n, _ := slices.BinarySearch(origins, held)
		records, origins = records[:n], origins[:n]
	}
	if len(records) == 0 {
		s.markAccepted(raw[:converted])
		return wrong
	}
	s.markOffered(raw, origins)
	accepted := 0 // the number of records in raw that are marked
	err := s.attempt(ctx, retryTimeout, func() error {
		written, err := s.putOnce(ctx, records, raw, origins)
		s.moved(written)
		end := converted
		if records, origins = records[written:], origins[written:]; len(origins) > 0 {
			end = origins[0]
		}
		s.markAccepted(raw[accepted:end])
		accepted = end
		return err
	})
	return cmp.Or(err, wrong)
}

// putOnce calls Put and returns the number of records that the sink has accepted. It fails if the
// sink has ignored an error of Task.Reject. origins holds the index in raw of each record.
func (s *sinkRun) putOnce(ctx context.Context, records []sdk.Record, raw []*kgo.Record, origins []int) (written int, err error) {
	s.sinkMu.Lock()
	defer s.sinkMu.Unlock()
	defer s.calling("writing a batch")()
	err = s.to.Put(ctx, records)
	if _, partly := errors.AsType[partialError](err); err != nil && !partly && !sdk.IsRetriable(err) && ctx.Err() == nil && s.holds.err() == nil {
		s.putErr = err
	}
	if written = len(records); err != nil {
		if written = sdk.Written(err); written < 0 || written > len(records) {
			written = 0
		}
	}
	s.markWritten(records[:written])
	if err == nil {
		err = s.verifyPending(ctx)
	} else {
		s.verified.valid, s.verified.resume = 0, 0
	}
	held := s.holds.err()
	if held == nil {
		return written, err
	}
	if at := slices.IndexFunc(origins[:written], func(i int) bool { return s.holds.blocks(partitionOf(raw[i]), raw[i].Offset) }); at >= 0 {
		written = at
	}
	return written, cmp.Or(err, held)
}

// partialError is the result of sdk.Partly.
type partialError interface {
	error
	Written() int
}

// firstHeld returns the index of the first record that a hold blocks, or len(raw).
func (s *sinkRun) firstHeld(raw []*kgo.Record) int {
	if s.holds.err() != nil {
		if at := slices.IndexFunc(raw, func(r *kgo.Record) bool { return s.holds.blocks(partitionOf(r), r.Offset) }); at >= 0 {
			return at
		}
	}
	return len(raw)
}

// markOffered records that the records at the given indexes are passed to the sink.
func (s *sinkRun) markOffered(raw []*kgo.Record, indexes []int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for n, i := range indexes {
		endsRun := n == len(indexes)-1 || partitionOf(raw[indexes[n+1]]) != partitionOf(raw[i])
		if endsRun {
			s.offered[partitionOf(raw[i])] = raw[i].Offset + 1
		}
	}
}

// markAccepted records that the sink has accepted the records, or that they were skipped.
func (s *sinkRun) markAccepted(raw []*kgo.Record) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for i, r := range raw {
		endsRun := i == len(raw)-1 || partitionOf(raw[i+1]) != partitionOf(r)
		if !endsRun {
			continue
		}
		s.next[partitionOf(r)] = r.Offset + 1
		if s.receipts[partitionOf(r)] != nil {
			s.receipts[partitionOf(r)].Advance(min(r.Timestamp.UnixMilli(), s.polledMs))
		}
	}
}

// convert converts consumed records to sink records. origins holds the index in all of each sink
// record. It stops at a record that fails the task, and returns that record's index as converted.
func (s *sinkRun) convert(ctx context.Context, all []*kgo.Record) (out []sdk.Record, origins []int, converted int, err error) {
	slots := make([]sdk.Record, len(all)) // a record is large, so it is converted in place
	out, origins = slots[:0], make([]int, 0, len(all))
	for i, raw := range all {
		s.seen(raw.Topic)
		r := &slots[len(out)]
		*r = sdk.Record{
			Topic: raw.Topic, Partition: raw.Partition, Offset: raw.Offset, Time: raw.Timestamp, Origin: raw,
			From: partitionOf(raw), TopicID: s.topicIDs[raw.Topic],
		}
		r.LogAppendTime = raw.Attrs.TimestampType() == 1
		marker, failed := truncateOf(raw)
		if marker.ID != 0 && raw.Partition != 0 { // the record of partition 0 stands for all
			continue
		}
		if isSuperseded(raw) && s.copyOf(raw.Topic).Mode == sdk.Mirrors {
			continue
		}
		stage, keep := "HEADER_CONVERTER", true
		if failed == nil {
			failed = s.attempt(ctx, 0, func() (err error) {
				stage, err = s.decode(ctx, withoutMarker(raw, marker), r)
				return err
			})
		}
		if marker.ID != 0 || (failed == nil && isTruncateEvent(r.Value.Value)) {
			keep, failed = s.convertTruncate(ctx, r, marker, failed)
			if failed != nil && s.copyOf(raw.Topic).Mode != sdk.NoCopy { // errors.tolerance would leave the copy wrong
				return out, origins, i, fmt.Errorf("%s: %w", describe(r.From, r.Offset), failed)
			}
			if failed == nil && !keep { // already counted
				continue
			}
		} else if failed == nil {
			stage = "TRANSFORMATION"
			keep, failed = s.chain.Apply(r)
			if keep && failed == nil {
				stage, failed = "TASK_PUT", s.checkPartial(r)
			}
		}
		switch {
		case failed != nil:
			if err := s.tolerate(ctx, stage, raw, failed); err != nil {
				return out, origins, i, err
			}
		case keep:
			out, origins = slots[:len(out)+1], append(origins, i)
		default:
			s.observer.skip(SkipTransform, describe(partitionOf(raw), raw.Offset), stage, droppedByTransform)
		}
	}
	return out, origins, len(all), nil
}

// droppedByTransform is the logged cause for SkipTransform.
const droppedByTransform = "a transform dropped the record"

// decode sets the key, value and headers of r. If it fails, it also returns the failed stage.
func (s *sinkRun) decode(ctx context.Context, raw *kgo.Record, r *sdk.Record) (stage string, err error) {
	if s.table != nil {
		return "VALUE_CONVERTER", s.table.Decode(ctx, raw, r)
	}
	if r.Key, err = s.key.Read(ctx, raw.Topic, raw.Key); err != nil {
		return "KEY_CONVERTER", fmt.Errorf("record key: %w", err)
	}
	if r.Value, err = s.value.Read(ctx, raw.Topic, raw.Value); err != nil {
		return "VALUE_CONVERTER", fmt.Errorf("record value: %w", err)
	}
	r.Headers = slices.Grow([]sdk.Header(nil), len(raw.Headers))
	for _, h := range raw.Headers {
		d, err := s.header.Read(ctx, raw.Topic, h.Value)
		if err != nil {
			return "HEADER_CONVERTER", fmt.Errorf("header %s: %w", h.Key, err)
		}
		r.Headers = append(r.Headers, sdk.Header{Name: h.Key, Data: d})
	}
	return "", nil
}
