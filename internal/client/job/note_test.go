package job

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/moldau/moldau/internal/protocol/streamsinfo"
)

// The most fragmented page of a redrive must fit into the default offset.metadata.max.bytes.
func TestFragmentedSetFitsIntoANote(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for _, share := range []float64{0.1, 0.3, 0.5, 0.7} {
		var set, read Set
		model := make([]bool, 8192)
		for _, n := range random.Perm(len(model))[:int(share*float64(len(model)))] {
			model[n] = true
			set.Add(Span{int64(n), int64(n) + 1})
		}
		metadata, err := new(encoder).encode(Note{Value: set, Permanent: true})
		if err != nil || len(metadata) > 3800 || !streamsinfo.IsPermanent(metadata) {
			t.Fatalf("share %v: got %d bytes, %v", share, len(metadata), err)
		}
		err = decodeNote(metadata, &read)
		if err != nil || !slices.Equal(read, set) {
			t.Fatalf("share %v: the set has changed: %v", share, err)
		}
		for n, want := range model {
			if read.Has(int64(n)) != want {
				t.Fatalf("share %v: Has(%d) is not %t", share, n, want)
			}
		}
	}
}
