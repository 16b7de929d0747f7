package mirroring

import (
	"context"
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/moldau/moldau/internal/protocol/mirrorapi"
)

// Gap is a range of offsets that the source has deleted and a mirror topic does not have.
type Gap struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	From      int64  `json:"from"`
	// To is the base offset of the source's first batch, which may be below its log start offset.
	To int64 `json:"to"`

	skip *Call
}

// Link is a source and a target.
type Link struct{ Source, Target *Cluster }

// Gaps returns the gaps between the ends of mirror topics and the starts of their sources.
func (l Link) Gaps(ctx context.Context, source *Catalog, topics []*Topic) (gaps []Gap, err error) {
	var skips, starts []*Call
	for _, t := range topics {
		skips, starts = append(skips, t.Calls(mirrorapi.OpEnd)...), append(starts, source.Topic(t.Name).Calls(0)[:len(t.Partitions)]...)
	}
	if err := l.Target.Retry(ctx, skips, func(calls []*Call) { l.Target.Apply(ctx, calls) }); err != nil {
		return nil, err
	}
	ends := map[*Call]int64{}
	for i, start := range starts {
		ends[start] = skips[i].End
	}
	if err := l.Source.Retry(ctx, starts, func(calls []*Call) { l.Source.firstBatches(ctx, calls, ends) }); err != nil {
		return nil, err
	}
	for i, skip := range skips {
		if skip.Op, skip.Offset = mirrorapi.OpSkip, starts[i].End; skip.End < skip.Offset {
			gaps = append(gaps, Gap{Topic: skip.Topic, Partition: skip.Partition, From: skip.End, To: skip.Offset, skip: skip})
		}
	}
	return gaps, nil
}

// firstBatches sets the End of each call to the log start offset. If that offset is above the call's
// entry in ends and inside a batch, End is the start of that batch, because batches are copied whole.
func (c *Cluster) firstBatches(ctx context.Context, calls []*Call, ends map[*Call]int64) {
	c.List(ctx, calls, LogStart())
	calls = slices.DeleteFunc(slices.Clone(calls), func(call *Call) bool { return call.Err != nil || call.End <= ends[call] })
	for _, call := range calls {
		call.Offset = call.End
	}
	c.Fetch(ctx, calls, false)
	for _, call := range calls {
		switch {
		case errors.Is(call.Err, kerr.OffsetOutOfRange): // the log start offset has moved
			call.Err = ErrIncomplete
		case call.Err != nil || call.Fetched.HighWatermark <= call.End:
		default:
			switch first, err := ParseBatch(call.Fetched.RecordBatches); {
			case err == nil:
				call.End = min(call.End, first.Base)
			case errors.Is(err, ErrPartial): // the copier reports other errors
				call.Err = ErrIncomplete
			}
		}
		call.Fetched = nil
	}
}

// Skip makes mirror topics continue after their gaps. It deletes their records before the gaps.
func (l Link) Skip(ctx context.Context, gaps []Gap) error {
	var calls []*Call
	for _, gap := range gaps {
		calls = append(calls, gap.skip)
	}
	return l.Target.Retry(ctx, calls, func(calls []*Call) {
		l.Target.Apply(ctx, calls)
		for _, call := range calls {
			if call.Err == nil && call.End < call.Offset {
				call.Err = ErrIncomplete
			}
		}
	})
}
