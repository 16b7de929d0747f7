package worker

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
)

// spansOf returns the runs of unset bits below the highest set one.
func spansOf(bits uint16) []span {
	var records []*kgo.Record
	for offset := range int64(16) {
		if bits>>offset&1 == 1 {
			records = append(records, &kgo.Record{Offset: offset})
		}
	}
	return gapsBefore(0, records)
}

func TestSubtractAgreesWithSets(t *testing.T) {
	const end = 1 << 15
	random := rand.New(rand.NewPCG(1, 1))
	for range 10_000 {
		a, b := uint16(random.Uint32())|end, uint16(random.Uint32())|end
		if got, want := subtract(spansOf(a), spansOf(b)), spansOf(a|^b); !slices.Equal(got, want) {
			t.Fatalf("%v without %v is %v, want %v", spansOf(a), spansOf(b), got, want)
		}
	}
}
