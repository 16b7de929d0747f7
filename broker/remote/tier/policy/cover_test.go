package policy

import (
	"math/rand/v2"
	"slices"
	"testing"
)

func TestCoverPrefersEarlierSources(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	for range 500 {
		sources := make([]Piece, rng.IntN(8))
		for i := range sources {
			from := rng.Int64N(40)
			sources[i] = Piece{from, from + rng.Int64N(15), i}
		}
		next := int64(5)
		for _, p := range Cover(next, 35, sources) {
			if p.From != next || p.To <= p.From {
				t.Fatalf("%v: the piece %v does not continue at %d", sources, p, next)
			}
			for ; next < p.To; next++ {
				if want := slices.IndexFunc(sources, func(s Piece) bool { return s.From <= next && next < s.To }); p.Source != want {
					t.Fatalf("%v: offset %d has the source %d, want %d", sources, next, p.Source, want)
				}
			}
		}
		if next != 35 {
			t.Fatalf("%v: the pieces end at %d", sources, next)
		}
	}
}
