package exec_test

import (
	"fmt"
	"testing"

	"github.com/moldau/moldau/streams"
	"github.com/moldau/moldau/streams/streamstest"
)

// TestRowsOutliveManyBlocks joins one record with so many partners that their rows fill many blocks of the
// arena. The row of that record must stay intact.
func TestRowsOutliveManyBlocks(t *testing.T) {
	const partners = 300
	s := newSession(t)
	s.line("CREATE STREAM out AS SELECT s.g, s.n, r.n FROM s JOIN r WITHIN 1 HOUR ON s.g = r.g;")
	for i := range partners {
		s.line(fmt.Sprintf("r k g,%d %[1]d", i))
	}
	s.line("s k g,1000 1000")
	results := streamstest.Output(s.driver, "OUT", streams.String{}, streams.String{}).Read()
	if len(results) != partners {
		t.Fatalf("%d results, want %d", len(results), partners)
	}
	for i, r := range results {
		if want := fmt.Sprint("1000,", i); r.Value != want {
			t.Fatalf("got %q, want %q", r.Value, want)
		}
	}
}
