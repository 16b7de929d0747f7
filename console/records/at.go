package records

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/moldau/moldau/clock"
)

// recentFetch is the last response that At has received.
type recentFetch struct {
	fetched
	partition int32
	from      int64
}

// At returns the record at an offset, or nil if there is none. It keeps the last response, so nearby
// offsets need no further request. It must not be called concurrently.
func (r *Reader) At(ctx context.Context, on clock.Clock, partition int32, offset int64) (*Record, error) {
	if _, _, known := r.leader(partition); !known {
		r.defaultPause(ctx, on)
		if err := r.open(ctx); err != nil {
			return nil, err
		}
	}
	if partition != r.recent.partition || offset < r.recent.from || offset >= r.recent.next {
		got, err := r.fetchUpTo(ctx, source{partition: partition}, offset, firstBytes)
		if errors.Is(err, kerr.OffsetOutOfRange) {
			return nil, nil
		}
		if err != nil {
			return nil, err
		}
		r.recent = recentFetch{got, partition, offset}
	}
	i, found := slices.BinarySearchFunc(r.recent.records, offset, func(rec *Record, offset int64) int { return cmp.Compare(rec.Offset, offset) })
	if !found {
		return nil, nil
	}
	return r.recent.records[i].detached(), nil
}
