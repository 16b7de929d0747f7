package policy

import (
	"slices"
	"sort"

	"github.com/moldau/moldau/broker/storage/seglog"
)

// Piece is the offsets in [From, To) of a source.
type Piece struct {
	From, To int64
	// Source is the index of the source, or Nowhere.
	Source int
}

// Nowhere is the Source of the offsets that no source has.
const Nowhere = -1

// Cover divides the offsets in [from, to) into ascending pieces. Each offset belongs to the first
// of the sources that has it.
func Cover(from, to int64, sources []Piece) []Piece {
	if from >= to {
		return nil
	}
	pieces := []Piece{{from, to, Nowhere}}
	for _, s := range sources {
		i := sort.Search(len(pieces), func(i int) bool { return pieces[i].To > s.From })
		for ; s.From < s.To && i < len(pieces) && pieces[i].From < s.To; i++ {
			gap := pieces[i]
			if gap.Source != Nowhere {
				continue
			}
			low, high := max(gap.From, s.From), min(gap.To, s.To)
			parts := []Piece{{gap.From, low, Nowhere}, {low, high, s.Source}, {high, gap.To, Nowhere}}
			pieces = slices.Replace(pieces, i, i+1, slices.DeleteFunc(parts, func(p Piece) bool { return p.From == p.To })...)
		}
	}
	return pieces
}

// EpochsIn returns the leader epochs of the offsets in [from, to).
func EpochsIn(epochs []seglog.EpochStart, from, to int64) []seglog.EpochStart {
	var within []seglog.EpochStart
	for i, e := range epochs {
		if from < to && e.Offset < to && (i+1 == len(epochs) || epochs[i+1].Offset > from) {
			within = append(within, seglog.EpochStart{Epoch: e.Epoch, Offset: max(e.Offset, from)})
		}
	}
	return within
}
