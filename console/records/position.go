package records

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"strconv"
	"strings"
)

// A position is the text from which a live tail resumes: the topic's ID, and the next offset of each partition in
// order, separated by periods. The offsets are in base 36, because proxies limit the length of a URL. An offset is
// empty if the tail does not read the partition. If the partition has been unavailable since the tail started, it
// is the negated time of that start.
const positionBase = 36

// ErrPosition is the error for a position that no live tail has reported.
var ErrPosition = errors.New("invalid position of a live tail")

// position encodes the ends of ranges that are sorted by partition.
func (r *Reader) position(ranges []Range) string {
	_, id, _ := r.leader(0)
	text, next := base64.RawURLEncoding.AppendEncode(nil, id[:]), int32(0)
	for _, part := range ranges {
		for ; next <= part.Partition; next++ {
			text = append(text, '.')
		}
		text = strconv.AppendInt(text, part.To, positionBase)
	}
	return string(text)
}

// Resume returns the ranges with which a live tail continues at a Progress.Position.
func (r *Reader) Resume(ctx context.Context, position string) (ranges []Range, err error) {
	err = r.open(ctx)
	if err != nil {
		return nil, err
	}
	id, offsets, ok := strings.Cut(position, ".")
	if !ok {
		return nil, ErrPosition
	}
	if id != r.position(nil) {
		return nil, ErrRecreated
	}
	partition := int32(-1)
	for text := range strings.SplitSeq(offsets, ".") {
		partition++
		if text == "" {
			continue
		}
		offset, err := strconv.ParseInt(text, positionBase, 64)
		_, _, known := r.leader(partition)
		if err != nil || !known {
			return nil, fmt.Errorf("%w: partition %d", ErrPosition, partition)
		}
		ranges = append(ranges, Range{partition, offset, offset})
	}
	return ranges, nil
}

// Between returns the ranges that a live tail has read between two positions.
func (r *Reader) Between(ctx context.Context, first, last string) ([]Range, error) {
	starts, err := r.Resume(ctx, first)
	if err != nil {
		return nil, err
	}
	ends, err := r.Resume(ctx, last)
	if err != nil {
		return nil, err
	}
	from := map[int32]int64{}
	for _, part := range starts {
		from[part.Partition] = part.To
	}
	var ranges []Range
	for _, part := range ends {
		part.From = from[part.Partition]
		if part.To < 0 || part.From >= part.To {
			continue
		}
		if part.From < 0 {
			at := r.listOffsets(ctx, []Range{part}, -part.From, false)[part.Partition]
			if at.err != nil {
				return nil, UnreadError{part.Partition, at.err}
			}
			part.From = at.offset
		}
		if part.From != unknown {
			ranges = append(ranges, part)
		}
	}
	return ranges, nil
}
