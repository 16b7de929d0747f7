package mirroring

import (
	"context"
	"iter"

	"github.com/twmb/franz-go/pkg/kgo"
)

// Records returns the records of a partition in [from, to), without transaction markers. With committed,
// it omits aborted records, and to must not exceed the last stable offset. It ends after an error.
func (c *Cluster) Records(ctx context.Context, ref Ref, from, to int64, committed bool) iter.Seq2[*kgo.Record, error] {
	return func(yield func(*kgo.Record, error) bool) {
		call := &Call{Ref: ref}
		for call.Offset = from; call.Offset < to; {
			var records []*kgo.Record
			err := c.Retry(ctx, []*Call{call}, func(calls []*Call) {
				if c.Fetch(ctx, calls, committed); call.Err != nil {
					return
				}
				var next int64
				if records, next, call.Err = Decode(call.Fetched, ref.Topic, call.Offset, committed); call.Err == nil && next <= call.Offset {
					call.Err = ErrIncomplete
				} else if call.Err == nil {
					call.Offset = next
				}
			})
			if err != nil {
				yield(nil, err)
				return
			}
			for _, r := range records {
				if r.Offset >= to || !yield(r, nil) {
					return
				}
			}
		}
	}
}
