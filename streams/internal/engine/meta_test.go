package engine

import (
	"fmt"
	"testing"

	"github.com/moldau/moldau/internal/protocol/streamsinfo"
)

// TestMetadataFits checks that notes are committed as long as the metadata fits the broker's limit,
// and that clocks are always committed.
func TestMetadataFits(t *testing.T) {
	clock, notes := int64(7), map[string]int64{}
	kept := 0
	for stores := 1; stores <= 200; stores++ {
		notes[fmt.Sprintf("end:%022d", stores)] = int64(stores)
		text := metadata(5, map[string]*int64{"window": &clock}, notes)
		at, numbers := decodeMeta(text)
		if len(text) > metadataLenMax || at != 5 || numbers["window"] != clock {
			t.Fatalf("%d stores: %d bytes with the time %d and %v", stores, len(text), at, numbers)
		}
		if len(numbers) == stores+2 { // with the clock and streamsinfo.PermanentNote
			kept = stores
		}
	}
	if kept < 70 {
		t.Errorf("the end offsets of %d stores fit, want about 70 as documented", kept)
	}
}

func TestManyClocksFit(t *testing.T) {
	clocks := map[string]*int64{}
	for i := range int64(320) {
		clocks[fmt.Sprintf("join-%d-waiting", i)] = new(1_800_000_000_000 + i*i*997)
	}
	text := metadata(5, clocks, nil)
	at, numbers := decodeMeta(text)
	if len(text) > metadataLenMax || at != 5 || !streamsinfo.IsPermanent(text) {
		t.Fatalf("%d bytes with the time %d", len(text), at)
	}
	for name, clock := range clocks {
		if numbers[name] != *clock {
			t.Errorf("%s is %d instead of %d", name, numbers[name], *clock)
		}
	}
}
