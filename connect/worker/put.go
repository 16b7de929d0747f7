package worker

import (
	"cmp"
	"context"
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
	lanes := lane{raw: raw[:converted], records: records, origins: origins}.split(s.lanes)
	stop := s.decodeAhead(ctx)
	var err error
	defer func() { stop(cmp.Or(err, wrong)) }()
	err = s.attempt(ctx, retryTimeout, func() error { return s.putOnce(ctx, lanes) })
	return cmp.Or(err, wrong)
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
	ahead := s.ahead
	s.ahead = decoded{}
	slots := ahead.slots // a record is large, so it is converted in place
	if len(slots) < len(all) {
		slots = make([]sdk.Record, len(all))
		copy(slots, ahead.slots[:len(ahead.raw)])
	}
	out, origins = slots[:0], make([]int, 0, len(all))
	for i, raw := range all {
		s.seen(raw.Topic)
		r, key, value, headers := &slots[len(out)], slots[i].Key, slots[i].Value, slots[i].Headers
		*r = sdk.Record{
			Topic: raw.Topic, Partition: raw.Partition, Offset: raw.Offset, Time: raw.Timestamp, Origin: raw,
			From: partitionOf(raw), TopicID: s.topicIDs[raw.Topic],
		}
		r.LogAppendTime = raw.Attrs.TimestampType() == 1
		marker, failed := truncateOf(raw)
		if marker.ID != 0 && raw.Partition != 0 { // the record of partition 0 stands for all
			continue
		}
		if isSuperseded(raw) && s.copyOf(raw.Topic).Mode == sdk.Mirrors && !s.copyOf(raw.Topic).AppliesSuperseded {
			continue
		}
		stage, keep := "HEADER_CONVERTER", true
		if ahead.has(i, raw) {
			r.Key, r.Value, r.Headers = key, value, headers
		} else if failed == nil {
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
