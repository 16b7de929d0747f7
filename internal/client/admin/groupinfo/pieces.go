package groupinfo

import (
	"context"
	"iter"

	"github.com/twmb/franz-go/pkg/kadm"
)

const (
	// pieceOffsets is the number of offsets that one piece should have. Each takes about 300 bytes while it is read.
	pieceOffsets = 50_000
	// The size of a group is unknown until it is read, so the number of groups in a piece is limited too.
	pieceGroupsFirst, pieceGroupsMax = 8, 64
)

// Pieces divides a list of groups so that the offsets of one piece need little memory. The zero value is ready to use.
type Pieces struct {
	largest int // the number of offsets of the largest group so far
}

// Of returns the pieces of a list. The caller must report the sizes of the groups with Observe.
func (p *Pieces) Of(names []string) iter.Seq[[]string] {
	return func(yield func([]string) bool) {
		size := pieceGroupsFirst
		for len(names) > 0 {
			size = min(size, len(names))
			if !yield(names[:size:size]) {
				return
			}
			names = names[size:]
			size = max(1, min(pieceOffsets/max(p.largest, 1), 2*size, pieceGroupsMax))
		}
	}
}

// Observe reports the offsets of one group.
func Observe[T any](p *Pieces, offsets map[string]map[int32]T) {
	count := 0
	for _, partitions := range offsets { //det:ok a sum
		count += len(partitions)
	}
	p.largest = max(p.largest, count)
}

// Committed returns the committed offsets of each named group in order. It holds few groups at a time.
func Committed(ctx context.Context, admin *kadm.Client, names []string) iter.Seq2[string, kadm.FetchOffsetsResponse] {
	return func(yield func(string, kadm.FetchOffsetsResponse) bool) {
		var pieces Pieces
		for piece := range pieces.Of(names) {
			fetched := admin.FetchManyOffsets(ctx, piece...)
			for _, name := range piece {
				Observe(&pieces, fetched[name].Fetched)
				if !yield(name, fetched[name]) {
					return
				}
			}
		}
	}
}

// ReadPieces describes the named groups with their offsets, a few at a time. The error of a piece is that of Describe.
func (c Client) ReadPieces(ctx context.Context, names []string) iter.Seq2[Groups, error] {
	return func(yield func(Groups, error) bool) {
		var pieces Pieces
		for piece := range pieces.Of(names) {
			groups, err := c.Describe(ctx, piece...)
			c.ReadOffsets(ctx, groups)
			for _, name := range piece {
				Observe(&pieces, groups[name].Offsets)
			}
			if !yield(groups, err) {
				return
			}
		}
	}
}
