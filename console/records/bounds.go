package records

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// The timestamps of a ListOffsets request that select an end of a partition.
const (
	latest   = -1
	earliest = -2
)

// unknown is the offset of a partition that is unavailable, or has no record at or after a timestamp.
const unknown = -1

// Bounds returns the offset range of each partition between two timestamps (0 for no limit), or
// from an offset (-1 for no limit). Partition -1 selects all partitions. Bounds fails if a
// partition is unavailable, because a search that omitted it would look complete. A partial Reader
// gives such a partition an empty range instead.
func (r *Reader) Bounds(ctx context.Context, partition int32, fromTime, toTime, fromOffset int64) ([]Range, error) {
	err := r.open(ctx)
	if err != nil {
		return nil, err
	}
	var ranges []Range
	for _, p := range r.partitions() {
		if partition < 0 || p == partition {
			ranges = append(ranges, Range{Partition: p})
		}
	}
	list := func(timestamp int64, apply func(part *Range, offset int64)) {
		if err == nil {
			err = r.narrow(ctx, ranges, timestamp, false, apply)
		}
	}
	list(earliest, func(part *Range, start int64) { part.From = max(start, fromOffset) })
	list(latest, func(part *Range, end int64) { part.To = end })
	if fromTime > 0 {
		list(fromTime, func(part *Range, offset int64) {
			if offset == unknown {
				offset = part.To
			}
			part.From = max(part.From, offset)
		})
	}
	if toTime > 0 {
		list(toTime, func(part *Range, offset int64) {
			if offset != unknown {
				part.To = min(part.To, offset)
			}
		})
	}
	if err != nil {
		return nil, err
	}
	return ranges, nil
}

// Stable ends each range at the last stable offset of its partition, where the oldest open
// transaction starts. It returns the number of offsets that it removed.
func (r *Reader) Stable(ctx context.Context, ranges []Range) (withheld int64, err error) {
	if len(r.partitions()) == 0 {
		err = r.open(ctx)
	}
	if err != nil {
		return 0, err
	}
	err = r.narrow(ctx, ranges, latest, true, func(part *Range, stable int64) {
		withheld += max(part.To-max(part.From, stable), 0)
		part.To = min(part.To, stable)
	})
	return withheld, err
}

// narrow calls apply for each range, with the offset of its partition at a timestamp.
func (r *Reader) narrow(
	ctx context.Context, ranges []Range, at int64, committed bool, apply func(*Range, int64),
) error {
	available := slices.DeleteFunc(slices.Clone(ranges), func(part Range) bool { return part.To == unknown })
	offsets := r.listOffsets(ctx, available, at, committed)
	for i, part := range ranges {
		got, asked := offsets[part.Partition]
		switch {
		case !asked:
		case got.err == nil:
			apply(&ranges[i], got.offset)
		default:
			err := r.omit(ctx, part.Partition, got.err)
			if err != nil {
				return err
			}
			ranges[i].From, ranges[i].To = unknown, unknown
		}
	}
	return nil
}

// listed is the result of ListOffsets for one partition.
type listed struct {
	offset int64
	err    error
}

// listOffsets returns a result for the partition of each range. Unlike kadm, it does not ask for a partition
// without a leader, whose retries would delay all others.
func (r *Reader) listOffsets(ctx context.Context, ranges []Range, timestamp int64, committed bool) map[int32]listed {
	out := map[int32]listed{}
	topic := kmsg.NewListOffsetsRequestTopic()
	topic.Topic = r.Topic
	for _, part := range ranges {
		out[part.Partition] = listed{unknown, kerr.LeaderNotAvailable}
		leader, _, known := r.leader(part.Partition)
		if known && leader >= 0 {
			p := kmsg.NewListOffsetsRequestTopicPartition()
			p.Partition, p.Timestamp = part.Partition, timestamp
			topic.Partitions = append(topic.Partitions, p)
		}
	}
	if len(topic.Partitions) == 0 {
		return out
	}
	req := kmsg.NewPtrListOffsetsRequest()
	req.Topics = append(req.Topics, topic)
	if committed {
		req.IsolationLevel = 1
	}
	for _, shard := range r.Client.RequestSharded(ctx, req) {
		if shard.Err != nil {
			for _, t := range shard.Req.(*kmsg.ListOffsetsRequest).Topics {
				for _, p := range t.Partitions {
					out[p.Partition] = listed{unknown, shard.Err}
				}
			}
			continue
		}
		for _, t := range shard.Resp.(*kmsg.ListOffsetsResponse).Topics {
			for _, p := range t.Partitions {
				out[p.Partition] = listed{p.Offset, kerr.ErrorForCode(p.ErrorCode)}
			}
		}
	}
	return out
}

// partitions returns the partitions that open has found, in order.
func (r *Reader) partitions() []int32 {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Sorted(maps.Keys(r.leaders))
}

// omit records that a partition cannot be read. It returns an error if the search must not continue without it.
func (r *Reader) omit(ctx context.Context, partition int32, cause error) error {
	if ctx.Err() != nil || concernsTopic(cause) {
		return cmp.Or(ctx.Err(), cause)
	}
	if !r.Partial {
		return UnreadError{partition, cause}
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.unread == nil {
		r.unread = map[int32]string{}
	}
	r.unread[partition] = causeOf(cause)
	return nil
}
